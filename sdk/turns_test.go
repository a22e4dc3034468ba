package sdk

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// The client has no report of the loss, and the calls of Lock return in either order.
func TestUnknownCallersEndTheOlderGrantFirst(t *testing.T) {
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			c := f.client(t)
			lost := lock(t, c.Mutex("x"))
			f.forceRelease("x", false)
			holds, m := []*Hold{lost, lock(t, c.Mutex("x"))}, c.Mutex("x")
			for _, i := range order {
				go m.remember(holds[i])
				synctest.Wait()
			}
			for _, want := range []State{Held, Released} {
				wantError(t, "Unlock", m.Unlock(t.Context()), ErrLost)
				wantState(t, holds[1], want)
			}
		})
	}
}

func TestMutexRemembersALimitedNumberOfLostHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		m := f.client(t).Mutex("x")
		for range 2 * maxTurns {
			lock(t, m)
			f.forceRelease("x", true)
		}
		if n := len(m.turns.turns); n != maxTurns {
			t.Errorf("the Mutex has %d holds; want %d", n, maxTurns)
		}
	})
}

func TestRepeatedUnlockOfAReentrantMutexWaitsForTheOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = func(request *wire.Frame) bool { return request.Kind == wire.Release }
		m := f.client(t).Mutex("x", WithReentrant())
		lock(t, m)
		lock(t, m)
		for _, want := range []error{nil, ErrUncertain, ErrUncertain} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			wantError(t, "Unlock", m.Unlock(ctx), want)
			cancel()
		}
	})
}
