package store_test

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A resource that keeps its own fence rejects tokens that are not above those of the lost cluster.
func TestNewClusterIssuesTokensAboveAGivenOne(t *testing.T) {
	t.Parallel()
	const above = 1<<52 + 123 // ahead of the clock
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.TokensAbove = above })
	first := mustDo(t, m, create("/first"))
	if first.Zxid <= above {
		t.Errorf("the first token is %d; want one above %d", first.Zxid, int64(above))
	}
	m.Restart(func(c *membertest.Config) { c.Store.TokensAbove = 0 })
	if next := mustDo(t, m, create("/next")); next.Zxid <= first.Zxid {
		t.Errorf("after a restart the next token is %d; want one above %d", next.Zxid, first.Zxid)
	}
}

// The test starts near 2^31 sequence numbers and near the last zxid of an epoch. The leader raises the
// epoch when fewer than 2^20 zxids are left.
func TestSequenceNumbersAndZxidsPassTheirLimits(t *testing.T) {
	t.Parallel()
	const creates = 1<<31 - 2
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.BeforeStore = func(q *quorum.Member) {
			content := znode.Content{Data: []byte{}, ACL: znode.OpenACL}
			_, err := q.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{
				{Key: record.NodeKey("/big"), Value: record.AppendContent(nil, &content)},
				{Key: record.CountersKey("/big"), Value: record.AppendCounters(nil, znode.Counters{Creates: creates})},
			}})
			if err != nil {
				t.Error(err)
			}
		}
	})
	for i := range int64(5) {
		out := mustDo(t, m, createSequential("/big/x"))
		if want := fmt.Sprintf("/big/x%010d", creates+i); out.Results[0].Path != want {
			t.Errorf("created %s; want %s", out.Results[0].Path, want)
		}
	}
	epoch := m.Store.Epoch()
	quorumtest.Eventually(t, "the leader to have few zxids left", func() bool { return m.Store.LeaveZxids(1<<20 + 5) })
	last := int64(0)
	for range 40 {
		out := mustDo(t, m, createSequential("/big/x"))
		if out.Zxid <= last {
			t.Fatalf("zxid %x after %x", out.Zxid, last)
		}
		last = out.Zxid
	}
	if now := m.Store.Epoch(); now != epoch+1 {
		t.Errorf("epoch %d; want %d, raised by the leader", now, epoch+1)
	}
	// The same when a batch starts with almost none left.
	quorumtest.Eventually(t, "the leader to have almost no zxids left", func() bool { return m.Store.LeaveZxids(3) })
	for range 10 {
		out := mustDo(t, m, createSequential("/big/x"))
		if out.Zxid <= last {
			t.Fatalf("zxid %x after %x", out.Zxid, last)
		}
		last = out.Zxid
	}
}
