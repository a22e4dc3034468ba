package service

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
)

// Acquire acquires a lock, and waits for it.
func (s *Service) Acquire(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := checkNewSession(r, "hold"); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.Acquire(ctx, r.Request, r.Wait)
}

// Enqueue joins a lock's queue without waiting.
func (s *Service) Enqueue(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := checkNewSession(r, "hold"); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.Enqueue(ctx, r.Request)
}

// Await waits until a ticket's waiter holds the lock. If the time runs out first, the waiter keeps its place, and the
// result has the state [lock.Waiting].
func (s *Service) Await(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := requireTicket(r); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.AwaitNotify(ctx, r.Ticket, r.Wait, r.ClientKeepsAlive, r.OnWait)
}

// Leave removes a ticket's waiter from the queue, or releases the lock if the waiter already holds it.
func (s *Service) Leave(ctx context.Context, r *Request) (lock.ReleaseResult, error) {
	if err := requireTicket(r); err != nil {
		return lock.ReleaseResult{}, err
	}
	d, err := s.Locks.Leave(ctx, r.Ticket)
	if err == nil {
		s.noteForcedRelease(r, &d)
	}
	return d, err
}

func requireTicket(r *Request) error {
	if r.Ticket == "" {
		return BadInput("ticket", "is missing", "give the ticket that enqueue returned")
	}
	return nil
}

// Release releases a lock or an election's term.
func (s *Service) Release(ctx context.Context, r *Request) (lock.ReleaseResult, error) {
	return s.release(ctx, r, Locks.Release)
}

type releaseMethod func(Locks, context.Context, lock.Release) (lock.ReleaseResult, error)

// release releases a hold with a method of s.Locks.
func (s *Service) release(ctx context.Context, r *Request, method releaseMethod) (lock.ReleaseResult, error) {
	if r.Session == 0 && !r.Force {
		return lock.ReleaseResult{}, BadInput("session", "is missing", "give the session and the token that acquire returned")
	}
	d, err := method(s.Locks, ctx, releaseOf(r))
	if err == nil {
		s.noteForcedRelease(r, &d)
	}
	return d, err
}

func releaseOf(r *Request) lock.Release {
	return lock.Release{
		Name: r.Name, Session: r.Session, Generation: r.Generation, Token: r.Token, RequestID: r.RequestID,
		Force: r.Force, Reason: r.Reason,
	}
}

// KeepAlive keeps a session alive, and returns its hold of a lock or its waiter in the lock's queue. With r.Token, it
// fails unless that hold or waiter still exists.
func (s *Service) KeepAlive(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := requireSession(r); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.KeepAlive(ctx, r.Name, r.Session, r.Generation, r.Token)
}

// Downgrade changes a hold from mode write to mode read.
func (s *Service) Downgrade(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := requireSession(r); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.Downgrade(ctx, r.Name, r.Session, r.Generation, r.Token)
}

// AcquireAll acquires several locks, all or none.
func (s *Service) AcquireAll(ctx context.Context, r *Request) ([]lock.Hold, error) {
	if err := checkNewSession(r, "hold"); err != nil {
		return nil, err
	}
	return s.Locks.AcquireAll(ctx, r.Names, r.Request, r.Wait)
}

// ReleaseAll releases several locks.
func (s *Service) ReleaseAll(ctx context.Context, r *Request) ([]lock.ReleaseResult, error) {
	if err := requireSession(r); err != nil {
		return nil, err
	}
	list, err := s.Locks.ReleaseAll(ctx, r.Names, lock.Release{Session: r.Session, Generation: r.Generation, Token: r.Token, RequestID: r.RequestID})
	for i := range list {
		s.noteForcedRelease(r, &list[i])
	}
	return list, err
}

// Queue lists the holders and the waiters of a lock, or only the one with r.Token.
func (s *Service) Queue(ctx context.Context, r *Request) (lock.Queue, error) {
	if r.Token != 0 {
		return s.Locks.QueueEntry(ctx, r.Name, r.Token, r.Read)
	}
	return s.Locks.Queue(ctx, r.Name, r.Limit, r.Read)
}

// History returns the last events of a lock, an election or a semaphore.
func (s *Service) History(ctx context.Context, r *Request) (lock.History, error) {
	h, err := s.Locks.History(ctx, r.Name, r.Limit, r.Read)
	for i := range h.Events {
		s.hideDeadlock(access.ClientOf(ctx), &h.Events[i])
	}
	return h, err
}

// Deadlocks lists the cycles of waits. The client must be allowed to read all names.
func (s *Service) Deadlocks(ctx context.Context, r *Request) (lock.Deadlocks, error) {
	if err := s.Accounts.Check(access.ClientOf(ctx), znode.Viewer, access.AllNames); err != nil {
		return lock.Deadlocks{}, err
	}
	return s.Locks.Deadlocks(ctx, r.Limit, r.Read)
}

// Blockers returns the chain of waits that blocks a session or a ticket.
func (s *Service) Blockers(ctx context.Context, r *Request) (lock.Chain, error) {
	chain, err := s.Locks.Blockers(ctx, r.Name, r.Session, r.Ticket, r.Read)
	s.hideNames(ctx, chain.Links)
	return chain, err
}

// Fence returns the highest token that a fence has seen.
func (s *Service) Fence(ctx context.Context, r *Request) (lock.Fence, error) {
	return s.Locks.Fence(ctx, r.Name, r.Read)
}

// DeleteFence deletes a fence, and returns it as it was. With a token, it fails if the fence has seen a higher one.
func (s *Service) DeleteFence(ctx context.Context, r *Request) (lock.Fence, error) {
	return s.Fences.DeleteFence(ctx, r.Name, r.Token)
}

// CheckFence checks a lock's token against a fence. The fence records the highest token that it has accepted, and
// rejects lower ones, because they belong to former holders of the lock.
func (s *Service) CheckFence(ctx context.Context, r *Request) (lock.Fence, error) {
	switch {
	case r.Token == 0:
		return lock.Fence{}, BadInput("token", "is missing", "give the token that acquire returned")
	case r.Token < 0 || r.Token >= 1<<53:
		return lock.Fence{}, BadInput("token", "is not between 1 and 2^53-1", "give the token that acquire returned")
	}
	return s.Locks.CheckFence(ctx, r.Name, r.Token)
}
