package store

import (
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// CrowdPerProcessor is the number of goroutines for each processor above which the window shrinks.
const CrowdPerProcessor = crowdPerProcessor

// LeaveZxids skips the zxids of the current epoch until only left remain. It returns false if this
// member does not serve as leader or has a batch in flight.
func (s *Store) LeaveZxids(left int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ok := s.writer.LeaveZxids(left)
	s.runActions(clock.Boot())
	return ok
}

// StartTogether is Start for several requests. The first makes no progress before the last has arrived.
func (s *Store) StartTogether(requests []*znode.Request, done func(znode.Outcome, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range requests {
		if err := s.inbox.put(replication.NewPending(r, done)); err != nil {
			return err
		}
	}
	s.runActions(clock.Boot())
	return nil
}

// StartDuringCommit is Start for three requests at an idle leader. It returns with the first in a batch, the second in the
// writer's queue, and the third in the inbox.
func (s *Store) StartDuringCommit(requests [3]*znode.Request, done func(znode.Outcome, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range requests {
		s.runActions(clock.Boot())
		if err := s.inbox.put(replication.NewPending(r, done)); err != nil {
			return err
		}
	}
	return nil
}

// Outstanding returns the number of unanswered requests of this member.
func (s *Store) Outstanding() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forwarder.Outstanding()
}

// LogBytes returns the approximate size of the batches since the last complete checkpoint.
func (s *Store) LogBytes() int64 { return s.replica.Position().LogBytes }

// BeginLoad marks the tree as being loaded.
func (s *Store) BeginLoad() { s.catchUp.begin() }
