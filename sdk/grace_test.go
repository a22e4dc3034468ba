package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// withDefaultGrace undoes the WithGrace(0) of fakeCluster.client.
func withDefaultGrace(c *config) { c.session.grace = nil }

// newGraceCluster returns a cluster and its client, which has the default TTL and grace.
func newGraceCluster(t *testing.T, opts ...Option) (*fakeCluster, *Client) {
	t.Helper()
	f := newFakeCluster(DefaultTTL + maxDefaultGrace)
	return f, f.client(t, append([]Option{withDefaultGrace}, opts...)...)
}

func endedContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// wantFreeAt checks that the hold with this token ends at that time, and not before.
func (c *fakeCluster) wantFreeAt(t *testing.T, name string, token Token, at time.Time) {
	t.Helper()
	if time.Until(at) > 0 {
		time.Sleep(time.Until(at) - time.Millisecond)
		synctest.Wait()
		if holder, _ := c.queue(name); Token(holder) != token {
			t.Fatalf("%s is free before the end of its grace", name)
		}
		time.Sleep(2 * time.Millisecond)
	}
	synctest.Wait()
	if holder, _ := c.queue(name); Token(holder) == token {
		t.Fatalf("%s is still held %v after it should be free", name, time.Since(at))
	}
}

func TestSessionAsksForItsTTLAndItsGrace(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for _, tt := range []struct {
		name                       string
		opts                       []Option
		asked, granted, ttl, grace time.Duration
	}{
		{"the defaults", nil, 20 * s, 20 * s, 15 * s, 5 * s},
		{"a short TTL has a third", []Option{WithTTL(6 * s)}, 8 * s, 8 * s, 6 * s, 2 * s},
		{"a third is whole milliseconds", []Option{WithTTL(10 * s)}, 13333 * ms, 13333 * ms, 10 * s, 3333 * ms},
		{"a long TTL has no more", []Option{WithTTL(time.Minute)}, 65 * s, 65 * s, 60 * s, 5 * s},
		{"no grace", []Option{WithGrace(0)}, 15 * s, 15 * s, 15 * s, 0},
		{"a grace above the TTL", []Option{WithGrace(30 * s)}, 45 * s, 45 * s, 15 * s, 30 * s},
		{"a smaller grant shortens the TTL", nil, 20 * s, 15 * s, 10 * s, 5 * s},
		{"the grace takes at most half of it", nil, 20 * s, 6 * s, 3 * s, 3 * s},
		{"a larger grant goes to the TTL", nil, 20 * s, 30 * s, 25 * s, 5 * s},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, asked := newFakeCluster(tt.granted), time.Duration(0)
				f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
					if r.Kind == wire.Open {
						asked = time.Duration(r.TTLMS) * time.Millisecond
					}
					return true
				}
				h := lock(t, f.client(t, append([]Option{withDefaultGrace}, tt.opts...)...).Mutex("x"))
				f.cut() // the answer to the attach must give the same result
				time.Sleep(time.Second)
				f.locked(func() {
					if s := h.Session(); asked != tt.asked || s.TTL() != tt.ttl || s.Grace() != tt.grace {
						t.Errorf("asked, TTL, grace = %v, %v, %v; want %v, %v, %v", asked, s.TTL(), s.Grace(), tt.asked, tt.ttl, tt.grace)
					}
				})
			})
		})
	}
}

func TestNegativeGraceIsRejected(t *testing.T) {
	_, err := Dial(t.Context(), []string{memberA}, WithGrace(-time.Nanosecond))
	if input, ok := errors.AsType[*InputError](err); !ok || input.Field != "Grace" {
		t.Errorf("Dial = %v; want an InputError for Grace", err)
	}
}

// The client reports the loss a grace before the session can expire, and its own close of that session waits as long.
func TestLockOutlastsItsLossByTheGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newGraceCluster(t)
		began := time.Now()
		h := lock(t, c.Mutex("x"))
		f.outage(h)
		lost := time.Now()
		if lost.Sub(began) > DefaultTTL {
			t.Errorf("the loss was reported after %v; want at most the TTL", lost.Sub(began))
		}
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
		lock(t, c.Mutex("y"))
		f.wantFreeAt(t, "x", h.Token(), lost.Add(maxDefaultGrace))
	})
}

func TestRaisedTTLKeepsTheGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newGraceCluster(t, WithTTLMax(time.Minute))
		s := lock(t, c.Mutex("x")).Session()
		c.mu.Lock()
		c.raiseTTLLocked(s)
		c.mu.Unlock()
		synctest.Wait()
		f.locked(func() {
			if granted := f.raised[uint64(s.ID())]; s.TTL() != 2*DefaultTTL || granted != s.TTL()+maxDefaultGrace {
				t.Errorf("the TTL is %v of %v; want twice the default, and the grace besides", s.TTL(), granted)
			}
		})
	})
}

// Each case ends a hold of x, and returns its token. No case may wait.
func TestOnlyInterruptedWorkKeepsItsLock(t *testing.T) {
	do := func(interrupt bool, result error) func(*testing.T, *Client) Token {
		return func(t *testing.T, c *Client) (held Token) {
			t.Helper()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			err := c.Do(ctx, "x", func(_ context.Context, token Token) error {
				if held = token; interrupt {
					cancel()
				}
				return result
			})
			wantError(t, "Do", err, result)
			return held
		}
	}
	end := func(f func(*Hold) error, want error, opts ...LockOption) func(*testing.T, *Client) Token {
		return func(t *testing.T, c *Client) Token {
			t.Helper()
			h := lock(t, c.Mutex("x", opts...))
			wantError(t, "the end of the hold", f(h), want)
			return h.Token()
		}
	}
	hang := func(h *Hold) error {
		<-h.Lost()
		return h.Unlock(context.Background())
	}
	stuck := func(context.Context) error { return errors.New("stuck") }
	for _, tt := range []struct {
		name string
		end  func(*testing.T, *Client) Token
		kept bool
	}{
		{"Do returns", do(false, nil), false},
		{"Do fails", do(false, errors.New("out of stock")), false},
		{"Do is cancelled", do(true, context.Canceled), true},
		{"Do is cancelled, and ignores that", do(true, nil), true},
		{"Unlock", end(func(h *Hold) error { return h.Unlock(context.Background()) }, nil), false},
		{"Release", end(func(h *Hold) error { return h.Release() }, nil), false},
		{"Unlock after a cancellation", end(func(h *Hold) error { return h.Unlock(endedContext()) }, ErrUncertain), true},
		{"a time limit", end(hang, ErrMaxHold, WithMaxHold(time.Nanosecond)), true},
		{"no progress", end(hang, ErrNoProgress, WithProgress(stuck, time.Nanosecond)), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newGraceCluster(t)
				free := time.Now()
				token := tt.end(t, c)
				if waited := time.Since(free); waited > time.Nanosecond {
					t.Errorf("the call has waited for %v", waited)
				}
				if tt.kept {
					free = free.Add(maxDefaultGrace)
				}
				f.wantFreeAt(t, "x", token, free)
			})
		})
	}
}

func TestNoOtherCallShortensOrProlongsTheGrace(t *testing.T) {
	for name, call := range map[string]func(*testing.T, *fakeCluster, *Ticket, *Hold){
		"Unlock": func(t *testing.T, _ *fakeCluster, _ *Ticket, h *Hold) {
			wantError(t, "Unlock", h.Unlock(t.Context()), nil)
		},
		"Unlock after a cancellation": func(_ *testing.T, _ *fakeCluster, _ *Ticket, h *Hold) { _ = h.Unlock(endedContext()) },
		"Leave":                       func(t *testing.T, _ *fakeCluster, k *Ticket, _ *Hold) { _ = k.Leave(t.Context()) },
		"Close": func(t *testing.T, _ *fakeCluster, _ *Ticket, h *Hold) {
			wantError(t, "Close", h.Session().Close(t.Context()), nil)
		},
		"a reconnect": func(_ *testing.T, f *fakeCluster, _ *Ticket, _ *Hold) { f.cut() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newGraceCluster(t)
				ticket, err := c.Mutex("x").Enqueue(t.Context())
				wantError(t, "Enqueue", err, nil)
				h, err := ticket.Wait(t.Context())
				wantError(t, "Wait", err, nil)
				free := time.Now().Add(maxDefaultGrace)
				wantError(t, "Unlock", h.Unlock(endedContext()), ErrUncertain)
				time.Sleep(time.Second)
				go call(t, f, ticket, h)
				f.wantFreeAt(t, "x", h.Token(), free)
				wantState(t, h, Released)
			})
		})
	}
}

func TestGraceIgnoresAJumpOfTheClientsClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		f, c := newGraceCluster(t, func(cfg *config) {
			cfg.clock = func() time.Duration {
				if time.Since(began) > time.Second {
					return time.Hour + time.Since(began) + 3*time.Second
				}
				return time.Hour + time.Since(began)
			}
		})
		h := lock(t, c.Mutex("x"))
		wantError(t, "Unlock", h.Unlock(endedContext()), ErrUncertain)
		f.wantFreeAt(t, "x", h.Token(), began.Add(maxDefaultGrace))
	})
}

func TestGraceOfAReentrantLockCountsFromTheLastInterruption(t *testing.T) {
	for _, lastIsInterrupted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f, c := newGraceCluster(t)
			m := c.Mutex("x", WithReentrant())
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var free time.Time
			var held Token
			err := m.Do(ctx, func(_ context.Context, token Token) error {
				held, free = token, time.Now().Add(maxDefaultGrace)
				wantError(t, "the inner Unlock", lock(t, m).Unlock(endedContext()), nil)
				time.Sleep(3 * time.Second)
				if lastIsInterrupted {
					free = time.Now().Add(maxDefaultGrace)
					cancel()
				}
				return nil
			})
			wantError(t, "Do", err, nil)
			f.wantFreeAt(t, "x", held, free)
		})
	}
}

func TestKeptLockIsHeldAndDelaysNoOtherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newGraceCluster(t, WithLockOptions(WithLockOwner("worker")))
		began := time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		wantError(t, "Do", c.Do(ctx, "x", func(context.Context, Token) error { cancel(); return nil }), nil)
		_, err := c.Mutex("x").TryLock(t.Context())
		wantError(t, "TryLock", err, ErrHeld)
		lock(t, c.Mutex("y"))
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the calls have waited for %v", waited)
		}
		lock(t, c.Mutex("x"))
		if waited := time.Since(began); waited != maxDefaultGrace {
			t.Errorf("the same name was granted after %v; want the grace", waited)
		}
		if kept := c.Session().kept; len(kept) > 0 {
			t.Errorf("the session still has the kept holds %v", kept)
		}
	})
}

func TestKeptLockCanBeTakenAgainIfItsPostponedReleaseFindsItLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newGraceCluster(t, WithLockOptions(WithLockOwner("worker")))
		<-lock(t, c.Mutex("x", WithMaxHold(time.Second))).Lost()
		synctest.Wait()
		codes := []string{wire.CodeNotPermitted, wire.CodeHoldLost}
		f.locked(func() {
			f.reject = func(r *wire.Frame) *wire.Frame {
				if r.Kind != wire.Release {
					return nil
				}
				code := codes[0]
				if codes = codes[1:]; len(codes) == 0 {
					delete(f.queues, "x") // the report of that loss has not arrived
				}
				return &wire.Frame{Code: code}
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, err := c.Mutex("x").Lock(ctx)
		wantError(t, "Lock", err, nil)
	})
}

func TestCloseEndsWaitsAtOnceAndFreesLocksAfterTheGrace(t *testing.T) {
	short := func() context.Context {
		ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
		time.AfterFunc(time.Second, cancel)
		return ctx
	}
	for name, newContext := range map[string]func() context.Context{"live": context.Background, "ended": endedContext, "short": short} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The grace outlasts the TTL, so the session needs keepalives until its close.
				const grace = 2 * DefaultTTL
				f := newFakeCluster(DefaultTTL + grace)
				c := f.client(t, WithGrace(grace))
				lock(t, f.client(t).Mutex("y"))
				h := lock(t, c.Mutex("x"))
				ended := make(chan error, 3)
				go func() { _, err := c.Mutex("y").Lock(t.Context()); ended <- err }()
				go func() {
					ended <- c.Do(t.Context(), "z", func(ctx context.Context, _ Token) error { <-ctx.Done(); return nil })
				}()
				synctest.Wait()
				began := time.Now()
				go func() { ended <- c.Close(newContext()) }()
				wantError(t, "a call", <-ended, ErrReleased)
				wantError(t, "a call", <-ended, ErrReleased)
				synctest.Wait()
				if _, queued := f.queue("y"); queued != 1 || time.Since(began) > 0 {
					t.Errorf("after %v, y has %d contenders; want only its holder, at once", time.Since(began), queued)
				}
				f.wantFreeAt(t, "x", h.Token(), began.Add(grace))
				wantError(t, "Close", <-ended, nil)
			})
		})
	}
}

func TestCloseEndsWaitsWithoutASessionAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newGraceCluster(t)
		lock(t, c.Mutex("x"))
		f.locked(func() {
			f.delay = func(r *wire.Frame) bool { return r.Kind == wire.AwaitBarrier || r.Kind == wire.Observe }
		})
		ended := make(chan error, 2)
		go func() { ended <- c.Barrier("gate").Wait(t.Context()) }()
		go func() { _, err := c.Election("leader").Observe(t.Context()); ended <- err }()
		synctest.Wait()
		began, closed := time.Now(), make(chan error)
		go func() { closed <- c.Close(t.Context()) }()
		wantError(t, "a wait", <-ended, ErrClosed)
		wantError(t, "a wait", <-ended, ErrClosed)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the waits have ended after %v", waited)
		}
		wantError(t, "Close", <-closed, nil)
	})
}

func TestContextOfCloseEndsOnlyAfterTheGrace(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name                  string
		timeout, cancel, want time.Duration
	}{
		{"a deadline counts from the end of the grace", 3 * s, time.Hour, maxDefaultGrace + 3*s},
		{"a cancellation within the grace", time.Hour, s, maxDefaultGrace + minCloseWait},
		{"a later cancellation", time.Hour, 7 * s, 7 * s},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newGraceCluster(t)
				lock(t, c.Mutex("x"))
				f.locked(func() { f.delay = func(r *wire.Frame) bool { return r.Kind == wire.Close } })
				began := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				defer time.AfterFunc(tt.cancel, cancel).Stop()
				wantError(t, "Close", c.Close(ctx), ErrUncertain)
				if waited := time.Since(began); waited != tt.want {
					t.Errorf("Close has waited for %v; want %v", waited, tt.want)
				}
			})
		})
	}
}

// A signal's goroutine closes the client, and the program would exit after the deferred Close of its main goroutine.
func TestSecondCloseWaitsForTheGraceToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newGraceCluster(t)
		lock(t, c.Mutex("x"))
		first := make(chan error)
		go func() { first <- c.Close(t.Context()) }()
		synctest.Wait()
		wantError(t, "the second Close", c.Close(endedContext()), nil)
		if _, queued := f.queue("x"); queued > 0 {
			t.Error("the second Close has returned before the lock was free")
		}
		wantError(t, "the first Close", <-first, nil)
		wantError(t, "a later Close", c.Close(t.Context()), nil)
	})
}

func TestCloseWithoutHoldsDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newGraceCluster(t)
		began := time.Now()
		wantError(t, "Release", lock(t, c.Mutex("x")).Release(), nil)
		wantError(t, "Close", c.Close(endedContext()), nil)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("Close has waited for %v", waited)
		}
	})
}
