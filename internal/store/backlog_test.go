package store_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// startWithBacklog returns an isolated follower with a window of two requests, and two sessions.
func startWithBacklog(t *testing.T, limit int) (m *membertest.Member, flood, other lease.ID) {
	t.Helper()
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Store.Window, c.Store.MaxInFlight = 2, limit })
	m = membertest.WaitFollower(t, members...)
	open := func() lease.ID {
		opened, err := m.Sessions.Open(t.Context(), lease.Options{TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		return opened.Session.ID
	}
	flood, other = open(), open()
	membertest.Isolate(m)
	return m, flood, other
}

func createIn(session lease.ID, path string) *znode.Request {
	r := create(path)
	r.Session = session
	return r
}

func TestSessionsTakeTurnsInTheBacklog(t *testing.T) {
	t.Parallel()
	const limit = 8
	m, flood, other := startWithBacklog(t, limit)
	var order []string // the store's mutex guards it
	var wg sync.WaitGroup
	fill := func(session lease.ID, prefix string, n int) {
		for i := range n {
			wg.Add(1)
			path := fmt.Sprint(prefix, i)
			err := m.Store.Start(createIn(session, "/"+path), func(o znode.Outcome, err error) {
				if order = append(order, path); err != nil || o.Code != znode.OK {
					t.Errorf("%s: %v, %v", path, o.Code, err)
				}
				wg.Done()
			})
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
		}
		if _, err := m.Store.Do(t.Context(), createIn(session, "/one-more")); !errors.Is(err, store.ErrBusy) {
			t.Errorf("after %d requests: %v; want ErrBusy", n, err)
		}
	}
	fill(flood, "f", limit)
	fill(other, "o", 4) // a full member still takes a few of each session
	membertest.Heal(m)
	wg.Wait()
	if want := strings.Fields("f0 f1 f2 o0 f3 o1 f4 o2 f5 o3 f6 f7"); !slices.Equal(order, want) {
		t.Errorf("answered in the order %v; want %v", order, want)
	}
}

func TestRequestsInTheBacklogFailWithAKnownOutcome(t *testing.T) {
	t.Parallel()
	m, flood, other := startWithBacklog(t, 100)
	errs := make([]error, 5)
	for i := range errs {
		if err := m.Store.Start(createIn(flood, fmt.Sprint("/f", i)), func(_ znode.Outcome, err error) { errs[i] = err }); err != nil {
			t.Fatal(err)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := m.Store.Do(ended, createIn(other, "/withdrawn")); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("a request whose context has ended: %v; want ErrUnavailable", err)
	}
	m.Store.Close()
	for i, err := range errs {
		if i >= 2 && !errors.Is(err, store.ErrClosed) || err == nil {
			t.Errorf("request %d after Close: %v; want an error, and ErrClosed beyond the window", i, err)
		}
	}
}
