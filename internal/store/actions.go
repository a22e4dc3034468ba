package store

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Store drives two state machines: the forwarder, which sends this member's requests to the leader, and the
// writer, which evaluates requests while this member leads. In this file, only the method event locks
// Store.mu. The others are called with it held.

// event calls handle, which passes an event to the writer or the forwarder, and then runs the actions that
// follow. handle must not block: slow work runs in its own goroutine and ends with another event.
//
// handle can make the writer begin a batch. So event first reports to the writer whether this member leads, and passes it
// the requests that callers have left in the inbox, which would otherwise miss that batch. It drains the inbox only once,
// so that new requests cannot delay handle.
//
// event must read the time after it has locked Store.mu. An earlier time would cause two problems:
//   - Each request of a session also counts as a keepalive. Its recorded send time could be before the request's
//     start. A caller that waits for a keepalive sent after that start would ignore the leader's confirmation.
//   - Keepalives would seem older to the leader, which could then expire sessions too early.
func (s *Store) event(handle func(now time.Duration)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	arrived := !s.inbox.callerRuns.Load() && s.drainInbox()
	now := clock.Boot()
	s.updateLeadership(now)
	if arrived {
		s.sendLocal(now)
	}
	handle(now)
	s.runActions(now)
}

// runActions executes the writer's actions and passes messages between the forwarder and this member's
// own writer, until nothing is left to do. It answers callers last, so that they do not delay the next batch.
func (s *Store) runActions(now time.Duration) {
	if s.runningActions {
		return // called by an action; the outer call continues
	}
	s.runningActions = true
	defer func() { s.runningActions = false }()
	for {
		if s.drainInbox() {
			now = clock.Boot() // each request is also a keepalive; with the old time, it would seem older than it is
		}
		actions := s.writer.TakeActions(s.spareActions)
		s.spareActions = nil // the writer now collects its next actions in this slice
		for i := range actions {
			s.runAction(now, &actions[i])
		}
		if !s.sendLocal(now) && len(actions) == 0 {
			s.inbox.callerRuns.Store(s.canTakeRequests())
			if !s.inbox.callerRuns.Load() || s.inbox.empty() {
				break
			}
			// Loop again to drain the inbox: callers that added requests while callerRuns was false do not call runActions.
		}
		clear(actions)
		s.spareActions = actions[:0]
	}
	s.answerCallers()
	if s.forwarder.Stream() != s.localStream && (s.forwarder.HasMore() || s.sendKeepAlives) {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// canTakeRequests reports whether a new request can be processed now. It returns false while this member leads
// and its writer cannot build the next batch yet. New requests then stay in the inbox. The event that lets
// the writer continue also calls runActions, which processes all of them together.
func (s *Store) canTakeRequests() bool {
	return s.localStream == 0 || s.forwarder.Stream() != s.localStream || s.writer.CanEvaluate()
}

// updateLeadership reports to the writer whether this member leads. With a tree that it does not trust, it never does.
func (s *Store) updateLeadership(now time.Duration) {
	s.writer.SetLeading(now, s.ctx.Err() == nil && s.q.IsLeader() && isClosed(s.trusted))
}

// sendLocal passes one message from the forwarder to this member's own writer. It returns false if there is
// none.
func (s *Store) sendLocal(now time.Duration) bool {
	if s.localStream == 0 || s.forwarder.Stream() != s.localStream {
		return false
	}
	f, ok := s.forwarder.NextMessage(now, s.keepAlivesDue(now), s.cfg.MaxInFlight)
	if !ok {
		return false
	}
	s.recordKeepAlivesSent(now, &f)
	s.updateLeadership(now)
	s.writer.Receive(now, s.localStream, &f)
	return true
}

func (s *Store) keepAlivesDue(now time.Duration) bool {
	return s.sendKeepAlives || now-s.lastKeepAlives >= s.cfg.KeepAliveInterval
}

// recordKeepAlivesSent records now as the time of the last round of keepalives, if f contains one.
func (s *Store) recordKeepAlivesSent(now time.Duration, f *record.Forward) {
	if f.KeepAlive.Round != 0 {
		s.sendKeepAlives, s.lastKeepAlives = false, now
	}
}

func (s *Store) runAction(now time.Duration, a *replication.Action) {
	switch a.Kind {
	case replication.Propose:
		s.propose(a)
	case replication.CancelTxn:
		if txn, ok := s.runningTxns[a.TxnID]; ok {
			txn.cancel()
		}
	case replication.StartReadIndex:
		s.readIndex(a.ReadID)
	case replication.Send:
		if a.Stream == s.localStream {
			s.handleMessage(now, a.Stream, &a.Message)
		} else if remote := s.remoteStreams[a.Stream]; remote != nil {
			remote.push(a.Message)
		}
	case replication.EndStream:
		if a.Stream == s.localStream {
			s.endLocalStream()
		} else if remote := s.remoteStreams[a.Stream]; remote != nil {
			remote.cancel()
		}
	case replication.WakeUp:
		// The writer delays a batch. Most such delays end early, when a request to release a lock joins the batch.
		// Reuse one timer: with a timer for each delay, the obsolete ones would wake the member for nothing.
		if s.delayTimer == nil {
			s.delayTimer = time.AfterFunc(replication.BatchDelay, s.tick)
		} else {
			s.delayTimer.Reset(replication.BatchDelay)
		}
	case replication.Serving:
		s.Stats.takeovers.Add(1)
		s.log.Info("serving as leader", "epoch", a.Epoch, "format", s.replica.Position().Guard.Format)
	}
}

// handleMessage handles a message from the leader.
func (s *Store) handleMessage(now time.Duration, id replication.StreamID, m *record.Message) {
	switch m.Kind {
	case record.WelcomeKind:
		s.forwarder.StreamWelcomed(id, m.Welcome)
		s.log.Debug("forwarding stream opened", "epoch", m.Welcome.Epoch, "revision", m.Welcome.Revision)
	case record.ConfirmKind:
		list := s.forwarder.Confirm(id, m.Confirm)
		if s.parts.OnConfirmed != nil {
			for _, c := range list {
				if id == s.localStream || s.recentFor(c.Sent) { // the leader confirms only with a current tree
					s.parts.OnConfirmed(c.Session, c.Sent)
				}
			}
		}
	}
}
