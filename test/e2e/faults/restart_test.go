//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestStateSurvivesARestartOfAllMembers stops and restarts all members, once with SIGTERM and once with
// SIGKILL. Sessions, the holder, the order of the queue, tokens and fences must be unchanged. Repeated
// requests must find their old entries, and new tokens must be greater.
func TestStateSurvivesARestartOfAllMembers(t *testing.T) {
	runParallel(t, lightLoad)
	const (
		ttl     = 30 * time.Second
		waiters = 20
		name    = "restart/queue"
	)
	c := clustertest.Start(t, 3, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	ctx := t.Context()

	sessions := make([]string, waiters)
	places := make([]clustertest.Hold, waiters)
	requests := make([]string, waiters)
	for i := range waiters {
		l, err := client.OpenSession(ctx, ttl)
		if err != nil {
			t.Fatal(err)
		}
		sessions[i], requests[i] = l.Session, clustertest.RequestID()
		places[i], err = client.Enqueue(ctx, name, clustertest.Acquire{Session: l.Session, RequestID: requests[i], Owner: fmt.Sprint("w", i)})
		if err != nil {
			t.Fatal(err)
		}
	}
	alone, err := client.Acquire(ctx, "restart/alone", clustertest.Acquire{TTL: ttl})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.CheckFence(ctx, "restart/fence", alone.Token); err != nil {
		t.Fatal(err)
	}
	seen := alone.Token // the fence's highest token
	before, err := client.Queue(ctx, name)
	if err != nil {
		t.Fatal(err)
	}

	for _, stop := range []struct {
		name string
		all  func(tb testing.TB)
	}{
		{"SIGTERM", c.StopAll},
		{"SIGKILL", c.KillAll},
	} {
		for _, id := range append([]string{alone.Session}, sessions...) {
			if _, err := client.KeepSessionAlive(ctx, id); err != nil {
				t.Fatalf("%s: %v", stop.name, err)
			}
		}
		start := time.Now()
		stop.all(t)
		if t.Failed() {
			t.FailNow()
		}
		stopped := time.Since(start)
		for _, m := range c.Members {
			m.Restart(t)
		}
		c.WaitReady(t, c.Members...)
		c.WaitLeader(t)
		t.Logf("%s: all members had stopped after %v and were ready again after %v", stop.name, stopped, time.Since(start))

		for _, m := range c.Members { // every member has the complete state
			one := c.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
			defer one.Close()
			after, err := one.Queue(ctx, name)
			if err != nil {
				t.Fatalf("%s: %v", stop.name, err)
			}
			if got, want := after.All(), before.All(); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: the queue at %s is\n%+v; want\n%+v", stop.name, m.Name, got, want)
			}
			f, err := one.Fence(ctx, "restart/fence")
			if err != nil || f.Highest != seen {
				t.Errorf("%s: the fence's highest token at %s is %d, %v; want %d", stop.name, m.Name, f.Highest, err, seen)
			}
			h, err := one.KeepAlive(ctx, "restart/alone", alone.Session)
			if err != nil || h.State != "held" || h.Token != alone.Token {
				t.Errorf("%s: the lock at %s has state %s and token %d, %v; want held and %d", stop.name, m.Name, h.State, h.Token, err, alone.Token)
			}
		}
		for i, id := range sessions {
			h, err := client.Enqueue(ctx, name, clustertest.Acquire{Session: id, RequestID: requests[i], Owner: fmt.Sprint("w", i)})
			if err != nil || h.Token != places[i].Token || !h.Repeated {
				t.Errorf("%s: the repeated enqueue %d returned token %d, repeated %v, %v; want token %d", stop.name, i, h.Token, h.Repeated, err, places[i].Token)
			}
		}
		next, err := client.Acquire(ctx, "restart/next", clustertest.Acquire{TTL: ttl})
		if err != nil || next.Token <= places[waiters-1].Token || next.Token <= alone.Token {
			t.Fatalf("%s: a new lock has token %d, %v; want more than %d", stop.name, next.Token, err, alone.Token)
		}
		if _, err := client.Release(ctx, "restart/next", next.Session, next.Token); err != nil {
			t.Fatal(err)
		}
		if _, err := client.CheckFence(ctx, "restart/fence", seen-1); clustertest.ErrorCode(err) != "stale_token" {
			t.Errorf("%s: check of an old token: %v; want stale_token", stop.name, err)
		}
		if _, err := client.CheckFence(ctx, "restart/fence", next.Token); err != nil {
			t.Errorf("%s: check of a new token: %v", stop.name, err)
		}
		seen = next.Token
	}

	// The lock passes on in the order of the queue.
	for i, id := range sessions {
		q, err := client.Queue(ctx, name)
		if err != nil || q.Holder == nil || q.Holder.Session != id || q.Contenders != waiters-i {
			t.Fatalf("after %d releases: %+v, %v; want session %s as the holder and %d in the queue", i, q, err, id, waiters-i)
		}
		if _, err := client.Release(ctx, name, id, places[i].Token); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRestartedMemberAnswersFromItsWholeLog kills the only member right after an answered write and restarts
// it. As soon as its ports are open, requests over REST and the ZooKeeper API must see that write.
func TestRestartedMemberAnswersFromItsWholeLog(t *testing.T) {
	runParallel(t, lightLoad)
	const ttl = 30 * time.Second
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()

	for round := range 4 {
		name := fmt.Sprint("early/", round)
		zk := jute.ConnectRequest{Timeout: int32(ttl.Milliseconds())}
		opened := connectZooKeeper(ctx, t, c, m, &zk)
		zk.SessionID, zk.Password = opened.SessionID, opened.Password[:]
		idle, err := client.OpenSession(ctx, ttl)
		if err != nil {
			t.Fatal(err)
		}
		held, err := client.Acquire(ctx, name, clustertest.Acquire{TTL: ttl})
		if err != nil {
			t.Fatal(err)
		}
		m.Kill(t)
		m.Restart(t)
		waitPort(ctx, t, c, m.HTTP)

		var requests sync.WaitGroup
		isHeld := func(kind, query string) {
			var q clustertest.Queue
			err := client.Do(ctx, http.MethodGet, "/v1/locks/"+name+query, nil, 0, &q)
			if err != nil || q.Holder == nil || q.Holder.Token != held.Token {
				t.Errorf("round %d: a %s read returned %+v, %v; want a holder with token %d", round, kind, q, err, held.Token)
			}
		}
		requests.Go(func() { isHeld("local", "?consistency=local") })
		requests.Go(func() { isHeld("linearizable", "?consistency=linearizable") })
		requests.Go(func() {
			if _, err := client.KeepSessionAlive(ctx, idle.Session); err != nil {
				t.Errorf("round %d: a keepalive of a live session: %v", round, err)
			}
		})
		requests.Go(func() {
			if again := connectZooKeeper(ctx, t, c, m, &zk); again.SessionID != zk.SessionID {
				t.Errorf("round %d: a reconnect to a live ZooKeeper session returned %#x; want %#x", round, again.SessionID, zk.SessionID)
			}
		})
		requests.Wait()
		if _, err := client.Release(ctx, name, held.Session, held.Token); err != nil {
			t.Errorf("round %d: a release of a held lock: %v", round, err)
		}
	}
}

func waitPort(ctx context.Context, t *testing.T, c *clustertest.Cluster, address string) {
	t.Helper()
	for {
		nc, err := c.Dial(ctx, "tcp", address)
		if err == nil {
			_ = nc.Close()
			return
		}
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("no member listens at %s: %v", address, err)
		}
	}
}

// connectZooKeeper opens a ZooKeeper session or reconnects to one. It retries while the connection breaks,
// because a restarted member closes connections until it can open and renew sessions. The session stays open.
func connectZooKeeper(ctx context.Context, t *testing.T, c *clustertest.Cluster, m *clustertest.Member, q *jute.ConnectRequest) (answer jute.ConnectResponse) {
	t.Helper()
	for {
		err := func() error {
			nc, err := c.Dial(ctx, "tcp", m.ZooKeeper)
			if err != nil {
				return err
			}
			defer nc.Close()
			if _, err := nc.Write(q.Append(nil)); err != nil {
				return err
			}
			frame, err := readZooKeeperFrame(nc)
			if err != nil {
				return err
			}
			return answer.Decode(frame)
		}()
		if err == nil {
			return answer
		}
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			t.Error(errors.Join(ctx.Err(), err))
			return answer
		}
	}
}
