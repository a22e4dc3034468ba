package sdk

import (
	"testing"
	"testing/synctest"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// wantNoNames checks that a session has no entry for any lock. A program with a lock for each order would otherwise grow
// without a bound.
func wantNoNames(t *testing.T, s *Session) {
	t.Helper()
	synctest.Wait()
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	for table, entries := range map[string]int{
		"holds": len(s.holds), "contenders": len(s.contenders), "reentrantLocks": len(s.reentrantLocks), "adoptions": len(s.adoptions),
		"withdrawals": len(s.withdrawals), "departures": len(s.departures), "releasing": len(s.client.releasing),
	} {
		if entries != 0 {
			t.Errorf("%s has %d entries; want none", table, entries)
		}
	}
}

func TestSessionForgetsTheNameOfAnEndedHold(t *testing.T) {
	begins := map[string]func(*testing.T, *Client) *Hold{
		"locked":    func(t *testing.T, c *Client) *Hold { return lock(t, c.Mutex("x")) },
		"reentrant": func(t *testing.T, c *Client) *Hold { return lock(t, c.Mutex("x", WithReentrant())) },
		"adopted": func(t *testing.T, c *Client) *Hold {
			h, err := waysToHold["Adopt"](t.Context(), enqueue(t, c.Mutex("x")))
			if err != nil {
				t.Fatal(err)
			}
			return h
		},
	}
	ends := map[string]func(*testing.T, *fakeCluster, *Hold){
		"unlocked": func(t *testing.T, _ *fakeCluster, h *Hold) { h.Unlock(t.Context()) },
		"released": func(_ *testing.T, _ *fakeCluster, h *Hold) { h.Release() },
		"orphaned": func(_ *testing.T, _ *fakeCluster, h *Hold) { h.Orphan() },
		"lost": func(_ *testing.T, f *fakeCluster, h *Hold) {
			f.forceRelease("x", true)
			<-h.Lost()
			h.Orphan()
		},
		"closed": func(t *testing.T, _ *fakeCluster, h *Hold) {
			h.Session().Close(t.Context())
			h.Release()
		},
	}
	for first, begin := range begins {
		for then, end := range ends {
			t.Run(first+" and "+then, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(fakeTTL)
					h := begin(t, f.client(t))
					end(t, f, h)
					wantNoNames(t, h.Session())
				})
			})
		}
	}
}

// The program adopts and releases y while the grant of x and y is on its way.
func TestSessionForgetsTheNamesOfAGrantThatItCannotReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		y, err := waysToHold["Adopt"](t.Context(), enqueue(t, c.Mutex("y")))
		if err != nil {
			t.Fatal(err)
		}
		var grant func()
		f.locked(func() {
			f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
				if r.Kind != wire.AcquireAll {
					return true
				}
				holders := []wire.Contender{{Token: int64(y.Token())}, {Token: int64(y.Token())}}
				answer := &wire.Frame{Kind: wire.OK, ID: r.ID, State: wire.Held, Names: []string{"x", "y"}, Contenders: holders}
				grant = func() { s.sendLocked(answer) }
				return false
			}
		})
		result := make(chan error)
		go func() { result <- errorOf(y.Session().MultiLock([]string{"x", "y"}).Lock(t.Context())) }()
		synctest.Wait()
		wantError(t, "Unlock", y.Unlock(t.Context()), nil)
		f.locked(grant)
		wantError(t, "Lock", <-result, ErrLost)
		wantNoNames(t, y.Session())
	})
}
