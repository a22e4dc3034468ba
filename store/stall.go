package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// Raft replaces a leader that sends no heartbeats. A leader whose database, apply loop or mutex is blocked still sends
// them, and so does one whose entries are lost on the way. So its followers must replace it. Any change of leader is safe:
// this file decides only when one helps.

const (
	leaderCheckInterval = 500 * time.Millisecond
	calmChecks          = 20 // after this many checks without a stall, followers wait only for Config.StallLimit again

	// suspectLimits is how many stall limits a follower waits for the others to find the leader stalled too. That is longer
	// than they need for their next check.
	suspectLimits = 3
)

// WaitProgress returns when the store's mutexes are free, and the tree has applied a revision or has none to apply. It
// does not wait for a tree that is being loaded. The end of ctx does not end the wait for a mutex.
func (s *Store) WaitProgress(ctx context.Context) {
	s.tick()
	at := s.Revision()
	for s.CaughtUp() && at < s.q.Revision() && ctx.Err() == nil { // in steps, because a reload may begin meanwhile
		step, cancel := context.WithTimeout(ctx, tickInterval)
		err := s.WaitRevision(step, at+1)
		cancel()
		if !errors.Is(err, ErrUnavailable) {
			return
		}
	}
}

// replaceStalledLeaders replaces a leader that commits nothing, until the store closes.
//
// After each stall it waits twice as long. Otherwise a request that keeps every leader busy for longer than the limit
// would pass from one leader to the next for ever.
func (s *Store) replaceStalledLeaders() {
	limit, calm := s.cfg.StallLimit, 0
	for {
		before := s.replica.Position().GuardRev
		if !clock.Sleep(s.ctx, leaderCheckInterval) {
			return
		}
		leader := s.q.Leader()
		stalls, fit := s.leaderStalls(leader, limit)
		if !stalls {
			if leader != s.self || s.committedSince(before) { // a leader does not see its own stall
				calm++
			}
			if calm == calmChecks {
				limit = s.cfg.StallLimit
			}
			continue
		}
		s.replaceLeader(leader, limit, fit)
		if now := s.q.Leader(); now != leader && now != 0 {
			limit, calm = 2*limit, 0
		}
	}
}

// replaceLeader replaces a stalled leader, and reports it unless a third member has won. If this member is fit to lead, it
// asks for leadership. Raft hands over only to a member that has all entries, so the followers then vote the leader out.
func (s *Store) replaceLeader(leader uint64, waited time.Duration, fit bool) {
	name, before := s.memberName(leader), s.replica.Position().GuardRev
	if fit {
		s.log.Warn("taking leadership from a leader that commits nothing", "leader", name, "waited", waited)
		ctx, cancel := context.WithTimeout(s.ctx, s.cfg.StallLimit/6) // half an election timeout or more
		s.requestLeadership(ctx)
		cancel()
	}
	began := clock.Boot()
	s.q.VoteOut(s.ctx, leader, func() bool {
		return !s.leaderServes(leader, leaderCheckInterval) && !s.leaderIsOnlySlow(before, began) && clock.Boot()-began < suspectLimits*waited
	})
	now := s.q.Leader()
	if s.parts.OnLeaderStall != nil && (now == s.self || fit && (now == leader || now == 0)) { // 0: the election still runs
		s.parts.OnLeaderStall(name)
	}
}

// requestLeadership asks raft to make this member the leader. It only logs a failure.
func (s *Store) requestLeadership(ctx context.Context) {
	if err := s.q.TransferLeadershipTo(ctx, s.self); err != nil {
		s.log.Debug("leadership transfer failed", "err", err)
	}
}

// leaderStalls reports whether another member has led for limit without serving this one, while it was not merely slow,
// and this member was not busy. fit adds that this member has reached the leader, and has a current tree. leaderStalls watches
// in two halves, because a pause of this process can spoil one.
func (s *Store) leaderStalls(leader uint64, limit time.Duration) (stalls, fit bool) {
	if leader == 0 || leader == s.self || !s.CaughtUp() {
		return false, false
	}
	before := s.replica.Position().GuardRev
	fit = true
	for range 2 {
		began := clock.Boot()
		if s.leaderServes(leader, limit/2) {
			return false, false
		}
		if s.busy() || s.leaderIsOnlySlow(before, began) {
			return false, false
		}
		// Without answers to pings, the fault may be in this member's network.
		fit = fit && s.leaderReachedSince(began) && s.SyncedAt() > began
	}
	return s.q.Leader() == leader, fit
}

// leaderIsOnlySlow reports whether the leader has committed a batch after the guard's revision guardRev, and answered a ping
// after began. One that answers no ping commits only the requests of other members.
func (s *Store) leaderIsOnlySlow(guardRev int64, began time.Duration) bool {
	return s.committedSince(guardRev) && s.leaderReachedSince(began)
}

func (s *Store) leaderReachedSince(t time.Duration) bool {
	return time.Duration(s.leaderAnswered.Load()) > t
}

// leaderServes asks the leader a question that it can answer only with a current tree and a writer that serves, and
// while no commit is overdue. It returns false if there is no answer within wait, and that member still leads.
func (s *Store) leaderServes(leader uint64, wait time.Duration) bool {
	ctx, cancel := context.WithTimeout(s.ctx, wait)
	defer cancel()
	for {
		_, err := s.remoteLiveness(ctx, nil)
		if err == nil || errors.Is(err, errLeaderTooOld) || s.q.Leader() != leader {
			return true
		}
		if !clock.Sleep(ctx, tickInterval) {
			return false
		}
	}
}

// busy reports whether this member's own database or store has work and makes no progress.
func (s *Store) busy() bool {
	ctx, cancel := context.WithTimeout(s.ctx, livenessTimeout)
	defer cancel()
	s.q.WaitProgress(ctx)
	s.WaitProgress(ctx)
	return ctx.Err() != nil
}

// committedSince reports whether the tree shows a batch after the guard's revision guardRev. A takeover does not count: a
// leader whose database is blocked can still propose one.
func (s *Store) committedSince(guardRev int64) bool {
	at := s.replica.Position()
	return at.GuardRev != guardRev && at.Guard.Batch != 0
}

func (s *Store) memberName(id uint64) string {
	for _, info := range s.q.Members() {
		if info.ID == id && info.Name != "" {
			return info.Name
		}
	}
	return fmt.Sprintf("%016x", id)
}
