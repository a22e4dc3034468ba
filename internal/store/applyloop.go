package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// applyLoop applies the log to this member's tree until the store closes. The log is the sequence of
// etcd's revisions. For unconfirmed, see awaitTrust.
func (s *Store) applyLoop(watch *quorum.Watch, unconfirmed bool) {
	watch, err := s.awaitTrust(watch, unconfirmed)
	for err == nil {
		cause := s.applyUntilError(watch)
		watch.Close()
		if s.ctx.Err() != nil {
			return
		}
		watch, err = s.reload(cause)
	}
	if later := laterFormat(err); later != nil { // after any other error, the store is closed or the quorum has stopped
		s.failed <- later
	}
}

// applyUntilError applies the revisions of a watch until it ends, a revision cannot be applied, or the store closes.
func (s *Store) applyUntilError(watch *quorum.Watch) (err error) {
	var list []quorum.Revision
	for s.ctx.Err() == nil {
		if list, err = watch.NextBatch(s.ctx, list); err != nil {
			return err
		}
		if err := s.applyRevisions(list); err != nil {
			return err
		}
	}
	return ErrClosed
}

// applyRevisions applies revisions to the tree. After each one, it answers the requests whose outcomes
// the revision contains, and lets the writer continue with the next batch.
func (s *Store) applyRevisions(list []quorum.Revision) error {
	for _, r := range list {
		start := time.Now()
		a, err := s.replica.Apply(r, s.self, s.forwarder.Incarnation())
		if err != nil {
			return fmt.Errorf("%w: %w", errTreeDiffers, err)
		}
		s.Stats.apply.Observe(time.Since(start).Seconds())
		s.event(func(now time.Duration) {
			s.forwarder.Applied(a) // returns confirmed keepalives only in the simulation, never here
			s.writer.Applied(now, a)
		})
		s.Stats.applied(a)
		s.revisions.reach(a.Revision)
	}
	s.allowCompaction()
	return nil
}

// errTreeDiffers means that a revision of the log cannot be applied to this member's tree. The tree must
// be loaded again, because it no longer equals the leader's.
var errTreeDiffers = errors.New("the tree does not match the log")

// reload loads the tree again and returns a new watch of the log. cause is errTreeDiffers, or the error
// that ended the old watch, mostly a gap in the log: etcd has removed revisions that this member had not
// read yet. reload tries until it succeeds, the store closes, or it finds a later storage format.
//
// All unanswered requests fail with ErrUncertain, because their outcomes may be in skipped revisions. The
// clients' watches are lost, so reload calls OpenConfig.OnReload at the end.
//
// A leader cannot evaluate requests without a current tree, so it first transfers leadership. If no other
// member can lead, it stays the leader and serves again after the reload.
func (s *Store) reload(cause error) (*quorum.Watch, error) {
	switch {
	case laterFormat(cause) != nil, s.q.Err() != nil: // the quorum logs why it has stopped
		return nil, cause
	case errors.Is(cause, errTreeDiffers):
		s.Stats.differences.Add(1)
		s.log.Error("cannot apply the log, loading the tree again", "err", cause)
	default:
		s.log.Warn("watch of the log has ended, loading the tree again", "err", cause)
	}
	setCaughtUp := s.catchUp.begin()
	var leads bool
	s.event(func(time.Duration) {
		s.forwarder.FailAll(ErrUncertain, ErrUncertain)
		s.endForwarderStream()
		if leads = s.writer.Leading(); leads {
			s.writer.Restart()
		}
	})
	if leads {
		if err := s.q.TransferLeadership(s.ctx); err != nil {
			s.log.Debug("leadership transfer failed", "err", err)
		}
	}
	watch, err := s.retryLoadTree()
	if err != nil {
		return nil, err
	}
	s.wg.Go(func() { s.awaitQuorumRevision(setCaughtUp) })
	if s.parts.OnReload != nil {
		s.parts.OnReload()
	}
	s.event(func(now time.Duration) {
		s.forwarder.TreeLoaded(s.replica.Position().Revision)
		s.writer.Tick(now)
	})
	return watch, nil
}

// retryLoadTree calls loadTree until it succeeds, the store closes, or it finds a later storage format.
func (s *Store) retryLoadTree() (*quorum.Watch, error) {
	watch, err := s.loadTree(s.ctx)
	for err != nil && s.ctx.Err() == nil && laterFormat(err) == nil {
		s.log.Error("cannot load the tree", "err", err)
		if !clock.Sleep(s.ctx, pollInterval) {
			break
		}
		watch, err = s.loadTree(s.ctx)
	}
	return watch, err
}

// loadTree replaces the tree with one that it loads from etcd. It returns a watch that continues after the
// loaded revision, until the store closes. ctx limits only the loading.
func (s *Store) loadTree(ctx context.Context) (*quorum.Watch, error) {
	watch, err := s.q.Watch(s.ctx, 0) // opened first, so that History can set where it continues
	if err != nil {
		return nil, fmt.Errorf("watch the log: %w", err)
	}
	loader := replication.Loader{Compacted: s.q.CompactedRevision()}
	skipped := s.skipMisfits(&loader)
	var loaded *replication.Replica
	revision, err := s.q.History(ctx, watch, loader.Add)
	if err == nil {
		loaded, err = loader.Finish(revision)
	}
	if err == nil && skipped.err != nil {
		err = s.confirmMisfit(ctx, skipped, loaded.Position())
	}
	if err != nil {
		watch.Close()
		return nil, fmt.Errorf("read the tree: %w", err)
	}
	s.replica.Replace(loaded)
	s.allowCompaction()
	s.mu.Lock()
	s.forwarder.TreeLoaded(revision)
	s.mu.Unlock()
	s.revisions.reach(revision)
	return watch, nil
}
