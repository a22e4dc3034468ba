package server

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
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
	m.wg.Go(func() { m.muteBlockedRaft(ctx) })
	m.progress.Run(ctx,
		stall.Check{Part: "disk", Wait: m.waitForDisk},
		stall.Check{Part: "database", Wait: m.quorum.WaitProgress},
		stall.Check{Part: "tree", Wait: m.waitForTree})
}

// muteBlockedRaft lets a member whose disk was blocked catch up quickly, until ctx ends. It is no check of watchProgress,
// because the first check that blocks stops the others.
func (m *member) muteBlockedRaft(ctx context.Context) {
	for clock.Sleep(ctx, healthInterval) {
		if m.progress.Stalled() {
			m.quorum.MuteWhileBlocked(ctx, func() { m.syncOneFile(ctx) })
		}
	}
}

// waitForTree also records the tree's revision, which may not be readable during a stall.
func (m *member) waitForTree(ctx context.Context) {
	m.store.WaitProgress(ctx)
	m.lastRevision.Store(m.store.Revision())
}

// waitForDisk syncs one small file if the quorum does not answer. Raft handles no message while it waits for the disk, so
// a blocked disk looks like a lost quorum.
func (m *member) waitForDisk(ctx context.Context) {
	if !m.quorumAnswers.Load() {
		m.syncOneFile(ctx)
	}
}

// syncOneFile returns when the disk has answered one small write.
func (m *member) syncOneFile(ctx context.Context) {
	once, cancel := context.WithCancel(ctx)
	cancel()
	_, _, _ = m.quorum.MeasureDisk(once) // a disk that returns an error is not blocked
}

// turnsClientsAway reports whether this member is stalled, and its clients have another one. The only member lets them wait.
func (m *member) turnsClientsAway() bool { return m.progress.Stalled() && len(m.quorum.Members()) > 1 }

// disconnectClients makes the clients of a stalled member move. They might not notice the stall themselves: a follower can
// forward their keepalives while its tree shows neither their grants nor their losses.
func (m *member) disconnectClients() {
	if !m.turnsClientsAway() {
		return
	}
	m.api.Disconnect()
	if m.zk != nil {
		m.zk.CloseConnections(stall.ErrStalled)
	}
}

// waitCaughtUp waits briefly until this member can serve a request, unless it turns its clients away.
func (m *member) waitCaughtUp(ctx context.Context) error {
	if m.turnsClientsAway() {
		return stall.ErrStalled
	}
	return m.store.AwaitCaughtUp(ctx)
}
