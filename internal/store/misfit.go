package store

import (
	"context"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/store/replication"
)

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
		s.requestLeadership(ctx)
	}
	return nil
}
