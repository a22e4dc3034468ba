package service

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lock/barrier"
)

// Barrier returns the state of a barrier.
func (s *Service) Barrier(ctx context.Context, r *Request) (barrier.State, error) {
	return s.Barriers.Get(ctx, r.Name, r.Read)
}

// SetBarrier closes a barrier. Clients that wait at it block until RemoveBarrier opens it.
func (s *Service) SetBarrier(ctx context.Context, r *Request) (barrier.State, error) {
	return s.Barriers.Set(ctx, r.Name, r.Owner, r.Protocol)
}

// RemoveBarrier opens a barrier.
func (s *Service) RemoveBarrier(ctx context.Context, r *Request) (barrier.State, error) {
	return s.Barriers.Remove(ctx, r.Name)
}

// WaitBarrier waits until a barrier is open, for at most r.Wait.
func (s *Service) WaitBarrier(ctx context.Context, r *Request) (barrier.State, error) {
	return s.Barriers.Wait(ctx, r.Name, r.Wait, onWait(r))
}

// EnterBarrier adds a participant to a double barrier, and waits until enough participants have entered,
// for at most r.Wait.
func (s *Service) EnterBarrier(ctx context.Context, r *Request) (p barrier.ParticipantState, err error) {
	switch err := checkNewSession(r, "participant"); {
	case err != nil:
		return p, err
	case r.Count == 0:
		return p, BadInput("count", "is missing", "give the number of participants that open the barrier; it must be the same for all")
	}
	return s.Barriers.Enter(ctx, barrier.Entry{
		Name: r.Name, ID: r.Participant, RequestID: r.RequestID, Attempt: r.Attempt, Session: r.Session, Generation: r.Generation, TTL: r.TTL, Labels: r.Labels,
		Count: r.Count, Owner: r.Owner, Protocol: r.Protocol, Origin: r.Origin, ClientKeepsAlive: r.ClientKeepsAlive, OnWait: onWait(r),
	}, r.Wait)
}

// LeaveBarrier removes a participant from a double barrier, and waits until the others have left, too,
// for at most r.Wait.
func (s *Service) LeaveBarrier(ctx context.Context, r *Request) (barrier.ParticipantState, error) {
	return s.Barriers.Leave(ctx, barrier.Exit{
		Name: r.Name, ID: r.Participant, Session: r.Session, Token: r.Token, Generation: r.Generation, OnWait: onWait(r),
	}, r.Wait)
}

// DoubleBarrier returns the state and the participants of a double barrier.
func (s *Service) DoubleBarrier(ctx context.Context, r *Request) (barrier.DoubleBarrierState, error) {
	return s.Barriers.DoubleBarrier(ctx, r.Name, r.Limit, r.Read)
}

// onWait adapts r.OnWait, which expects a ticket, to barriers, which have none.
func onWait(r *Request) func() {
	if r.OnWait == nil {
		return nil
	}
	return func() { r.OnWait("") }
}
