//go:build linux

package clienttest

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// restClients are clients that use the documented REST API.
type restClients struct {
	clients []*clustertest.Client
	session *clustertest.Session // open from start to end
	hold    clustertest.Hold     // a lock that this session holds from start to end
	cycles  atomic.Int64
	longest atomic.Int64 // the longest time for an uncontended acquire and its release
}

// startREST starts three clients, each at a different member. Every answer with a status of 500 or more fails the
// test, unless its code is shutting_down; see check.
func startREST(ctx context.Context, t *testing.T, l *Load, c *clustertest.Cluster) *restClients {
	t.Helper()
	r := &restClients{}
	for i := range 3 {
		endpoints := c.Endpoints()
		client := c.Client(clustertest.ClientOptions{Endpoints: slices.Concat(endpoints[i:], endpoints[:i])})
		t.Cleanup(client.Close)
		r.clients = append(r.clients, client)
		if i == 0 {
			var err error
			if r.session, err = clustertest.StartSession(t.Context(), client, TTL); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(r.session.StopKeepAlive)
			if r.hold, err = client.Acquire(t.Context(), "held/rest", clustertest.Acquire{Session: r.session.ID}); err != nil {
				t.Fatal(err)
			}
		}
		l.wg.Go(func() {
			for ctx.Err() == nil {
				start := time.Now()
				lockByREST(t, client, fmt.Sprint("clients/rest", i), 0, func(int64) {})
				updateMax(&r.longest, time.Since(start))
				r.cycles.Add(1)
				l.pacer.pause(roundPause)
			}
		})
		l.wg.Go(func() {
			for ctx.Err() == nil {
				lockByREST(t, client, sharedLock, 20*time.Second, func(token int64) { l.useSharedLock("rest", token) })
			}
		})
	}
	return r
}

// lockByREST acquires a lock, calls do with its token, and releases it.
func lockByREST(t *testing.T, client *clustertest.Client, name string, wait time.Duration, do func(int64)) {
	hold, err := client.Acquire(t.Context(), name, clustertest.Acquire{TTL: TTL, Wait: wait})
	if err != nil {
		t.Errorf("acquire %s: %v", name, err)
		return
	}
	do(hold.Token)
	if _, err := client.Release(t.Context(), name, hold.Session, hold.Token); err != nil {
		t.Errorf("release %s: %v", name, err)
	}
}

func (r *restClients) check(t *testing.T) {
	t.Helper()
	if err := r.session.Err(); err != nil {
		t.Errorf("the REST client lost its session: %v", err)
	}
	q, err := r.clients[0].Queue(t.Context(), "held/rest")
	if err != nil || q.Holder == nil || q.Holder.Token != r.hold.Token {
		t.Errorf("the lock of the REST client is held by %+v, %v; want token %d", q.Holder, err, r.hold.Token)
	}
	failed, broken, refused := 0, 0, 0
	for _, client := range r.clients {
		seen := client.Stats()
		broken, refused = broken+seen.Broken-seen.Refused, refused+seen.Refused
		for _, f := range seen.Failed {
			if failed++; f.Code != "shutting_down" {
				t.Errorf("%s: %s answered after %v with %d %s", f.Request, f.Endpoint, f.Got.Sub(f.Sent), f.Status, f.Code)
			}
		}
	}
	t.Logf("REST: %d acquires and releases, longest pause %v; %d answers with a status of 500 or more, %d connections refused, %d broken",
		r.cycles.Load(), time.Duration(r.longest.Load()).Round(time.Millisecond), failed, refused, broken)
}
