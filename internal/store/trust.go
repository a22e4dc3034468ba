package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// Open loads the tree before other members have confirmed the database, so that a member without a quorum can show its
// state. Until the store trusts the tree, it does not lead, forwards no request, and lets no Sync succeed.

// awaitTrust waits until the quorum is ready, and so has compared the database, and then makes the store trust the tree.
// It returns the watch with which the apply loop continues. unconfirmed says whether the tree was loaded before that.
func (s *Store) awaitTrust(watch *quorum.Watch, unconfirmed bool) (*quorum.Watch, error) {
	select {
	case <-s.q.Ready():
	case <-s.ctx.Done():
		watch.Close()
		return nil, ErrClosed
	}
	if unconfirmed && !s.comparisonCoversTree(watch) {
		watch.Close()
		var err error
		if watch, err = s.retryLoadTree(); err != nil {
			return nil, err
		}
	}
	close(s.trusted)
	s.tick()
	return watch, nil
}

// comparisonCoversTree applies the log up to the current revision, and reports whether the comparison has included all
// keys from which the tree was loaded. It omits compacted values that were overwritten since. A checkpoint
// overwrites some, and so does each batch of storage format 1, which a member that was behind may still apply.
func (s *Store) comparisonCoversTree(watch *quorum.Watch) bool {
	if watch.DatabaseReplaced() {
		return false // the member has compared the leader's copy, not the database from which it loaded the tree
	}
	table, current := s.replica.Position().TableRev, s.q.Revision()
	overwritten := false
	covered := func() bool { return !overwritten || s.q.CompactedRevision() == 0 }
	for s.Revision() < current && covered() {
		list, err := watch.NextBatch(s.ctx, nil)
		if err != nil || s.applyRevisions(list) != nil {
			return false
		}
		checkpointed := table != 0 && s.replica.Position().TableRev != table
		overwritten = overwritten || checkpointed || slices.ContainsFunc(list, writesTable)
	}
	return covered() && !s.treeIsAheadOfGuard()
}

// treeIsAheadOfGuard reports whether the tree has a higher zxid than the log. The tree takes its first zxid from the guard
// and never lowers it. Each batch and takeover overwrites the guard, so the comparison may have omitted the loaded one.
func (s *Store) treeIsAheadOfGuard() (ahead bool) {
	last := s.LastZxid()
	s.View(func(t *znode.Tree, _ int64) { ahead = t.Zxid() > last })
	return ahead
}

// writesTable reports whether a revision writes the key of a znode, of its counters, of a session or of a fence.
func writesTable(r quorum.Revision) bool {
	return slices.ContainsFunc(r.Events, func(e quorum.Event) bool {
		kind, _, _ := record.ParseKey(e.Key)
		return kind == record.NodeKind || kind == record.CountersKind || kind == record.SessionKind || kind == record.FenceKind
	})
}

// waitTrusted waits until the store trusts the tree, for at most [quorum.SilentAfter].
func (s *Store) waitTrusted(ctx context.Context) error {
	if isClosed(s.trusted) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, quorum.SilentAfter)
	defer cancel()
	select {
	case <-s.trusted:
		return nil
	case <-s.ctx.Done():
		return ErrClosed
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", errBehind, context.Cause(ctx))
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
