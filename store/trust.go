package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockkeeper/lockkeeper/quorum"
	"github.com/lockkeeper/lockkeeper/store/record"
	"github.com/lockkeeper/lockkeeper/store/replication"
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
// keys from which the tree was loaded. It omits compacted values that were overwritten since. In storage format 1
// every batch overwrites some, in later formats only a checkpoint. A restored member starts in format 1.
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
	return covered()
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

// A misfit is the last change that a loader has skipped because it does not fit the tree. The zero value means none.
type misfit struct {
	epoch uint64 // of its batch
	err   error
}

// skipMisfits makes loader skip the changes that do not fit, if other voters can confirm that they have the same log. All
// members then skip the same changes, and their trees stay equal. For the only voter, such a change is an error.
func (s *Store) skipMisfits(loader *replication.Loader) *misfit {
	last := &misfit{}
	for _, info := range s.q.Members() {
		if !info.Self && !info.Learner {
			loader.OnMisfit = func(epoch uint64, err error) { *last = misfit{epoch, err} }
		}
	}
	return last
}

// confirmMisfit returns nil if the other members have the same database, so that the fault lies with the leader that
// wrote the change. If that member still leads, this one takes leadership from it. at is the position of the loaded tree.
func (s *Store) confirmMisfit(ctx context.Context, m *misfit, at replication.Position) error {
	if !isClosed(s.q.Ready()) {
		return nil // the comparison follows; see awaitTrust
	}
	if err := s.q.CompareData(ctx); err != nil {
		return err
	}
	s.log.Error("skipped a change that does not fit the tree; restart the member that led in this epoch, and check the held locks",
		"epoch", m.epoch, "err", m.err)
	if at.Epoch.Number == m.epoch && at.Epoch.Member == s.q.Leader() && isClosed(s.trusted) {
		s.log.Error("taking leadership from a member whose tree differs", "leader", fmt.Sprintf("%016x", at.Epoch.Member))
		if err := s.q.TransferLeadershipTo(ctx, s.self); err != nil {
			s.log.Debug("leadership transfer failed", "err", err)
		}
	}
	return nil
}
