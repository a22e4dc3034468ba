package store_test

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestARequestInTheInboxJoinsTheNextBatch(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	mustDo(t, m, create("/a"))
	for range 20 { // a tick can empty the inbox by chance
		revisions := make(chan int64, 3)
		requests := [3]*znode.Request{set("/a", "1"), set("/a", "2"), set("/a", "3")}
		err := m.Store.StartDuringCommit(requests, func(out znode.Outcome, err error) {
			if err != nil || out.Code != znode.OK {
				t.Errorf("set = %v, %v", out.Code, err)
			}
			revisions <- out.Revision
		})
		if err != nil {
			t.Fatal(err)
		}
		if first, queued, inInbox := <-revisions, <-revisions, <-revisions; queued != inInbox {
			t.Fatalf("the requests have the revisions %d, %d and %d; want the last two in one batch", first, queued, inInbox)
		}
	}
}

func TestAnEndlessInboxDoesNotStarveBatches(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	mustDo(t, m, create("/a"))
	var stop atomic.Bool
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop.Store(true)
	for range 2 {
		callers.Go(func() {
			for !stop.Load() {
				if err := m.Store.Start(set("/a", "1"), func(znode.Outcome, error) {}); err != nil && !errors.Is(err, store.ErrBusy) {
					t.Error(err)
					return
				}
				runtime.Gosched()
			}
		})
	}
	before := m.Store.Revision()
	quorumtest.Eventually(t, "the leader commits ten batches", func() bool { return m.Store.Revision() >= before+10 })
}
