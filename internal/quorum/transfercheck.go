package quorum

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
)

// storedHashTimeout limits the request for a hash that members have stored, so that a silent one delays no transfer for long.
const storedHashTimeout = 3 * time.Second

// mayShareData returns nil if this member may send its database to a member that is far behind. A copy of damaged data
// would confirm the original, so the member must be ready, and no member may dispute its hash of a recent compaction. To
// hash the whole database again would delay each transfer.
//
// But the member cannot become ready if the cluster has no quorum without the receiver. If that is so after
// unconfirmedAfter, it is enough that no member disputes its current hash.
func (m *Member) mayShareData() error {
	ready := false
	select {
	case <-m.ready:
		ready = true
	case <-m.ctx.Done():
	case <-time.After(unconfirmedAfter):
	}
	if err := m.beginCall(); err != nil {
		return err
	}
	defer m.endCall()
	if ready {
		if own, ok := m.hashToCompare(); ok {
			return m.checkUndisputed(own, storedHashTimeout)
		}
		return m.Err()
	}
	if !m.IsLeader() || m.hasQuorum() {
		return errUnconfirmed
	}
	if _, err := os.Stat(filepath.Join(m.cfg.DataDir, trustFile)); err == nil {
		return nil
	}
	own, _, err := m.server.KV().HashStorage().HashByRev(m.Revision())
	if err != nil {
		return err
	}
	return m.checkUndisputed(own, compareTimeout+damage.HashTime(m.SizeInUse()))
}

// checkUndisputed returns nil unless another hash is at least as frequent as own among the members that answer.
// It uses etcd's request, because a member that waits for the database or for a quorum answers no other.
func (m *Member) checkUndisputed(own mvcc.KeyValueHash, timeout time.Duration) error {
	others, err := m.fetchHashes(peerLink.etcdHash, own, timeout)
	if err != nil {
		return err
	}
	if m.evaluateHashes(own, others) || !verdictOf(own.Hash, others, len(m.Members())).undisputed() {
		return errUnconfirmed
	}
	return cmp.Or(m.Err(), context.Cause(m.ctx)) // Close makes fetchHashes omit members
}

// hasQuorum reports whether a read index succeeds within an election timeout. It needs a commit in the leader's term.
func (m *Member) hasQuorum() bool {
	ctx, cancel := context.WithTimeout(m.ctx, m.cfg.Election)
	defer cancel()
	return m.ReadIndex(ctx) == nil
}
