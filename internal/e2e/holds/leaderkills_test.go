//go:build linux

package holds

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
)

// killsVariable is how often TestCallersThatLeaveKeepNoLock kills the leader; empty: twice.
const killsVariable = "HOLDS_KILLS"

// Four threads acquire locks through a sidecar, each with a time limit of a second, while leaders are killed. They release
// each lock whose answer was written before they left. No other lock may stay.
func TestCallersThatLeaveKeepNoLock(t *testing.T) {
	kills := setting(t, killsVariable, 2, strconv.Atoi)
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	at := sidecar(fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0]))
	process, err := at.start(clustertest.Binary(t), t.Output(), cluster.Endpoints(), "--ttl", "10m") // its expiry would hide a lock
	if err != nil {
		t.Fatal(err)
	}
	defer kill(process)

	var granted, failed atomic.Int64
	var threads sync.WaitGroup
	var finished atomic.Bool
	ctx, cancel := context.WithCancel(t.Context())
	defer threads.Wait()
	defer cancel()
	for thread := range 4 {
		threads.Go(func() {
			for n := 0; ctx.Err() == nil && !finished.Load(); n++ {
				if lockAndRelease(ctx, at, fmt.Sprintf("thread%d/%d", thread, n)) {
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
	session := at.state().Session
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
	if !clustertest.PollEvery(ctx, maxReadPause, func() bool {
		left, err = client.SessionHolds(t.Context(), session)
		return err == nil && len(left) == 0
	}) {
		t.Errorf("the sidecar's session keeps %d locks whose callers have left: %v (error: %v)", len(left), left, err)
	}
}

// lockAndRelease reports whether the lock was granted. It repeats the release until the answer is final, or ctx ends.
func lockAndRelease(ctx context.Context, at sidecar, name string) bool {
	limited, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	h := entry{Name: name}
	if _, err := at.ask(limited, question{method: http.MethodPost, path: h.path() + "/acquire"}, &h); err != nil {
		return false
	}
	return clustertest.Poll(ctx, func() bool {
		_, err := at.ask(ctx, question{method: http.MethodPost, path: h.path() + "/release", body: fields{"token": h.Token}}, &struct{}{})
		return isEnded(err)
	})
}
