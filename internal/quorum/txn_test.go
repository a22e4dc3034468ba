package quorum_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestTxnGuards(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	first := put(t, m, "a", "1")
	second := put(t, m, "a", "2")
	for _, tt := range []struct {
		name   string
		guards []quorum.Guard
		want   bool
	}{
		{"none", nil, true},
		{"missing key", []quorum.Guard{quorum.ModRevisionIs("no", 0)}, true},
		{"missing key by version", []quorum.Guard{quorum.VersionIs("no", 0)}, true},
		{"missing key, guard wants it to exist", []quorum.Guard{quorum.ModRevisionIs("no", 1)}, false},
		{"existing key, guard wants it missing", []quorum.Guard{quorum.ModRevisionIs("a", 0)}, false},
		{"existing key by version, guard wants it missing", []quorum.Guard{quorum.VersionIs("a", 0)}, false},
		{"current revision", []quorum.Guard{quorum.ModRevisionIs("a", second)}, true},
		{"former revision", []quorum.Guard{quorum.ModRevisionIs("a", first)}, false},
		{"current version", []quorum.Guard{quorum.VersionIs("a", 2)}, true},
		{"former version", []quorum.Guard{quorum.VersionIs("a", 1)}, false},
		{"one of two fails", []quorum.Guard{quorum.VersionIs("a", 2), quorum.ModRevisionIs("a", first)}, false},
		{"both hold", []quorum.Guard{quorum.VersionIs("a", 2), quorum.ModRevisionIs("a", second)}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := m.Revision()
			res, err := m.Txn(t.Context(), quorum.Txn{Guards: tt.guards, Ops: []quorum.Op{{Key: "b", Value: []byte(tt.name)}}})
			want := quorum.TxnResult{Committed: tt.want, Revision: before}
			if tt.want {
				want.Revision++
			}
			if err != nil || res != want || m.Revision() != want.Revision {
				t.Errorf("Txn = %+v, %v, revision %d; want %+v", res, err, m.Revision(), want)
			}
		})
	}
}

func TestTxnAppliesAllOpsInOneRevision(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	put(t, m, "gone", "x")
	res, err := m.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{
		{Key: "b", Value: []byte("2")}, {Key: "gone", Delete: true}, {Key: "a", Value: []byte("1")}, {Key: "never", Delete: true},
	}})
	if err != nil || res != (quorum.TxnResult{Committed: true, Revision: 3}) {
		t.Fatalf("Txn = %+v, %v", res, err)
	}
	got, _, err := contents(t.Context(), m, "", 0)
	if want := []string{"a=1@3", "b=2@3"}; err != nil || !cmp.Equal(got, want) {
		t.Errorf("contents = %q, %v; want %q", got, err, want)
	}
}

func TestTxnRejectsTooLargeAndEmpty(t *testing.T) { // not parallel: it keeps the processors busy
	m := quorumtest.StartOne(t)
	before := m.Revision()
	large := quorum.Txn{Ops: []quorum.Op{{Key: "a", Value: make([]byte, quorum.MaxTxnBytes)}}}
	if _, err := m.Txn(t.Context(), large); !errors.Is(err, quorum.ErrTooLarge) {
		t.Errorf("Txn of more than MaxTxnBytes = %v; want ErrTooLarge", err)
	}
	if _, err := m.Txn(t.Context(), quorum.Txn{}); !errors.Is(err, quorum.ErrDropped) {
		t.Errorf("Txn without operations = %v; want ErrDropped", err)
	}
	if got := m.Revision(); got != before {
		t.Errorf("revision = %d after rejected transactions; want %d", got, before)
	}
	almost := quorum.Txn{Ops: []quorum.Op{{Key: "a", Value: make([]byte, quorum.MaxTxnBytes-1024)}}}
	res, err := m.Txn(t.Context(), almost)
	if errors.Is(err, quorum.ErrUnknown) { // a busy machine can be too slow for etcd's own timeout, and a repetition would slow it further
		quorumtest.Eventually(t, "the transaction is applied", func() bool { return m.Revision() > before })
	} else if err != nil || !res.Committed {
		t.Errorf("Txn just below MaxTxnBytes = %+v, %v", res, err)
	}
}

func TestTxnWithoutQuorumHasUnknownOutcome(t *testing.T) {
	t.Parallel()
	members := quorumtest.StartThree(t)
	leader := quorumtest.WaitLeader(t, members[:]...)
	op := quorum.Txn{Ops: []quorum.Op{{Key: "a", Value: []byte("1")}}}

	partition(leader, members[:])
	ctx, cancel := context.WithCancelCause(t.Context())
	stop := errors.New("enough")
	time.AfterFunc(50*time.Millisecond, func() { cancel(stop) })
	_, err := leader.Txn(ctx, op)
	canceled := errors.Is(err, etcderrors.ErrCanceled) || errors.Is(err, context.Canceled) // and not ended by etcd's own timeout
	if !errors.Is(err, quorum.ErrUnknown) || !errors.Is(err, stop) || !canceled {
		t.Errorf("Txn without quorum = %v; want ErrUnknown, the context's cause and a canceled request", err)
	}
	if err := leader.ReadIndex(ctx); !errors.Is(err, stop) {
		t.Errorf("ReadIndex without quorum = %v; want the context's cause", err)
	}

	// The other members continue; the isolated one catches up later.
	var others []*quorum.Member
	for _, m := range members {
		if m != leader {
			others = append(others, m)
		}
	}
	next := quorumtest.WaitLeader(t, others...)
	rev := put(t, next, "b", "2")
	heal(leader, members[:])
	quorumtest.Eventually(t, "the old leader catches up", func() bool { return leader.Revision() >= rev })
	quorumtest.WaitLeader(t, members[:]...)

	quorumtest.Close(t, leader)
	if _, err := leader.Txn(t.Context(), op); !errors.Is(err, quorum.ErrUnknown) {
		t.Errorf("Txn after Close = %v; want ErrUnknown", err)
	}
	if err := leader.ReadIndex(t.Context()); err == nil {
		t.Error("ReadIndex after Close = nil; want an error")
	}
}

// partition drops all traffic between m and the others.
func partition(m *quorum.Member, all []*quorum.Member) {
	for _, other := range all {
		if other != m {
			m.PausePeer(other.ID())
			other.PausePeer(m.ID())
		}
	}
}

// heal reverts partition.
func heal(m *quorum.Member, all []*quorum.Member) {
	for _, other := range all {
		if other != m {
			m.ResumePeer(other.ID())
			other.ResumePeer(m.ID())
		}
	}
}
