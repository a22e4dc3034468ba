package store_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The close of a session with 5,000 ephemerals takes several batches. The member answers a later
// request before the last of them, and the close only after it.
func TestOtherRequestsAreAnsweredWhileALargeSessionCloses(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	const many, each = 5_000, 50 // each: ephemerals created by one request
	mustDo(t, m, open(7, time.Minute))
	var wg sync.WaitGroup
	for w := range 20 {
		wg.Go(func() {
			for i := range many / 20 / each {
				r := &znode.Request{Session: 7}
				for j := range each {
					r.Ops = append(r.Ops, znode.Op{
						Kind: znode.OpCreate, Path: fmt.Sprintf("/%02d/e%02d%02d", w, i, j), ACL: znode.OpenACL,
						Node: znode.Ephemeral, Parents: true,
					})
				}
				mustDo(t, m, r)
			}
		})
	}
	wg.Wait()
	outcomes := make(chan znode.Outcome, 2)
	if err := m.Store.StartTogether([]*znode.Request{closeSession(7), create("/other")}, func(o znode.Outcome, err error) {
		if err != nil || o.Code != znode.OK {
			t.Errorf("a request has the outcome %v, %v", o.Code, err)
		}
		outcomes <- o
	}); err != nil {
		t.Fatal(err)
	}
	other, closed := <-outcomes, <-outcomes
	if batches := closed.Revision - other.Revision; batches < many/1000 {
		t.Errorf("the other request was answered only %d batches before the close of a session with %d ephemerals", batches, many)
	}
	m.Store.View(func(tree *znode.Tree, revision int64) {
		if tree.NumEphemerals(7) != 0 || tree.EphemeralCount() != 0 || tree.NumSessions() != 0 {
			t.Errorf("%d ephemerals are left", tree.EphemeralCount())
		}
	})
}

// The test changes the leader while the session closes.
func TestLargeSessionClosesAcrossLeaderChanges(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	const many, each = 5_000, 50
	mustDo(t, members[0], open(7, time.Minute))
	for i := range many / each {
		r := &znode.Request{Session: 7}
		for j := range each {
			r.Ops = append(r.Ops, znode.Op{Kind: znode.OpCreate, Path: fmt.Sprintf("/e%03d%02d", i, j), ACL: znode.OpenACL, Node: znode.Ephemeral})
		}
		mustDo(t, members[0], r)
	}
	left := func(m *membertest.Member) (n int) {
		m.Store.View(func(tree *znode.Tree, _ int64) { n = tree.EphemeralCount() })
		return n
	}
	done := make(chan struct{})
	if err := members[0].Store.Start(closeSession(7), func(znode.Outcome, error) { close(done) }); err != nil {
		t.Fatal(err)
	}
	for before := many; before > 0; before = left(members[0]) {
		quorumtest.Eventually(t, "more ephemerals to be deleted", func() bool { return left(members[0]) < before })
		membertest.MoveLeader(t.Context(), members)
	}
	<-done
	for _, m := range members {
		quorumtest.Eventually(t, "the close at "+m.Name(), func() (gone bool) {
			m.Store.View(func(tree *znode.Tree, _ int64) { gone = tree.NumSessions() == 0 && tree.EphemeralCount() == 0 })
			return gone
		})
	}
	membertest.CheckSameTrees(t, members...)
}
