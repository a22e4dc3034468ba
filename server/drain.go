package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// A member shuts down in steps. prepareShutdown reports the shutdown on /readyz, transfers leadership and
// waits for DrainDelay. drainClients then closes the listeners and waits until the clients have
// disconnected. Each step has its own time limit. Closing Config.ForceStop ends all of them.

// drainContext returns a context that ends after d, or when Config.ForceStop is closed.
func (m *member) drainContext(d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	m.wg.Go(func() {
		select {
		case <-m.cfg.ForceStop:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, cancel
}

// transferTimeout limits a transfer of leadership during the shutdown.
const transferTimeout = 5 * time.Second

// prepareShutdown reports the shutdown to probes and transfers leadership. The member serves as before
// until DrainDelay has passed, so that load balancers can react.
func (m *member) prepareShutdown() {
	started := time.Now()
	m.api.AnnounceShutdown()
	m.transferLeadership()
	if m.cfg.DrainDelay == 0 {
		return
	}
	ctx, cancel := m.drainContext(m.cfg.DrainDelay - time.Since(started))
	defer cancel()
	<-ctx.Done()
	m.transferLeadership() // again, because this member may have been re-elected
}

// transferLeadership makes another member the leader of the quorum, and waits until the new leader answers
// this member's requests. So no request has to wait for an election.
func (m *member) transferLeadership() {
	if !m.quorum.IsLeader() {
		return
	}
	ctx, cancel := m.drainContext(transferTimeout)
	defer cancel()
	started := time.Now()
	err := m.quorum.TransferLeadership(ctx)
	if err == nil && m.store.CaughtUp() { // a member that serves no clients yet forwards nothing, so Barrier would time out
		err = m.store.Barrier(ctx)
	}
	switch {
	case err == nil:
		m.log.Info("leadership transferred", "took", time.Since(started))
	case !errors.Is(err, quorum.ErrNoOtherVoter):
		m.log.Info("leadership not transferred", "err", err) // the others may be stopping, too
	}
}

// drainClients closes the listeners and waits until their clients have disconnected. After DrainTimeout it
// closes the remaining connections.
//
// ZooKeeper clients leave last, because Java's pauses for up to two seconds after each refused connection. If members refused
// for longer, a client behind a balancer could follow a rolling restart from member to member, and lose its holds.
func (m *member) drainClients() error {
	started := time.Now()
	left := func() time.Duration { return m.cfg.DrainTimeout - time.Since(started) }
	isRunning := func() bool { return m.quorum != nil && m.quorum.Err() == nil }
	var err error
	var others sync.WaitGroup
	others.Go(func() {
		err = m.drainHTTP()
		if isRunning() { // the removal needs etcd
			m.removeWaiters(left())
		}
	})
	if isRunning() { // otherwise ZooKeeper clients get no answers here
		others.Wait()
	}
	m.drainZooKeeper(left())
	others.Wait()
	m.log.Debug("clients drained", "took", time.Since(started))
	return err
}

func (m *member) drainHTTP() error {
	if m.http == nil {
		return nil
	}
	ctx, cancel := m.drainContext(m.cfg.DrainTimeout)
	defer cancel()
	err := m.http.Close(ctx)
	if err != nil && ctx.Err() != nil {
		m.log.Warn("some clients did not disconnect in time; their connections were closed", "err", err)
		return nil
	}
	return err
}

// drainZooKeeper closes each connection after its last answer. Like removeWaiters, it always has some time for that.
func (m *member) drainZooKeeper(left time.Duration) {
	if m.zk == nil {
		return
	}
	ctx, cancel := m.drainContext(max(left, acquire.WithdrawalTime))
	defer cancel()
	m.zk.Drain(ctx)
	m.zk.Close()
}

// removeWaiters waits until the requests that have ended have left their queues. Otherwise a waiter without a client could
// get a lock. It has some time for that even if a stuck client has used up DrainTimeout.
func (m *member) removeWaiters(left time.Duration) {
	ctx, cancel := m.drainContext(max(left, acquire.WithdrawalTime))
	defer cancel()
	var removals sync.WaitGroup // side by side, because both may begin only in the last moment
	removals.Go(func() { m.locks.Finish(ctx) })
	removals.Go(func() { m.barriers.Finish(ctx) })
	removals.Wait()
}
