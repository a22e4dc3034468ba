//go:build linux

package zkclients

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A counter loses increments unless its clients exclude each other.
type counter struct {
	value atomic.Int64
	turns [4]atomic.Int64 // of each client
}

func (c *counter) increment(client int) {
	read := c.value.Load()
	time.Sleep(5 * time.Millisecond) // long enough for another client to get the lock wrongly
	c.value.Store(read + 1)
	c.turns[client].Add(1)
}

// A withLock calls work while one client holds the lock.
type withLock func(work func()) error

// takeTurn is the withLock of the recipe "turns".
func (c *zkClient) takeTurn(work func()) error {
	step := func(line, want string) error {
		if err := c.process.send("line", c.id, line); err != nil {
			return err
		}
		if got, err := c.receive(waitTimeout); err != nil || got != want {
			return fmt.Errorf("after %q, the client sends %q; want %q: %w", line, got, want, err)
		}
		return nil
	}
	if err := step("lock", "held"); err != nil {
		return err
	}
	work()
	return step("release", "released")
}

// TestFourClientsCountExactly lets kazoo's plain Lock, Curator's mutex, REST and the SDK increment one counter under one
// lock, while members are killed. No client uses compat=all or extra_lock_patterns.
func TestFourClientsCountExactly(t *testing.T) {
	t.Parallel()
	const name = "counter"
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
	defer cancel()
	rest, mutex := newRESTClient(t, cluster), dialSDK(ctx, t, cluster.Endpoints()...).Mutex(name)
	clients := []withLock{
		startClient(t, cluster, kazoo("turns"), "/"+name).takeTurn,
		startClient(t, cluster, curator("turns"), "/"+name).takeTurn,
		func(work func()) error {
			hold, err := rest.acquire(ctx, name, request{})
			if err != nil {
				return err
			}
			work()
			if err := hold.release(ctx); err != nil && !slices.Contains([]string{"not_held", "session_lost"}, clustertest.ErrorCode(err)) {
				return err // the two codes answer a release that was repeated at another member
			}
			return nil
		},
		func(work func()) error {
			hold, err := mutex.Lock(ctx)
			if err != nil {
				return err
			}
			work()
			return hold.Unlock(ctx)
		},
	}
	var c counter
	running, stop := context.WithCancel(ctx)
	group, running := errgroup.WithContext(running)
	for i, client := range clients {
		group.Go(func() (err error) {
			for err == nil && running.Err() == nil {
				err = client(func() { c.increment(i) })
			}
			return err
		})
	}
	finish := sync.OnceFunc(func() {
		stop()
		if err := group.Wait(); err != nil {
			t.Error(err)
		}
	})
	defer finish()
	waitProgress := func() {
		for i := range clients {
			want := c.turns[i].Load() + 5
			clustertest.Eventually(t, waitTimeout, fmt.Sprint("client ", i, " gets the lock"), func() bool {
				return c.turns[i].Load() >= want || running.Err() != nil
			})
		}
	}
	waitProgress()
	for round := range 3 {
		victim := cluster.WaitLeader(t)
		if round == 1 {
			victim = cluster.Others(victim)[0]
		}
		victim.Kill(t)
		waitProgress()
		victim.Restart(t)
		cluster.WaitReady(t, victim)
		waitProgress()
	}
	finish()
	var turns int64
	for i := range clients {
		turns += c.turns[i].Load()
	}
	t.Logf("%d increments", turns)
	if got := c.value.Load(); got != turns {
		t.Errorf("the counter is %d after %d increments", got, turns)
	}
}
