package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Ready returns a channel that is closed once the member is a voter, has reached a quorum, has applied everything
// that was committed by then, and has passed [Member.CompareData]. It stays closed.
func (m *Member) Ready() <-chan struct{} { return m.ready }

// becomeReady closes m.ready once the member is a voter and has caught up. Until then, a learner promotes itself, and a leader gives way.
func (m *Member) becomeReady() {
	starting, stopGivingWay := context.WithCancel(m.ctx)
	defer stopGivingWay()
	m.tasks.Go(func() { m.giveWayLoop(starting) })
	m.campaignIfOnlyVoter()
	if !m.awaitFirstEntry() {
		return
	}
	for {
		err := m.ReadIndex(m.ctx)
		if err == nil {
			err = m.storeAddress(m.ctx)
		}
		if err == nil && !m.isLearner() {
			// Write the list of members to the disk now; etcd would wait up to 100 ms. If the process were killed
			// meanwhile, checkCluster could not compare the data directory with the flags at the next start.
			m.server.Backend().ForceCommit()
			if m.compareAtStart() != nil {
				return // the member has stopped
			}
			stopGivingWay()
			close(m.ready)
			m.log.Info("member is ready", "revision", m.Revision())
			return
		}
		if err == nil {
			err = m.promoteSelf()
		}
		if err == nil {
			continue // the next read index waits until this member has applied the promotion
		}
		m.log.Debug("member is not ready yet", "err", err)
		if !clock.Sleep(m.ctx, retryInterval) {
			return
		}
	}
}

// campaignIfOnlyVoter starts an election if this member is the only voter, as soon as raftCaughtUp allows
// it. Raft itself would first wait up to an election timeout for another leader's message.
func (m *Member) campaignIfOnlyVoter() {
	self := m.ID()
	for m.onlyVoter() && m.Leader() == 0 {
		if m.raft != nil && raftCaughtUp(m.raft.Status()) {
			campaign := &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), To: &self, From: &self}
			if err := m.server.Process(m.ctx, campaign); err != nil {
				m.log.Debug("early election failed", "err", err)
			}
		}
		if !clock.Sleep(m.ctx, campaignInterval) {
			return
		}
	}
}

// campaignInterval is the pause between two checks of campaignIfOnlyVoter.
const campaignInterval = 10 * time.Millisecond

// raftCaughtUp reports whether raft counts all committed entries as applied. Before that, an election panics if etcd has
// compacted the log in the meantime. EtcdServer.AppliedIndex runs ahead of raft, and so does not show that.
func raftCaughtUp(status raft.Status) bool {
	return status.Applied > 0 && status.Applied >= status.GetCommit()
}

// An exitState records, once, why a member has stopped. Its methods are safe for concurrent use.
type exitState struct {
	once sync.Once
	done chan struct{} // closed once err is final
	err  error         // nil after a normal Close

	halted <-chan struct{} // closed once a goroutine of etcd is blocked for ever; see haltHook
	halt   func()          // closes halted

	removed atomic.Bool // etcd has logged that the cluster removed the member
	closing atomic.Bool // etcd is being closed, so its warnings are expected

	changed atomic.Pointer[time.Time] // the last call of expectChanges
}

func newExitState() *exitState {
	halted := make(chan struct{})
	return &exitState{done: make(chan struct{}), halted: halted, halt: sync.OnceFunc(func() { close(halted) })}
}

// setCause records err unless a cause is already set.
func (e *exitState) setCause(err error) {
	e.once.Do(func() {
		e.err = err
		close(e.done)
	})
}

// cause returns the recorded error. It is nil while the member runs, and after a normal Close.
func (e *exitState) cause() error {
	select {
	case <-e.done:
		return e.err
	default:
		return nil
	}
}

// Stopped returns a channel that is closed after Close, or when the member cannot continue for the
// reason that [Member.Err] returns. The caller must then still close the member.
func (m *Member) Stopped() <-chan struct{} { return m.exit.done }

// Err returns nil while the member runs and after a normal Close. Otherwise the error wraps
// ErrRemoved, ErrStopped, ErrDataDiffers, or the error that stopped etcd, such as a full disk.
func (m *Member) Err() error { return m.exit.cause() }

// watchExit records and logs the reason when the member stops without Close. It also mutes a member that has failed: raft
// may outlive the failure, and its heartbeats would keep the others from electing a leader.
func (m *Member) watchExit() {
	err := m.waitForExit()
	if err == nil {
		return
	}
	m.exit.setCause(err)
	if errors.Is(m.exit.cause(), ErrRemoved) {
		m.log.Info("the cluster has removed this member")
		return
	}
	m.server.PauseSending()
	m.log.Error("member stopped", "err", m.exit.cause())
}

// waitForExit blocks until etcd stops by itself or m.exit has a cause, and returns the reason. It
// returns nil if Close begins first.
func (m *Member) waitForExit() error {
	for {
		select {
		case <-m.ctx.Done():
			return nil
		case <-m.exit.done:
			return m.exit.err
		case <-m.server.StopNotify():
			if m.ctx.Err() != nil {
				return nil
			}
			return m.exitCause(nil)
		case err, ok := <-m.etcd.Err():
			if err != nil && m.ctx.Err() == nil {
				return m.exitCause(err)
			}
			if !ok { // Close has closed etcd
				return nil
			}
		}
	}
}

// exitCause returns why etcd has stopped by itself; err is etcd's error, if any. It detects a removal
// from etcd's log messages, or from the member's own record of removed members. So a removed member that starts
// again learns of the removal without a peer.
func (m *Member) exitCause(err error) error {
	c, ok := m.server.Cluster().(interface{ IsIDRemoved(id types.ID) bool })
	switch {
	case m.exit.removed.Load(), ok && c.IsIDRemoved(m.server.MemberID()):
		return ErrRemoved
	case err != nil:
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return ErrStopped
}

// Close stops the member. It ends background work, watches and reads, transfers leadership, ends
// the calls on the client listener, and closes etcd. Running calls to Txn and ReadIndex return an
// error.
//
// If ctx ends first, Close returns its cause and continues in the background. The data is safe
// then, but the addresses and the data directory may still be in use. A second call waits for the
// first and returns its error.
//
// After an error of the disk, etcd cannot be closed. Close then does not wait, and the process should exit.
func (m *Member) Close(ctx context.Context) error {
	m.closeOnce.Do(func() { m.closeErr = m.close(ctx) })
	return m.closeErr
}

func (m *Member) close(ctx context.Context) error {
	m.mu.Lock()
	m.closing = true
	servers := m.grpcServers
	m.mu.Unlock()
	m.cancel(ErrClosed)

	done := make(chan struct{})
	go func() { // the select below waits for it, unless ctx ends first
		defer close(done)
		m.tasks.Wait()
		m.calls.Wait()
		m.transferBeforeClose(ctx)
		m.sayGoodbye(ctx)
		m.exit.closing.Store(true)
		for _, s := range servers {
			s.Stop() // etcd would wait for open streams until its request timeout
		}
		m.server.HardStop() // before etcd's Close, which never returns if a listener has not served yet
		m.etcd.Close()
		m.stopPeers()
		m.closeLinks()
		m.writeSeal()
	}()
	defer m.exit.setCause(nil)
	select {
	case <-done:
		return nil
	case <-m.exit.halted:
		return fmt.Errorf("close member %q: %w", m.cfg.Name, m.exit.cause())
	case <-ctx.Done():
		return fmt.Errorf("close member %q: %w", m.cfg.Name, context.Cause(ctx))
	}
}

// transferBeforeClose transfers leadership, so that the other members need no election.
func (m *Member) transferBeforeClose(ctx context.Context) {
	if m.exit.cause() != nil {
		return
	}
	if err := m.TransferLeadership(ctx); err != nil && !errors.Is(err, ErrNoOtherVoter) {
		m.log.Info("cannot transfer leadership before closing", "err", err) // the others may be stopping, too
	}
}

// beginCall keeps etcd open until endCall. It returns ErrClosed after Close has begun, and
// ErrStopped after etcd has stopped by itself.
func (m *Member) beginCall() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closing {
		return ErrClosed
	}
	select {
	case <-m.server.StoppingNotify():
		return ErrStopped // its database is closed or closing
	default:
	}
	m.calls.Add(1)
	return nil
}

func (m *Member) endCall() { m.calls.Done() }

// callContext returns a context that also ends, with ErrClosed, when Close begins.
func (m *Member) callContext(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(m.ctx, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
