package service

import (
	"context"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/lock"
)

func campaignRequest(r *Request) (lock.Request, error) {
	q := r.Request
	q.Candidacy = &lock.Candidacy{Value: r.Value, Priority: r.Priority}
	return q, checkNewSession(r, "hold")
}

// Campaign waits until the client leads an election.
func (s *Service) Campaign(ctx context.Context, r *Request) (lock.Hold, error) {
	q, err := campaignRequest(r)
	if err != nil {
		return lock.Hold{}, err
	}
	return s.Elections.Campaign(ctx, q, r.Wait)
}

// EnqueueCandidate adds a candidate to an election without waiting.
func (s *Service) EnqueueCandidate(ctx context.Context, r *Request) (lock.Hold, error) {
	q, err := campaignRequest(r)
	if err != nil {
		return lock.Hold{}, err
	}
	return s.Elections.Enqueue(ctx, q)
}

// Candidates lists the leader and the candidates of an election.
func (s *Service) Candidates(ctx context.Context, r *Request) (lock.Queue, error) {
	return s.Elections.Candidates(ctx, r.Name, r.Limit, r.Read)
}

// Proclaim changes the value that an election's leader publishes. It returns a ReleaseResult, but releases nothing.
func (s *Service) Proclaim(ctx context.Context, r *Request) (lock.ReleaseResult, error) {
	return s.Elections.Proclaim(ctx, election.Proclamation{
		Name: r.Name, Session: r.Session, Generation: r.Generation, Token: r.Token, Value: r.Value,
	})
}

// HandOver makes a candidate the leader, and ends the caller's term. The result has the token of the candidate's term.
func (s *Service) HandOver(ctx context.Context, r *Request) (lock.ReleaseResult, error) {
	d, err := s.Elections.HandOver(ctx, election.HandOver{
		Name: r.Name, Session: r.Session, Generation: r.Generation, Token: r.Token, Candidate: r.Candidate,
	})
	if err == nil {
		s.noteForcedRelease(r, &lock.ReleaseResult{Name: r.Name, Token: d.From.Token, From: d.From})
	}
	return d, err
}
