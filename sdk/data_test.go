package sdk

import (
	"errors"
	"testing"
	"testing/synctest"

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
