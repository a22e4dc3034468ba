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

// turnsClientsAway returns an error if this member is stalled or behind, and its clients have another one. The only member
// lets them wait.
func (m *member) turnsClientsAway() error {
	switch {
	case m.progress.Stalled() && len(m.quorum.Members()) > 1:
		return stall.ErrStalled
	case m.behind.Load():
		return errBehind
	}
	return nil
}

// disconnectClients makes the clients move if this member turns them away. They might not notice that themselves: its
// tree shows neither their grants nor their losses.
func (m *member) disconnectClients() {
	if cause := m.turnsClientsAway(); cause != nil {
		m.api.Disconnect()
		m.closeZooKeeperConnections(cause)
	}
}

func (m *member) closeZooKeeperConnections(cause error) {
	if m.zk != nil {
		m.zk.CloseConnections(cause)
	}
}

// waitCaughtUp waits briefly until this member can serve a request, unless it turns its clients away.
func (m *member) waitCaughtUp(ctx context.Context) error {
	if err := m.turnsClientsAway(); err != nil {
		return err
	}
	return m.store.AwaitCaughtUp(ctx)
}
