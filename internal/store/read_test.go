package store_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// An eventCounter is a watcher that counts its events.
type eventCounter struct {
	mu     sync.Mutex
	events []watch.Event
}

func (c *eventCounter) Notify(e watch.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events = append(c.events, e)
}

func (b *eventCounter) MayRead([]znode.ACL) bool { return true }

func (c *eventCounter) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.events)
}

func TestReadsAndWatchesAreConsistent(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader := membertest.WaitLeader(t, members...)
	follower := membertest.WaitFollower(t, members...)

	t.Run("a client reads its own writes", func(t *testing.T) {
		mustDo(t, follower, create("/own"))
		for i := range 300 {
			want := fmt.Sprint(i)
			out := mustDo(t, follower, set("/own", want))
			if got, _ := dataAt(follower, "/own"); got != want {
				t.Fatalf("read %q after writing %q", got, want)
			}
			if follower.Store.Revision() < out.Revision {
				t.Fatalf("the tree is at revision %d; the answer is from %d", follower.Store.Revision(), out.Revision)
			}
		}
	})
	t.Run("a read after sync shows the writes of other members", func(t *testing.T) {
		ctx := membertest.Context(t, quorumtest.WaitTimeout)
		mustDo(t, leader, create("/sync"))
		for i := range 100 {
			want := fmt.Sprint(i)
			out := mustDo(t, members[i%3], set("/sync", want))
			reader := members[(i+1)%3]
			fresh := store.Read{Linearizable: true}
			if i%2 == 1 {
				fresh = store.Read{MinRevision: out.Revision}
			}
			if err := reader.Store.WaitFresh(ctx, fresh); err != nil {
				t.Fatal(err)
			}
			if got, _ := dataAt(reader, "/sync"); got != want {
				t.Fatalf("%s read %q after %q was written at %s", reader.Name(), got, want, members[i%3].Name())
			}
		}
	})
	t.Run("waiting for a later revision times out", func(t *testing.T) {
		err := follower.Store.WaitRevision(contextFor(t, 20*time.Millisecond), follower.Store.Revision()+1_000_000)
		if !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("WaitRevision = %v; want ErrUnavailable", err)
		}
	})
	t.Run("a watch fires before the request is answered", func(t *testing.T) {
		mustDo(t, follower, create("/w"))
		counter := &eventCounter{}
		for i := range 200 {
			follower.Store.Watches(func(_ *znode.Tree, w *watch.Table, _ int64) { w.Add("/w", counter, watch.Data) })
			mustDo(t, follower, set("/w", fmt.Sprint(i)))
			if counter.count() != i+1 {
				t.Fatalf("%d events after answer %d", counter.count(), i+1)
			}
		}
	})
	t.Run("a watch fires before the new value can be read", func(t *testing.T) {
		out := mustDo(t, leader, create("/before"))
		if err := follower.Store.WaitRevision(t.Context(), out.Revision); err != nil {
			t.Fatal(err)
		}
		counter := &eventCounter{}
		follower.Store.Watches(func(_ *znode.Tree, w *watch.Table, _ int64) {
			w.Add("/before", counter, watch.Persistent)
		})
		mustDo(t, leader, set("/before", "new"))
		quorumtest.Eventually(t, "the new value", func() bool {
			text, _ := dataAt(follower, "/before")
			return text == "new" // the event must have arrived before
		})
		if counter.count() == 0 {
			t.Error("the new value could be read before the watch fired")
		}
	})
}
