package sdk

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestKeepAlivesExtendAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("a"))
		time.Sleep(time.Hour)
		wantState(t, h, Held)
		if left := time.Until(h.Deadline()); left < fakeTTL/2 || left > fakeTTL {
			t.Errorf("the deadline is in %v; want most of %v", left, fakeTTL)
		}
		var keepAlives int
		f.locked(func() { keepAlives = f.keepAlives })
		if want := int(time.Hour / (fakeTTL / 3)); keepAlives < want-2 || keepAlives > want+2 {
			t.Errorf("%d keepalives in an hour; want %d", keepAlives, want)
		}
		if err := h.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		wantState(t, h, Released)
		wantError(t, "Err after Unlock", h.Err(), ErrReleased)
		wantError(t, "the second Unlock", h.Unlock(t.Context()), ErrNotHeld)
	})
}

func TestHoldIsLostBeforeTheServiceReleasesTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("a"))
		time.Sleep(time.Minute)
		silenced := time.Now()
		f.locked(func() { f.silent[memberA], f.silent[memberB] = true, true })
		for h.State() == Held {
			time.Sleep(10 * time.Millisecond)
		}
		wantState(t, h, Jeopardy)
		if h.Context().Err() != nil {
			t.Error("the context has ended although the lock is still held")
		}
		<-h.Context().Done()
		if took := time.Since(silenced); took >= fakeTTL {
			t.Errorf("lost after %v; the service may release the lock after %v", took, fakeTTL)
		}
		wantState(t, h, Lost)
		wantError(t, "cause", context.Cause(h.Context()), ErrSessionLost)
		<-h.Lost()
		// A lost hold stays lost.
		f.locked(func() { clear(f.silent) })
		time.Sleep(time.Minute)
		wantState(t, h, Lost)
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrLost)
		lock(t, c.Mutex("b")) // in a new session
	})
}

// After a suspend, the first call must report the loss, before any timer has fired.
func TestHoldReportsItsLossRightAfterASuspend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		var slept atomic.Int64
		now := f.option()
		c := f.client(t, func(cfg *config) {
			now(cfg)
			clock := cfg.clock
			cfg.clock = func() time.Duration { return clock() + time.Duration(slept.Load()) }
		})
		calls := map[string]func(h *Hold) bool{
			"Context.Err": func(h *Hold) bool { return h.Context().Err() != nil },
			"Cause":       func(h *Hold) bool { return context.Cause(h.Context()) != nil },
			"Err":         func(h *Hold) bool { return h.Err() != nil },
			"State":       func(h *Hold) bool { return h.State() == Lost },
			"Done": func(h *Hold) bool {
				select {
				case <-h.Context().Done():
					return true
				default:
					return false
				}
			},
			"Lost": func(h *Hold) bool {
				select {
				case <-h.Lost():
					return true
				default:
					return false
				}
			},
			"derived": func(h *Hold) bool {
				ctx, cancel := context.WithCancel(h.Context())
				defer cancel()
				return ctx.Err() != nil
			},
		}
		for name, reportsLoss := range calls {
			h := lock(t, c.Mutex(name))
			if reportsLoss(h) {
				t.Fatalf("%s reports a loss while the lock is held", name)
			}
			slept.Add(int64(fakeTTL)) // timers do not see this time
			if !reportsLoss(h) {
				t.Errorf("%s does not report the loss", name)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestClientReportsAPauseOfItsProcessUntilTheReportIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		var reported []int64
		f.afterRequest = func(_ *fakeStream, request *wire.Frame) bool {
			if request.PausedMS == 0 {
				return true
			}
			reported = append(reported, request.PausedMS)
			return len(reported) > 1 // the first report gets no answer
		}
		var slept atomic.Int64
		now := f.option()
		c := f.client(t, func(cfg *config) {
			now(cfg)
			clock := cfg.clock
			cfg.clock = func() time.Duration { return clock() + time.Duration(slept.Load()) }
		})
		time.Sleep(time.Hour) // without a session, the client does not check its clock
		slept.Add(int64(time.Minute))
		h := lock(t, c.Mutex("a"))
		time.Sleep(time.Minute)
		// A keepalive is due at this instant. If its answer woke the client after the jump, the client would count
		// the pause from its next planned check, a clockInterval later.
		synctest.Wait()
		slept.Add(int64(2 * time.Second))
		time.Sleep(time.Minute)
		wantState(t, h, Held)
		f.locked(func() {
			if want := []int64{2000, 2000}; !slices.Equal(reported, want) {
				t.Errorf("the client reported pauses of %v ms; want %v", reported, want)
			}
		})
	})
}

func TestClientLeavesASilentMemberBeforeTheTTLEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("a"))
		for range 10 {
			time.Sleep(20 * time.Second)
			at := c.Endpoint()
			f.locked(func() { clear(f.silent); f.silent[at] = true })
			time.Sleep(fakeTTL)
			if now := c.Endpoint(); now == at {
				t.Errorf("the client is still connected to %s, which does not answer", now)
			}
			wantState(t, h, Held)
		}
	})
}

// A member whose tree lags leaves an attach unanswered, but still answers keepalives.
func TestClientLeavesAMemberThatAnswersKeepAlivesButNoAttach(t *testing.T) {
	for _, eager := range []bool{false, true} {
		for _, others := range []int{0, 1} {
			t.Run(fmt.Sprintf("eager %v, %d other sessions", eager, others), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(fakeTTL)
					c := f.client(t, func(cfg *config) { cfg.eager = eager })
					h := lock(t, c.Mutex("a"))
					for range others {
						if _, err := c.OpenSession(t.Context()); err != nil {
							t.Fatal(err)
						}
					}
					attaches := 0
					f.locked(func() {
						f.delay = func(r *wire.Frame) bool {
							if r.Kind != wire.Attach || SessionID(r.Session) != h.Session().ID() {
								return false
							}
							attaches++
							return attaches <= 2
						}
					})
					f.cut()
					time.Sleep(fakeTTL / 2)
					synctest.Wait()
					f.locked(func() {
						if attaches != 3 {
							t.Errorf("the client has sent %d attaches in half a TTL; want 3: it waits for a sixth, and then for a third", attaches)
						}
					})
					time.Sleep(fakeTTL)
					wantState(t, h, Held)
				})
			})
		}
	}
}

// The doubled timeout leaves time for a third member.
func TestClientWithAShortTTLLeavesAMemberThatAnswersKeepAlivesButNoAttach(t *testing.T) {
	for _, ttl := range []time.Duration{3 * time.Second, 4 * time.Second, 5 * time.Second, 5900 * time.Millisecond} {
		for _, eager := range []bool{false, true} {
			t.Run(fmt.Sprintf("TTL %v, eager %v", ttl, eager), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(ttl)
					h := lock(t, f.client(t, func(cfg *config) { cfg.eager = eager }).Mutex("a"))
					var attaches int
					f.locked(func() {
						f.delay = func(r *wire.Frame) bool { // the first member answers no keepalive, the second no attach
							if r.Kind == wire.Attach {
								attaches++
							}
							return r.Kind == wire.Touch && attaches == 0 || r.Kind == wire.Attach && attaches == 1
						}
					})
					time.Sleep(2 * ttl)
					wantState(t, h, Held)
					f.locked(func() {
						if attaches != 2 {
							t.Errorf("the client has sent %d attaches; want 2", attaches)
						}
					})
				})
			})
		}
	}
}

func TestEagerClientDoesNotCountThePauseBeforeAKeepAliveAsASlowAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl = 5 * time.Second
		f := newFakeCluster(ttl)
		open(t, f.client(t, WithEagerRenewal()))
		attaches := 0
		f.locked(func() {
			f.delay = func(r *wire.Frame) bool {
				if r.Kind == wire.Attach {
					attaches++
				}
				return r.Kind == wire.Attach && attaches == 1
			}
		})
		f.cut()
		time.Sleep(ttl / 4)
		f.locked(func() {
			if attaches != 2 {
				t.Errorf("the client has sent %d attaches in a quarter of the TTL; want 2, the second after a sixth", attaches)
			}
		})
	})
}

// Each session costs a commit, so all attaches together may take longer than the timeout of one.
func TestClientKeepsItsStreamWhileAttachesAreAnsweredOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		var sessions []*Session
		for range 4 {
			s, err := c.OpenSession(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			sessions = append(sessions, s)
		}
		attaches := 0
		defer delayAttaches(f, wire.Frame{TTLMS: fakeTTL.Milliseconds()}, func() time.Duration {
			attaches++
			return time.Duration(attaches) * fakeTTL / 8
		})()
		f.cut()
		time.Sleep(2 * fakeTTL)
		for _, s := range sessions {
			if err := s.Err(); err != nil {
				t.Error(err)
			}
		}
		f.locked(func() {
			if attaches != len(sessions) {
				t.Errorf("the client has sent %d attaches; want %d", attaches, len(sessions))
			}
		})
	})
}

// A sidecar opens sessions beside its holds, and an overloaded cluster answers keepalives first.
func TestEagerClientKeepsItsStreamWhileANewSessionIsSlowToOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t, WithEagerRenewal())
		lock(t, c.Mutex("a"))
		f.locked(func() { f.delay = func(r *wire.Frame) bool { return r.Kind == wire.Open } })
		ctx, cancel := context.WithTimeout(t.Context(), fakeTTL)
		defer cancel()
		if _, err := c.OpenSession(ctx); err == nil {
			t.Fatal("the session has opened without an answer")
		}
		f.locked(func() {
			if f.delay = nil; len(f.streams) != 1 {
				t.Errorf("the client has opened %d streams; want 1", len(f.streams))
			}
		})
	})
}

// If all members are slow, the timeout must not make the client leave each of them just before its answer.
func TestClientAttachesAtSlowMembers(t *testing.T) {
	for _, ttl := range []time.Duration{2 * time.Second, 3 * time.Second, 5 * time.Second, DefaultTTL, 30 * time.Second} {
		for _, eager := range []bool{false, true} {
			t.Run(fmt.Sprintf("TTL %v, eager %v", ttl, eager), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(ttl)
					h := lock(t, f.client(t, func(cfg *config) { cfg.eager = eager }).Mutex("a"))
					answer := wire.Frame{TTLMS: ttl.Milliseconds(), Total: 1, Names: []string{"a"}}
					answer.Contenders = []wire.Contender{{Token: int64(h.Token())}}
					defer delayAttaches(f, answer, func() time.Duration { return ttl * 3 / 10 })()
					f.cut()
					time.Sleep(2 * ttl)
					wantState(t, h, Held)
				})
			})
		}
	}
}

// delayAttaches makes the members answer each attach with these fields, after a delay. The result waits for these answers.
func delayAttaches(f *fakeCluster, fields wire.Frame, delay func() time.Duration) (wait func()) {
	var late sync.WaitGroup
	f.locked(func() {
		f.afterRequest = func(s *fakeStream, request *wire.Frame) bool {
			if request.Kind != wire.Attach {
				return true
			}
			answer := fields
			answer.Kind, answer.ID, answer.Session = wire.OK, request.ID, request.Session
			due := time.After(delay())
			late.Go(func() {
				<-due
				f.locked(func() { s.sendLocked(&answer) })
			})
			return false
		}
	})
	return late.Wait
}

func TestClientWaitsLongerForMembersThatHaveBeenSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(2 * time.Second)
		c := f.client(t)
		h := lock(t, c.Mutex("a"))
		var late sync.WaitGroup
		f.locked(func() {
			f.afterRequest = func(s *fakeStream, request *wire.Frame) bool {
				if request.Kind != wire.Touch {
					return true
				}
				answer := wire.Frame{Kind: wire.OK, ID: request.ID}
				late.Go(func() {
					time.Sleep(minAnswerTimeout + 100*time.Millisecond)
					f.locked(func() { s.sendLocked(&answer) })
				})
				return false
			}
		})
		time.Sleep(time.Minute)
		if err := h.Err(); err != nil {
			t.Errorf("the hold has ended: %v", err)
		}
		f.locked(func() {
			if f.afterRequest = nil; len(f.streams) != 2 {
				t.Errorf("the client has opened %d streams; want 2: it leaves only the first slow member", len(f.streams))
			}
		})
		late.Wait()
	})
}
