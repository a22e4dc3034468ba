//go:build linux

package compat

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clienttest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/store/record"
)

// TestLeaderDiesAtTheChangeOfFormat upgrades the members of the second release one by one while clients work, and
// kills the leader as soon as it has changed the storage format. No lock may have two holders, tokens must grow, and
// all holds and waiters from before the upgrade must stay.
func TestLeaderDiesAtTheChangeOfFormat(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Binary: buildtest.ReleaseAt(t, buildtest.Second).Binary, Flags: longSessions})
	zookeeper := dialZooKeeper(t, c)
	stored := storeData(t, c, zookeeper)
	repeatable := holdForRepetition(t, c)
	counting := startCounting(t, c)
	for _, m := range c.Members {
		c.WaitReady(t, c.Members...)
		counting.waitProgress(t)
		m.Stop(t)
		counting.waitProgress(t)
		if changedFormat(t, c) != nil {
			t.Fatalf("the format has changed before %s is upgraded", m.Name)
		}
		m.SetBinary(clustertest.Binary(t))
		m.Restart(t)
	}
	var leader *clustertest.Member
	clustertest.EventuallyEvery(t, time.Millisecond, clustertest.WaitTimeout, "the format changes", func() bool {
		leader = changedFormat(t, c)
		return leader != nil
	})
	leader.Kill(t)
	counting.waitProgress(t)
	leader.Restart(t)
	c.WaitReady(t, c.Members...)
	counting.waitProgress(t)

	counting.finish(t)
	for _, m := range c.Members {
		if !usesFormat(t, m, record.NewestFormat) {
			t.Errorf("%s does not use the newest storage format", m.Name)
		}
	}
	stored.checkUnchanged(t, c, zookeeper)
	repeatable.check(t, c)
	stored.checkUsable(t, c)
}

// changedFormat returns a member that has logged a takeover with the newest storage format, or nil.
func changedFormat(t *testing.T, c *clustertest.Cluster) *clustertest.Member {
	t.Helper()
	for _, m := range c.Members {
		if strings.Contains(m.Log(t), fmt.Sprint(" format=", record.NewestFormat)) {
			return m
		}
	}
	return nil
}

// A counting is a set of clients that compete for a lock, for a reentrant lock, and for the only permit of a
// semaphore. Each holder increments a counter, which shows a second holder and a token that has not grown. Unlike
// those of [clienttest.Start], these clients tolerate an election.
type counting struct {
	counters []*clienttest.Counter
	stop     context.CancelFunc
	wg       sync.WaitGroup
}

func startCounting(t *testing.T, c *clustertest.Cluster) *counting {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	k := &counting{stop: stop}
	for range 3 {
		k.counters = append(k.counters, clienttest.OpenCounter(t, filepath.Join(t.TempDir(), "counter")))
	}
	repeat := func(count func() error) {
		k.wg.Go(func() {
			for ctx.Err() == nil {
				if err := count(); err != nil && ctx.Err() == nil {
					t.Errorf("count: %v", err)
					return
				}
			}
		})
	}
	for range 2 {
		client, err := sdk.Dial(ctx, c.Endpoints(), sdk.WithTTL(time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close(context.Background()) })
		for i, acquire := range []func() (*sdk.Hold, error){
			func() (*sdk.Hold, error) { return client.Mutex("counted/lock").Lock(ctx) },
			func() (*sdk.Hold, error) { return client.Semaphore("counted/permit", sdk.WithLimit(1)).Acquire(ctx, 1) },
			func() (*sdk.Hold, error) {
				return lockTwice(ctx, client.Mutex("counted/reentrant", sdk.WithReentrant()))
			},
		} {
			repeat(func() error {
				hold, err := acquire()
				if err != nil {
					return err
				}
				return errors.Join(k.counters[i].Increment("stream", int64(hold.Token()), hold.Err), hold.Unlock(ctx))
			})
		}
	}
	rest := c.Client(clustertest.ClientOptions{})
	t.Cleanup(rest.Close)
	repeat(func() error {
		hold, err := rest.Acquire(ctx, "counted/lock", clustertest.Acquire{TTL: time.Minute, Wait: time.Minute})
		if err != nil {
			return err
		}
		counted := k.counters[0].Increment("rest", hold.Token, func() error { return nil })
		_, err = rest.Release(ctx, hold.Name, hold.Session, hold.Token)
		return errors.Join(counted, err)
	})
	t.Cleanup(k.halt) // before the clients are closed
	return k
}

// lockTwice locks a reentrant mutex twice and unlocks it once.
func lockTwice(ctx context.Context, mutex *sdk.Mutex) (*sdk.Hold, error) {
	hold, err := mutex.Lock(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := mutex.Lock(ctx); err != nil {
		return nil, err
	}
	return hold, hold.Unlock(ctx)
}

// halt stops the clients and waits for them.
func (k *counting) halt() {
	k.stop()
	k.wg.Wait()
}

// waitProgress waits until each counter has grown.
func (k *counting) waitProgress(t *testing.T) {
	t.Helper()
	for _, counter := range k.counters {
		want := counter.Len(t) + 4
		clustertest.Eventually(t, clustertest.WaitTimeout, "the holders count", func() bool { return counter.Len(t) >= want })
	}
}

// finish stops the clients and checks the counters.
func (k *counting) finish(t *testing.T) {
	t.Helper()
	k.halt()
	for _, counter := range k.counters {
		counts, err := counter.Counts(t, 0)
		if err != nil {
			t.Error(err)
		}
		t.Logf("%d holds were counted", len(counts))
	}
}
