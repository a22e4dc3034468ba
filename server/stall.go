package server

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/stall"
	"github.com/lockkeeper/lockkeeper/store"
)

// stallElections is the number of election timeouts after which a member without progress counts as stalled.
const stallElections = 3

// stallLimit returns the time after which a member without progress counts as stalled.
func (c *Config) stallLimit() time.Duration {
	return max(stallElections*c.Election, store.DefaultStallLimit)
}

// watchProgress finds out whether this member is stalled, until ctx ends.
func (m *member) watchProgress(ctx context.Context) {
	m.progress.Run(ctx, m.log, m.cfg.stallLimit(),
		stall.Check{Part: "disk", Wait: m.waitForDisk},
		stall.Check{Part: "database", Wait: m.quorum.WaitProgress},
		stall.Check{Part: "tree", Wait: m.waitForTree})
}

// waitForTree also records the tree's revision, which may not be readable during a stall.
func (m *member) waitForTree(ctx context.Context) {
	m.store.WaitProgress(ctx)
	m.lastRevision.Store(m.store.Revision())
}

// waitForDisk syncs one small file if the quorum does not answer. Raft handles no message while it waits for the disk, so
// a blocked disk looks like a lost quorum.
func (m *member) waitForDisk(ctx context.Context) {
	if m.quorumAnswers.Load() {
		return
	}
	once, cancel := context.WithCancel(ctx)
	cancel()
	_, _, _ = m.quorum.MeasureDisk(once) // a disk that returns an error is not blocked
}

// waitCaughtUp waits briefly until this member can serve a request. A stalled member rejects the request at once, so that
// its client continues at another member. The only member lets it wait.
func (m *member) waitCaughtUp(ctx context.Context) error {
	if m.progress.Stalled() && len(m.quorum.Members()) > 1 {
		return stall.ErrStalled
	}
	return m.store.AwaitCaughtUp(ctx)
}
