//go:build linux

package holds

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// killsVariable is how often TestCallersThatLeaveKeepNoLock kills the leader; empty: twice.
const killsVariable = "HOLDS_KILLS"

// Four threads acquire locks through a sidecar, each with a time limit of up to a second, while leaders are killed. They release
// each lock whose answer was written before they left. No other lock may stay. Four more threads do the same through a second
// sidecar, with their own request ids.
func TestCallersThatLeaveKeepNoLock(t *testing.T) {
	t.Parallel()
	kills := setting(t, killsVariable, 2, strconv.Atoi)
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	// The expiry of a session would hide a lock. But a request with the application's id is undone only after a TTL.
	plain := startOwnSidecar(t, cluster, "--app-always", "--ttl", "10m")
	withIDs := startOwnSidecar(t, cluster, "--app-always", "--ttl", "15s")

	var granted, failed atomic.Int64
	var threads sync.WaitGroup
	var finished atomic.Bool
	ctx, cancel := context.WithCancel(t.Context())
	defer threads.Wait()
	defer cancel()
	for thread := range 8 {
		threads.Go(func() {
			for n := 0; ctx.Err() == nil && !finished.Load(); n++ {
				at, body, limit := plain, fields(nil), time.Second
				if thread%2 == 1 {
					at, body = withIDs, fields{"request_id": rand.Text(), "reentrant": false}
				}
				if n%2 == 1 { // a failover often takes less than a second, so some callers leave much sooner
					limit = time.Duration(n%20) * time.Millisecond
				}
				if lockAndRelease(ctx, at, fmt.Sprintf("thread%d/%d", thread, n), body, limit) {
					granted.Add(1)
				} else {
					failed.Add(1)
				}
			}
		})
	}
	awaitGrants := func() {
		enough := granted.Load() + 20
		clustertest.Eventually(t, clustertest.WaitTimeout, "the threads get locks", func() bool { return granted.Load() > enough })
	}
	awaitGrants()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the sidecar has a session", func() bool { return plain.state().Session != "" })
	session := plain.state().Session
	for range kills {
		leader := cluster.WaitLeader(t)
		leader.Kill(t)
		cluster.WaitLeader(t, leader)
		leader.Restart(t)
		cluster.WaitReady(t, leader)
		awaitGrants()
	}
	finished.Store(true)
	threads.Wait()
	t.Logf("%d kills, %d grants, %d requests without a grant", kills, granted.Load(), failed.Load())

	client := cluster.Client(clustertest.ClientOptions{})
	defer client.Close()
	defer time.AfterFunc(clustertest.WaitTimeout, cancel).Stop()
	var left []clustertest.Hold
	var err error
	if !clustertest.PollEvery(ctx, maxReadPause, func() bool {
		left, err = client.SessionHolds(t.Context(), session)
		if second := withIDs.state().Session; err == nil && len(left) == 0 && second != "" {
			left, err = client.SessionHolds(t.Context(), second)
		}
		return err == nil && len(left) == 0
	}) {
		t.Errorf("the sidecar's session keeps %d locks whose callers have left: %v (error: %v)", len(left), left, err)
	}
}

// lockAndRelease reports whether the lock was granted. It repeats the release until the answer is final, or ctx ends.
func lockAndRelease(ctx context.Context, at sidecar, name string, body fields, limit time.Duration) bool {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	h := entry{Name: name}
	if _, err := at.ask(limited, question{method: http.MethodPost, path: h.path() + "/acquire", body: body}, &h); err != nil {
		return false
	}
	return clustertest.Poll(ctx, func() bool {
		_, err := at.ask(ctx, question{method: http.MethodPost, path: h.path() + "/release", body: fields{"token": h.Token}}, &struct{}{})
		return isEnded(err)
	})
}
