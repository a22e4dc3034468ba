package stream

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// An OBSERVE repeats the current state every observeInterval. A client that gets nothing for observeTimeout
// must treat the election's leader as unknown: the member may be unreachable.
const (
	observeInterval = 1500 * time.Millisecond
	observeTimeout  = 4 * observeInterval
)

func (s *stream) observe(j *job) error {
	svc, f := s.server.cfg.Service, &j.request
	if err := svc.Limits.CheckName(f.Name); err != nil {
		return err
	}
	if err := svc.Accounts.Check(s.client, znode.Viewer, f.Name); err != nil {
		return err
	}
	source, err := svc.Elections.Observe(f.Name)
	if err != nil {
		return err
	}
	answer := wire.Frame{Kind: wire.OK, ID: f.ID, TTLMS: observeTimeout.Milliseconds(), Revision: s.server.cfg.Revision()}
	var last election.State
	return s.startSubscription(&answer, source, func(ctx context.Context) (wire.Frame, error) {
		now, err := nextObservation(ctx, source)
		if now.State == election.Unknown && last == election.Unknown {
			s.moveObserver()
		}
		last = now.State
		if err == nil { // the account may have changed
			err = svc.Accounts.Check(s.client, znode.Viewer, now.Name)
		}
		return leadershipFrame(&now), err
	})
}

// moveObserver breaks the stream if its client can try another member. This one may be too slow ever to know the leader.
// A client with a session stays: if all members are slow, a move could cost its holds.
func (s *stream) moveObserver() {
	if len(s.server.cfg.Hello().Endpoints) < 2 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions)+s.reservedSessions == 0 {
		s.abortLocked()
	}
}

// nextObservation waits for a change of the election's state. After observeInterval without a change, it returns the
// current state.
func nextObservation(ctx context.Context, source *election.Observer) (election.Observation, error) {
	tick, cancel := context.WithTimeout(ctx, observeInterval)
	defer cancel()
	now, err := source.Next(tick)
	if err != nil && ctx.Err() == nil && tick.Err() != nil {
		now, _ = source.Current()
		return now, nil
	}
	return now, err
}

func leadershipFrame(now *election.Observation) wire.Frame {
	f := wire.Frame{Kind: wire.Leadership, Name: now.Name, Revision: now.Revision, Known: wire.LeaderUnknown}
	switch now.State {
	case election.NoLeader:
		f.Known = wire.NoLeader
	case election.HasLeader:
		f.Known = wire.HasLeader
		f.Contenders = []wire.Contender{wireContender(&now.Leader)}
		if now.HandOverCandidate.Token != 0 {
			f.Contenders = append(f.Contenders, wireContender(&now.HandOverCandidate))
		}
	}
	return f
}
