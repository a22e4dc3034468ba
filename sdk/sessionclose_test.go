package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// outage makes all members unreachable until the hold is lost.
func (c *fakeCluster) outage(h *Hold) {
	c.locked(func() { c.down[memberA], c.down[memberB] = true, true })
	c.cut()
	<-h.Lost()
	c.locked(func() { clear(c.down) })
}

// After an outage, a real cluster gives the lost session a whole TTL again. The fake cluster never expires it,
// so the next Lock succeeds only if the client closes that session.
func TestClientClosesItsLostSessionAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		first, second := lock(t, c.Mutex("x")), lock(t, c.Mutex("y"))
		f.outage(first)
		wantError(t, "Unlock", first.Unlock(t.Context()), ErrLost)

		// The program may still be working under the second hold.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := c.Mutex("x").Lock(ctx)
		wantError(t, "Lock before the last Unlock of a lost hold", err, context.DeadlineExceeded)

		wantError(t, "Unlock", second.Unlock(t.Context()), ErrLost)
		ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		h, err := c.Mutex("x").Lock(ctx)
		if err != nil {
			t.Fatalf("Lock after an outage = %v; want the lock", err)
		}
		wantState(t, h, Held)
	})
}

// Each ATTACH during the outage takes effect, so the attachment that the client knows is out of date.
func TestClientClosesItsLostSessionAfterUnansweredAttaches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		f.locked(func() {
			f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool { return r.Kind == wire.Hello }
		})
		f.cut()
		<-h.Lost()
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)

		breaks := 1 // the first ATTACH after the outage gets no answer either
		f.locked(func() {
			f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
				if r.Kind != wire.Attach || breaks == 0 {
					return true
				}
				breaks--
				s.breakLocked()
				return false
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := c.Mutex("x").Lock(ctx); err != nil {
			t.Fatalf("Lock after an outage = %v; want the lock", err)
		}
	})
}

func TestLostSessionIsNotRenewedIfItsCloseFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		f.locked(func() {
			f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool { return r.Kind == wire.Hello }
		})
		f.cut()
		<-h.Lost()
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)

		var attachedTo *fakeStream
		codes := []string{wire.CodeSessionMoved, wire.CodeInternal} // after the first, the client attaches the session again
		f.locked(func() {
			f.afterRequest = nil
			f.reject = func(r *wire.Frame) *wire.Frame {
				if r.Kind != wire.Close || len(codes) == 0 {
					return nil
				}
				answer := &wire.Frame{Code: codes[0]}
				codes, attachedTo = codes[1:], f.sessions[r.Session]
				return answer
			}
		})
		lock(t, c.Mutex("y"))
		time.Sleep(time.Minute)
		f.locked(func() {
			if len(codes) > 0 {
				t.Fatal("the client has not closed the session twice")
			}
			select {
			case <-attachedTo.closed:
			default:
				t.Error("the lost session is still attached to an open stream")
			}
		})
	})
}

func TestLostSessionStaysOpenWhenAnotherProgramAttachedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		id := uint64(h.Session().ID())
		other := &fakeStream{cluster: f, answers: make(chan []byte, 10), closed: make(chan struct{})}
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		f.locked(func() { f.attachLocked(id, other) })
		<-h.Lost()
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
		f.locked(func() { clear(f.down) })
		lock(t, c.Mutex("y"))
		time.Sleep(time.Minute)
		f.locked(func() {
			if f.sessions[id] != other {
				t.Error("the session was closed; want it to stay with the other program")
			}
		})
	})
}

func TestStateIsUncertainUntilTheSessionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		answerClose := func() {}
		f.locked(func() {
			f.afterRequest = func(stream *fakeStream, r *wire.Frame) bool {
				if id := r.ID; r.Kind == wire.Close {
					answerClose = func() { stream.sendLocked(&wire.Frame{Kind: wire.OK, ID: id}) }
				}
				return r.Kind != wire.Release && r.Kind != wire.Close
			}
		})
		ended := make(chan error, 2)
		go func() { ended <- h.Unlock(t.Context()) }()
		synctest.Wait()
		go func() { ended <- h.Session().Close(t.Context()) }()
		synctest.Wait()
		wantState(t, h, Uncertain)
		f.locked(func() { answerClose() })
		if err := errors.Join(<-ended, <-ended); err != nil {
			t.Errorf("Unlock and Close = %v", err)
		}
		wantState(t, h, Released)
	})
}

// The service closes a session with many locks in several batches. From the first one on, keepalives report the
// session as lost, and other requests fail. The answer to the close follows the last one.
func TestCloseWaitsUntilAllLocksAreReleased(t *testing.T) {
	for _, code := range []string{wire.CodeSessionMoved, wire.CodeSessionLost} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			h := lock(t, f.client(t).Mutex("x"))
			s := h.Session()
			answerClose := func() {}
			f.locked(func() {
				f.reject = func(r *wire.Frame) *wire.Frame {
					if r.Kind == wire.Release {
						return &wire.Frame{Code: code, Cause: "closed"}
					}
					return nil
				}
				f.afterRequest = func(stream *fakeStream, r *wire.Frame) bool {
					switch id := r.ID; r.Kind {
					case wire.Close:
						answerClose = func() { stream.sendLocked(&wire.Frame{Kind: wire.OK, ID: id}) }
					case wire.Touch:
						stream.sendLocked(&wire.Frame{Kind: wire.OK, ID: id, Lost: []wire.Lost{{Session: uint64(s.ID()), Cause: "closed"}}})
					}
					return false
				}
			})
			ended := make(chan error, 2)
			go func() { ended <- s.Close(t.Context()) }()
			synctest.Wait()
			go func() { ended <- h.Unlock(t.Context()) }()
			time.Sleep(2 * fakeTTL)
			if len(ended) > 0 {
				t.Errorf("%s: Close or Unlock returned before the answer to the close", code)
			}
			f.locked(func() { answerClose() })
			if err := errors.Join(<-ended, <-ended); err != nil {
				t.Errorf("%s: Close and Unlock = %v", code, err)
			}
		})
	}
}

// The service closes a session with many locks in several batches. If the stream breaks in between, the service
// answers only that the session has ended, although it still holds some locks.
func TestCloseWaitsForTheLocksAfterTheStreamBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		lock(t, c.Mutex("y"))
		f.closePartly(h.Session().ID(), func(s *fakeStream, _ *wire.Frame) { s.breakLocked() })
		ended := make(chan error, 2)
		go func() { ended <- h.Session().Close(t.Context()) }()
		synctest.Wait()
		go func() { ended <- h.Unlock(t.Context()) }()
		time.Sleep(fakeTTL / 2)
		if len(ended) > 0 {
			t.Fatalf("Close or Unlock = %v, although the locks are still held", <-ended)
		}
		wantState(t, h, Uncertain)
		f.locked(func() { clear(f.queues) })
		if err := errors.Join(<-ended, <-ended); err != nil {
			t.Errorf("Close and Unlock = %v", err)
		}
		wantState(t, h, Released)
	})
}

func TestCloseIsUncertainIfTheLocksStayHeld(t *testing.T) {
	for name, answer := range map[string]func(s *fakeStream, r *wire.Frame){
		"the stream breaks": func(s *fakeStream, _ *wire.Frame) { s.breakLocked() },
		"the member's answer is uncertain": func(s *fakeStream, r *wire.Frame) {
			s.sendLocked(&wire.Frame{Kind: wire.Error, ID: r.ID, Code: wire.CodeUncertain})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				h := lock(t, f.client(t).Mutex("x"))
				f.closePartly(h.Session().ID(), answer)
				begun := time.Now()
				second := make(chan error)
				go func() { second <- h.Session().Close(t.Context()) }()
				wantError(t, "Close", h.Session().Close(t.Context()), ErrUncertain)
				wantError(t, "a second Close", <-second, ErrUncertain)
				if took := time.Since(begun); took > fakeTTL {
					t.Errorf("Close took %v", took)
				}
			})
		})
	}
}

func TestCloseIsUncertainIfAnotherProgramHasTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		other := &fakeStream{cluster: f, answers: make(chan []byte, 10), closed: make(chan struct{})}
		f.locked(func() { f.sessions[uint64(h.Session().ID())] = other })
		wantError(t, "Close", h.Session().Close(t.Context()), ErrUncertain)
	})
}

// closePartly makes the next close of the session end the session, but not its holds.
func (c *fakeCluster) closePartly(id SessionID, answer func(s *fakeStream, r *wire.Frame)) {
	c.locked(func() {
		c.delay = func(r *wire.Frame) bool {
			at, alive := c.sessions[uint64(id)]
			if r.Kind != wire.Close || !alive {
				return false
			}
			delete(c.sessions, uint64(id))
			answer(at, r)
			return true
		}
	})
}

func TestCloseEndsTheContextsOfItsHoldsBeforeItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		work, cancel := context.WithCancel(h.Context()) // unlike the hold's own context, it does not ask the session
		defer cancel()
		f.locked(func() {
			f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
				if r.Kind == wire.Close && work.Err() == nil {
					t.Error("the lock is free, and the work still runs")
				}
				return true
			}
		})
		wantError(t, "Close", h.Session().Close(t.Context()), nil)
	})
}

// The other participants would take the close for the end of this program's work.
func TestLostSessionInADoubleBarrierStaysOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		wantError(t, "Enter", c.DoubleBarrier("b", 1).Enter(t.Context()), nil)
		f.outage(h)
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
		lock(t, c.Mutex("y"))
		time.Sleep(time.Minute)
		wantContenders(t, f, "x", 1)
	})
}

// A close starts no lock-delay, so the next holder could begin while requests of the lost one are on their way.
func TestLostSessionStaysOpenForItsLongestLockDelay(t *testing.T) {
	const delay = 5 * time.Second
	for name, unlockAfter := range map[string]time.Duration{"an early unlock": 0, "a late unlock": delay - time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				c := f.client(t)
				long, short := lock(t, c.Mutex("long", WithLockDelay(delay))), lock(t, c.Mutex("short", WithLockDelay(time.Second)))
				f.outage(long)
				reported := time.Now()
				time.Sleep(unlockAfter)
				wantError(t, "Unlock", long.Unlock(t.Context()), ErrLost)
				wantError(t, "Unlock", short.Unlock(t.Context()), ErrLost)
				lock(t, c.Mutex("short"))
				if took := time.Since(reported); took < delay || took > delay+time.Second {
					t.Errorf("the next hold begins %v after the loss; want %v", took, delay)
				}
			})
		})
	}
}

// The fake cluster never expires a session, so the lock becomes free only if the client closes the lost one.
func TestWithExpiryAfterLossLeavesOnlyASessionWithALockDelayOpen(t *testing.T) {
	for name, tt := range map[string]struct {
		delay time.Duration
		want  error
	}{
		"a session with a lock-delay stays open": {time.Second, context.DeadlineExceeded},
		"a session without one is closed":        {0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				c := f.client(t, WithExpiryAfterLoss())
				h := lock(t, c.Mutex("x", WithLockDelay(tt.delay)))
				f.outage(h)
				wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err := c.Mutex("x").Lock(ctx)
				wantError(t, "the next Lock", err, tt.want)
			})
		})
	}
}

func TestLockDelayCountsFromALateCallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 5 * time.Second
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		reported := make(chan time.Time)
		h := lock(t, c.Mutex("x", WithLockDelay(delay), OnState(func(_ *Hold, s State) {
			if s == Jeopardy {
				time.Sleep(time.Minute)
			} else if s == Lost {
				reported <- time.Now()
			}
		})))
		f.outage(h)
		at := <-reported
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
		lock(t, c.Mutex("x"))
		if took := time.Since(at); took < delay {
			t.Errorf("the next hold begins %v after the callback; want %v", took, delay)
		}
	})
}

func TestLostSessionThatMustExpireStaysOpen(t *testing.T) {
	const delay = 5 * time.Second
	for _, tt := range []struct {
		name      string
		adopted   bool
		meanwhile func(context.Context, *Session)
	}{
		{name: "it is orphaned during the lock-delay", meanwhile: func(ctx context.Context, s *Session) { s.Orphan(ctx) }},
		{name: "the client closes during the lock-delay", meanwhile: func(ctx context.Context, s *Session) { s.client.Close(ctx) }},
		{name: "the lock-delay of an adopted hold is unknown", adopted: true, meanwhile: func(context.Context, *Session) {}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				c := f.client(t)
				h := lock(t, c.Mutex("x", WithLockDelay(delay)))
				if tt.adopted {
					h.Orphan()
					var err error
					h, err = h.Session().Adopt(t.Context(), "x", h.Token(), 0, WithLockDelay(time.Second))
					wantError(t, "Adopt", err, nil)
				}
				f.outage(h)
				reported := time.Now()
				wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
				lock(t, c.Mutex("y")) // in a new default session
				tt.meanwhile(t.Context(), h.Session())
				if took := time.Since(reported); took >= delay {
					t.Errorf("the calls have waited %v", took)
				}
				time.Sleep(time.Minute)
				wantContenders(t, f, "x", 1)
			})
		})
	}
}
