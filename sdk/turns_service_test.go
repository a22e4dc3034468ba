package sdk_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestUnlockOfASharedMutexEndsTheCallersHold(t *testing.T) {
	// A step is a goroutine's name and an action of sharedMutex.take.
	for name, steps := range map[string]string{
		"without a loss, any goroutine unlocks":   "a:none a:lock b:unlock a:free a:none a:quiet",
		"a loss is reported once":                 "a:lock a:lose a:lost a:none a:quiet",
		"the loser unlocks first":                 "a:lock a:lose b:lock a:lost b:held b:unlock b:free a:warned",
		"the loser unlocks last":                  "a:lock a:lose b:lock b:unlock b:free a:lost a:quiet",
		"the loser outlasts several holders":      "a:lock a:lose b:lock b:unlock c:lock a:lost c:held c:unlock",
		"two goroutines lose":                     "a:lock a:lose b:lock b:lose c:lock b:lost a:lost c:held c:unlock",
		"each unknown caller gets the loss":       "a:lock a:lose b:lock c:lost b:held d:lost b:free a:lock c:unlock",
		"a goroutine never unlocks its lost hold": "a:lock a:lose a:lock a:unlock a:free a:lock a:unlock a:quiet",
		"Release ends a lost hold":                "a:lock a:lose a:release a:lock b:unlock",
		"Leave ends a lost hold":                  "a:wait a:lose a:leave a:lock b:unlock",
		"the loser spares a ticket":               "a:wait a:lose b:wait a:lost b:held b:unlock",
		"Hold.Unlock can be repeated":             "a:lock a:hurry b:lock a:repeat b:held b:unlock",
		"reentrant: each Lock gets the loss":      "a:lock a:lock a:lose b:lock a:lost a:lost b:held b:unlock",
		"reentrant: the inner hold ends first":    "a:lock a:lose a:lock b:lock a:unlock a:lost b:held b:unlock",
		"reentrant: a hold ends the inner Lock":   "a:lock a:lose b:other a:lock a:exit a:lost b:held b:exit",
		"reentrant: Do leaves the outer Lock":     "a:lock a:lose a:lock a:do a:unlock a:quiet",
		"reentrant: another Mutex has the loser":  "a:other b:lock b:unlock a:lose b:lock c:unlock a:release",
		"reentrant: one Mutex unlocks for both":   "a:other a:lock a:unlock a:held a:unlock a:none",
		"more losers than the Mutex remembers": strings.Repeat("a:lock a:lose ", 260) + "b:lock " +
			strings.Repeat("a:lost ", 260) + "b:held b:unlock a:lock b:unlock",
	} {
		t.Run(name, func(t *testing.T) {
			m := newSharedMutex(t, strings.HasPrefix(name, "reentrant"))
			goroutines, results := map[string]chan string{}, make(chan error)
			for i, step := range strings.Fields(steps + " a:free") {
				who, action, _ := strings.Cut(step, ":")
				if goroutines[who] == nil {
					goroutines[who] = make(chan string)
					t.Cleanup(func() { close(goroutines[who]) })
					go m.serve(testContext(t), goroutines[who], results)
				}
				goroutines[who] <- action
				want := map[string]error{"lost": sdk.ErrLost, "release": sdk.ErrLost, "none": sdk.ErrNotHeld, "held": sdk.ErrHeld}[action]
				if err := receive(t, results); !errors.Is(err, want) {
					t.Fatalf("step %d, %s = %v; want %v", i+1, step, err, want)
				}
			}
		})
	}
}

type sharedMutex struct {
	*sdk.Mutex
	client *sdk.Client
	warned atomic.Bool
}

// A sharer has the results of one goroutine's calls.
type sharer struct {
	hold   *sdk.Hold
	ticket *sdk.Ticket
}

func newSharedMutex(t *testing.T, reentrant bool) *sharedMutex {
	m := new(sharedMutex)
	m.client = client("shares", sdk.WithLogger(slog.New(slog.NewTextHandler(writerFunc(func(line []byte) (int, error) {
		m.warned.CompareAndSwap(false, bytes.Contains(line, []byte("Hold.Unlock")))
		return len(line), nil
	}), nil))))
	t.Cleanup(func() { m.client.Close(context.Background()) })
	var options []sdk.LockOption
	if reentrant {
		options = append(options, sdk.WithReentrant())
	}
	m.Mutex = m.client.Mutex("test/turns", options...)
	return m
}

func (m *sharedMutex) serve(ctx context.Context, actions <-chan string, results chan<- error) {
	var own sharer
	for action := range actions {
		results <- m.take(ctx, &own, action)
	}
}

func (m *sharedMutex) take(ctx context.Context, own *sharer, action string) (err error) {
	switch action {
	case "lock":
		own.hold, err = m.Lock(ctx)
	case "other":
		own.hold, err = m.client.Mutex(m.Name(), sdk.WithReentrant()).Lock(ctx)
	case "do":
		err = m.Do(ctx, func(context.Context, sdk.Token) error { return nil })
	case "exit":
		err = own.hold.Unlock(ctx)
	case "wait":
		own.ticket, err = m.Enqueue(ctx)
		if err == nil {
			own.hold, err = own.ticket.Wait(ctx)
		}
	case "lose":
		err = m.client.ForceRelease(ctx, m.Name(), own.hold.Token(), "test")
		<-own.hold.Lost()
	case "unlock", "lost", "none":
		err = m.Unlock(ctx)
	case "release":
		err = own.hold.Release()
	case "leave":
		_ = own.ticket.Leave(ctx) // the member may have forgotten the ticket
	case "hurry":
		ended, cancel := context.WithCancel(ctx)
		cancel()
		_ = own.hold.Unlock(ended) // ErrUncertain, unless the answer is faster
	case "repeat":
		_ = own.hold.Unlock(ctx)
	case "held", "free":
		queue, err := m.client.Queue(ctx, m.Name())
		if queue.Total > 0 {
			return sdk.ErrHeld
		}
		return err
	case "warned", "quiet":
		if m.warned.Load() != (action == "warned") {
			err = errors.New("the log says otherwise")
		}
	default:
		err = errors.ErrUnsupported
	}
	return err
}

func TestUnlockOfAMutexSparesTheHoldOfDo(t *testing.T) {
	m := newSharedMutex(t, false)
	err := m.Do(testContext(t), func(ctx context.Context, _ sdk.Token) error {
		if err := m.Unlock(ctx); !errors.Is(err, sdk.ErrNotHeld) {
			t.Errorf("Unlock = %v; want ErrNotHeld", err)
		}
		return ctx.Err()
	})
	if err != nil {
		t.Error(err)
	}
}
