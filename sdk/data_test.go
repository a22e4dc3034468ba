package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestGuardedWriteIsRepeatedOnlyAfterTheAttachOfItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		var attached *fakeStream
		attempts := 0
		f.locked(func() {
			f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
				if r.Kind == wire.Attach {
					attached = s
				}
				if r.Kind != wire.PutValue {
					return true
				}
				attempts++
				if SessionID(r.Session) != h.session.ID() || attempts > 1 && s != attached {
					t.Errorf("attempt %d has the session %d, or precedes its attach", attempts, r.Session)
				}
				if attempts == 1 {
					s.breakLocked()
				} else {
					s.sendLocked(&wire.Frame{Kind: wire.OK, ID: r.ID})
				}
				return false
			}
		})
		wantError(t, "Put", h.Put(t.Context(), "state", nil), nil)
	})
}

func TestGuardedWriteWhoseSessionEnds(t *testing.T) {
	for name, answered := range map[string]bool{"a rejected write has had no effect": true, "an unanswered write is uncertain": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				h := lock(t, f.client(t).Mutex("x"))
				f.locked(func() {
					f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
						switch {
						case r.Kind != wire.PutValue:
							return true
						case answered:
							s.sendLocked(&wire.Frame{Kind: wire.Error, ID: r.ID, Code: wire.CodeSessionLost})
						default:
							s.sendLocked(&wire.Frame{Kind: wire.SessionLost, Session: uint64(h.session.ID())})
						}
						return false
					}
				})
				err := h.Put(t.Context(), "state", nil)
				if !errors.Is(err, ErrLost) || errors.Is(err, ErrUncertain) == answered {
					t.Errorf("Put = %v; want ErrLost, and ErrUncertain: %v", err, !answered)
				}
			})
		})
	}
}

func TestGuardedWriteWaitsForAnAbandonedWrite(t *testing.T) {
	for name, tt := range map[string]struct {
		event func(f *fakeCluster, abandonedID uint64)
		want  error
	}{
		"until it has an answer": {event: func(f *fakeCluster, id uint64) {
			f.locked(func() { f.streams[0].sendLocked(&wire.Frame{Kind: wire.OK, ID: id}) })
		}},
		"until the client has reconnected":                    {event: func(f *fakeCluster, _ uint64) { f.cut() }},
		"until the session ends":                              {event: func(f *fakeCluster, _ uint64) { f.endSessions(true) }, want: ErrLost},
		"until the client leaves a member that never answers": {event: func(*fakeCluster, uint64) {}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				h := lock(t, f.client(t).Mutex("x"))
				var abandonedID uint64
				f.locked(func() {
					f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
						switch {
						case r.Kind != wire.PutValue:
							return true
						case string(r.Data) == "old":
							abandonedID = r.ID
						default:
							s.sendLocked(&wire.Frame{Kind: wire.OK, ID: r.ID})
						}
						return false
					}
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				wantError(t, "the first Put", h.Put(ctx, "state", []byte("old")), ErrUncertain)
				wantError(t, "a Put to another path", h.Put(t.Context(), "other", nil), nil)
				ctx, cancel = context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				wantError(t, "a Put whose context ends while it waits", h.Put(ctx, "state", nil), context.DeadlineExceeded)

				next := make(chan error, 1)
				go func() { next <- h.Put(t.Context(), "state", []byte("new")) }()
				synctest.Wait()
				if len(next) > 0 {
					t.Fatalf("the next Put = %v; want it to wait", <-next)
				}
				tt.event(f, abandonedID)
				wantError(t, "the next Put", <-next, tt.want)
			})
		})
	}
}
