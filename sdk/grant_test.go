package sdk

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// holdAnswers makes the member execute the requests of these kinds at once, but answer them only in deliver.
func holdAnswers(f *fakeCluster, kinds ...wire.Kind) (deliver func()) {
	var answers []func()
	f.locked(func() {
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			if !slices.Contains(kinds, r.Kind) {
				return true
			}
			answer := s.executeLocked(r) // these kinds can be repeated
			answer.Kind, answer.ID = wire.OK, r.ID
			answers = append(answers, func() { s.sendLocked(answer) })
			return false
		}
	})
	return func() {
		synctest.Wait()
		f.locked(func() {
			f.afterRequest = nil
			for _, send := range answers {
				send()
			}
		})
	}
}

func enqueue(t *testing.T, m *Mutex) *Ticket {
	t.Helper()
	ticket, err := m.Enqueue(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return ticket
}

// Two ways to get a ticket's hold, and three to give it up.
var (
	waysToHold = map[string]func(context.Context, *Ticket) (*Hold, error){
		"Wait": func(ctx context.Context, t *Ticket) (*Hold, error) { return t.Wait(ctx) },
		"Adopt": func(ctx context.Context, t *Ticket) (*Hold, error) {
			return t.session.Adopt(ctx, t.Name(), t.Token(), 0)
		},
	}
	waysToRelease = map[string]func(context.Context, *Ticket, *Hold){
		"Release": func(_ context.Context, _ *Ticket, h *Hold) { h.Release() },
		"Unlock":  func(ctx context.Context, _ *Ticket, h *Hold) { h.Unlock(ctx) },
		"Leave":   func(ctx context.Context, t *Ticket, _ *Hold) { t.Leave(ctx) },
	}
)

func TestReleasedHoldNeverComesBack(t *testing.T) {
	for firstName, first := range waysToHold {
		for releaseName, release := range waysToRelease {
			for secondName, second := range waysToHold {
				t.Run(firstName+" "+releaseName+" "+secondName, func(t *testing.T) {
					t.Run("overtakes the release", func(t *testing.T) {
						synctest.Test(t, func(t *testing.T) {
							f := newFakeCluster(fakeTTL)
							f.delay = func(r *wire.Frame) bool { return r.Kind == wire.Release || r.Kind == wire.Leave }
							ticket := enqueue(t, f.client(t).Mutex("x"))
							h, err := first(t.Context(), ticket)
							if err != nil {
								t.Fatal(err)
							}
							ctx, cancel := context.WithTimeout(t.Context(), time.Second)
							defer cancel()
							release(ctx, ticket, h)
							if _, err := second(t.Context(), ticket); h.Err() == nil || !matchesAny(err, ErrLost, ErrNoTicket) {
								t.Errorf("the hold has the error %v, and the second call %v", h.Err(), err)
							}
						})
					})
					t.Run("is answered after the release", func(t *testing.T) {
						synctest.Test(t, func(t *testing.T) {
							f := newFakeCluster(fakeTTL)
							ticket := enqueue(t, f.client(t).Mutex("x"))
							deliver := holdAnswers(f, wire.Await, wire.Queue)
							late := make(chan error, 1)
							go func() {
								_, err := second(t.Context(), ticket)
								late <- err
							}()
							synctest.Wait()
							f.locked(func() { f.afterRequest = nil })
							h, err := first(t.Context(), ticket)
							if err != nil {
								t.Fatal(err)
							}
							release(t.Context(), ticket, h)
							deliver()
							if err := <-late; !matchesAny(err, ErrLost, ErrNoTicket) {
								t.Errorf("the second call = %v", err)
							}
						})
					})
				})
			}
		}
	}
}

func TestOrphanedHoldCanBeTakenAgain(t *testing.T) {
	for name, again := range waysToHold {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			ticket := enqueue(t, f.client(t).Mutex("x"))
			orphan, _ := ticket.Wait(t.Context())
			orphan.Orphan()
			h, err := again(t.Context(), ticket)
			if err != nil {
				t.Fatalf("%s after Orphan = %v", name, err)
			}
			wantError(t, "Unlock of the orphan", orphan.Unlock(t.Context()), ErrNotHeld)
			wantState(t, h, Held)
			wantContenders(t, f, "x", 1)
		})
	}
}

func TestAdoptDoesNotOvertakeALeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = func(r *wire.Frame) bool { return r.Kind == wire.Leave }
		ticket := enqueue(t, f.client(t).Mutex("x"))
		go ticket.Leave(t.Context())
		synctest.Wait()
		time.AfterFunc(time.Second, f.runDelayed)
		_, err := waysToHold["Adopt"](t.Context(), ticket)
		wantError(t, "Adopt", err, ErrLost)
	})
}

func TestAdoptOfAWaiterReturnsNoHoldAndDisturbsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		holder := lock(t, c.Mutex("x"))
		ticket := enqueue(t, c.Mutex("x"))
		deliver := holdAnswers(f, wire.Queue)
		results := make(chan error, 2)
		for range cap(results) {
			go func() {
				_, err := waysToHold["Adopt"](t.Context(), ticket)
				results <- err
			}()
			synctest.Wait()
		}
		holder.Release()
		h, err := ticket.Wait(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		deliver()
		if err := errors.Join(<-results, <-results); err == nil {
			t.Error("Adopt has returned a hold while the ticket waited")
		}
		wantState(t, h, Held)
	})
}

func TestWaitDoesNotOvertakeALeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = func(r *wire.Frame) bool { return r.Kind == wire.Leave }
		ticket := enqueue(t, f.client(t).Mutex("x"))
		go ticket.Leave(t.Context())
		synctest.Wait()
		wantError(t, "Wait", errorOf(ticket.Wait(t.Context())), ErrNoTicket)
	})
}

// cancelBeforeGrant cancels a Lock of x that the member has granted. The grant arrives in deliver.
func cancelBeforeGrant(t *testing.T, f *fakeCluster, c *Client) (deliver func()) {
	t.Helper()
	deliver = holdAnswers(f, wire.Enqueue)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	wantError(t, "Lock", errorOf(c.Mutex("x").Lock(ctx)), context.DeadlineExceeded)
	return deliver
}

func TestGrantOfACancelledLockIsReleasedEvenIfItWasAdopted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		deliver := cancelBeforeGrant(t, f, c)
		token, _ := f.queue("x")
		h, err := c.Session().Adopt(t.Context(), "x", Token(token), 0)
		if err != nil {
			t.Fatal(err)
		}
		deliver()
		synctest.Wait()
		wantContenders(t, f, "x", 0)
		wantState(t, h, Lost)
	})
}

func TestTryWaitsUntilACancelledLockHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		deliver := cancelBeforeGrant(t, f, c)
		result := make(chan error, 1)
		go func() { result <- errorOf(c.Mutex("x").TryLock(t.Context())) }()
		deliver()
		wantError(t, "TryLock", <-result, nil)
	})
}
