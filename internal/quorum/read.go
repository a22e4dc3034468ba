package quorum

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// ReadIndex returns once this member has applied everything that any member had committed when
// ReadIndex was called. It asks the leader, so it works at followers, too: a nil error does not mean that
// this member leads. Concurrent calls share one request. Without a quorum ReadIndex returns an error when
// ctx ends, or after some seconds.
func (m *Member) ReadIndex(ctx context.Context) error {
	if err := m.waitForLeader(ctx); err != nil {
		return fmt.Errorf("read index: %w", err)
	}
	for { // again if the leader or its term changes meanwhile
		err := m.commitInTerm(ctx)
		if err == nil {
			err = m.server.LinearizableReadNotify(ctx)
		}
		switch {
		case err == nil && m.committedInTerm():
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("read index: %w", context.Cause(ctx))
		case err != nil && !errors.Is(err, etcderrors.ErrLeaderChanged):
			return fmt.Errorf("read index: %w", err)
		}
	}
}

// waitForLeader waits until a leader is known. Without a leader, raft drops a read index request,
// and etcd repeats it only after half a second.
func (m *Member) waitForLeader(ctx context.Context) error {
	if m.Leader() != 0 {
		return nil
	}
	timeout := time.After(m.server.RequestTimeout())
	for {
		changed := m.LeaderChanged()
		if m.Leader() != 0 {
			return nil
		}
		select {
		case <-changed:
		case <-timeout:
			return errNoLeader
		case <-m.server.StopNotify():
			return ErrStopped
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// errNoLeader is returned if there is no leader for as long as a request may take.
var errNoLeader = errors.New("the quorum has no leader")

// commitInTerm makes the read index correct if this member is the only voter. After a restart, such a
// member leads before it knows which of its last log entries were committed, and raft answers a read
// index with the older state. With several voters, raft waits for the leader's first commit in its
// term. So in each term, a member that is the only voter commits one entry that changes nothing.
func (m *Member) commitInTerm(ctx context.Context) error {
	never := Txn{Guards: []Guard{VersionIs("never", -1)}, Ops: []Op{{Key: "never"}}}
	for !m.committedInTerm() {
		_, err := m.Txn(ctx, never)
		if err == nil {
			m.committedTerm.Store(m.Term())
			return nil
		}
		if !errors.Is(err, ErrDropped) || !clock.Sleep(ctx, commitRetryInterval) {
			return err
		}
	}
	return nil
}

// committedInTerm reports whether this member's read index is correct: it is not the only voter, or
// it has committed an entry in its term.
func (m *Member) committedInTerm() bool {
	if !m.onlyVoter() {
		m.committedTerm.Store(0) // commit again once this member is the only voter
		return true
	}
	term := m.committedTerm.Load()
	return term != 0 && term == m.Term()
}

// commitRetryInterval is the pause of commitInTerm after raft has dropped its entry.
const commitRetryInterval = 10 * time.Millisecond

func (m *Member) onlyVoter() bool {
	c, ok := m.server.Cluster().(interface{ VotingMemberIDs() []types.ID })
	if !ok {
		return false
	}
	voters := c.VotingMemberIDs()
	return len(voters) == 1 && voters[0] == m.server.MemberID()
}

// WaitProgress returns when the database can be read, and this member has applied an entry of the log or has none to
// apply. The end of ctx does not end the wait for the database.
func (m *Member) WaitProgress(ctx context.Context) {
	committed, applied := m.server.CommittedIndex(), m.server.AppliedIndex()
	if m.Revision() == 0 {
		return // the member has stopped
	}
	for applied < committed && m.server.AppliedIndex() == applied && clock.Sleep(ctx, retryInterval) {
	}
}

// Revision returns the revision of the newest transaction that this member has applied: 1 in an
// empty cluster, 0 after Close.
func (m *Member) Revision() int64 {
	rev, _ := m.revisions()
	return rev
}

// CompactedRevision returns the oldest revision that can still be read; 0 before the first
// compaction and after Close.
func (m *Member) CompactedRevision() int64 {
	_, compacted := m.revisions()
	return compacted
}

func (m *Member) revisions() (current, compacted int64) {
	if m.beginCall() != nil {
		return 0, 0
	}
	defer m.endCall()
	// Use a read transaction on the shared buffer, because KV().Rev() copies the buffer on each call.
	tx := m.server.KV().Read(mvcc.SharedBufReadTxMode, traceutil.TODO())
	defer tx.End()
	return tx.Rev(), max(tx.FirstRev(), 0)
}

// get returns the value that this member has for a key, or nil if there is none.
func (m *Member) get(ctx context.Context, key string) ([]byte, error) {
	if err := m.beginCall(); err != nil {
		return nil, err
	}
	defer m.endCall()
	found, err := m.server.KV().Range(ctx, []byte(key), nil, mvcc.RangeOptions{})
	if err != nil || len(found.KVs) == 0 {
		return nil, err
	}
	return found.KVs[0].Value, nil
}
