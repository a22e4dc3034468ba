package service

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lock"
)

func permitRequest(r *Request) lock.PermitRequest {
	return lock.PermitRequest{Request: r.Request, Permits: r.Permits, Limit: r.PermitLimit}
}

// AcquirePermits acquires permits of a semaphore, and waits for them.
func (s *Service) AcquirePermits(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := checkNewSession(r, "hold"); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.AcquirePermits(ctx, permitRequest(r), r.Wait)
}

// EnqueuePermits joins a semaphore's queue without waiting.
func (s *Service) EnqueuePermits(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := checkNewSession(r, "hold"); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.EnqueuePermits(ctx, permitRequest(r))
}

// ReleasePermits releases all permits of a hold.
func (s *Service) ReleasePermits(ctx context.Context, r *Request) (lock.ReleaseResult, error) {
	return s.release(ctx, r, Locks.ReleasePermits)
}

// KeepPermitsAlive keeps a session alive, and returns its hold of a semaphore.
func (s *Service) KeepPermitsAlive(ctx context.Context, r *Request) (lock.Hold, error) {
	if err := requireSession(r); err != nil {
		return lock.Hold{}, err
	}
	return s.Locks.KeepPermitsAlive(ctx, r.Name, r.Session, r.Generation, r.Token)
}

// Semaphore lists the holders and the waiters of a semaphore. With a token, it lists only the hold with that token.
func (s *Service) Semaphore(ctx context.Context, r *Request) (lock.Semaphore, error) {
	return s.Locks.Semaphore(ctx, r.Name, r.Token, r.Limit, r.Read)
}

// SetLimit sets a semaphore's number of permits.
func (s *Service) SetLimit(ctx context.Context, r *Request) (lock.LimitSet, error) {
	if r.PermitLimit == 0 {
		return lock.LimitSet{}, BadInput("limit", "is missing", `give the number of permits, as in {"limit": 3}`)
	}
	return s.Locks.SetLimit(ctx, r.Name, r.PermitLimit)
}
