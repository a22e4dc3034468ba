package service

import (
	"context"
	"errors"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// errNeedsDo means that a request cannot be split into two halves. Clients never get this error.
var errNeedsDo = errors.New("the request must be carried out with Do")

// BeginAcquire is the first half of [Do] with [Service.Acquire], for a request with a session and ClientKeepsAlive; see
// [lock.Locker.BeginAcquire]. After an error, the request has had no effect, and Do can still carry it out.
func (s *Service) BeginAcquire(ctx context.Context, r *Request) (acquire.Begun[lock.Hold], error) {
	locker, err := s.checkBegin(ctx, r)
	if err != nil {
		return nil, err
	}
	return locker.BeginAcquire(ctx, &r.Request, r.Wait, r.OnAnswer)
}

// BeginEnqueue is BeginAcquire for [Service.Enqueue].
func (s *Service) BeginEnqueue(ctx context.Context, r *Request) (acquire.Begun[lock.Hold], error) {
	locker, err := s.checkBegin(ctx, r)
	if err != nil {
		return nil, err
	}
	return locker.BeginEnqueue(ctx, &r.Request, r.OnAnswer)
}

// BeginRelease is BeginAcquire for [Service.Release]. It fails unless the holder itself releases.
func (s *Service) BeginRelease(ctx context.Context, r *Request) (acquire.Begun[lock.ReleaseResult], error) {
	locker, err := s.checkBegin(ctx, r)
	if err != nil {
		return nil, err
	}
	if r.Force || r.Generation == 0 {
		return nil, errNeedsDo
	}
	if client := access.ClientOf(ctx); client != nil {
		if session, open, _ := s.findSession(ctx, r.Session); !open || !mayUse(client, &session) { // Do reports the error
			return nil, errNeedsDo
		}
	}
	release := releaseOf(r)
	return locker.BeginRelease(ctx, &release, r.OnAnswer)
}

// Flush sends the requests that were begun on their way together.
func (s *Service) Flush() {
	if locker, ok := s.Locks.(*lock.Locker); ok {
		locker.Flush()
	}
}

// Finish is the second half of [Do]; see [acquire.Begun].
func Finish[T any](ctx context.Context, s *Service, b acquire.Begun[T]) (T, error) {
	result, err := b.Finish(ctx)
	s.hideCycle(ctx, err)
	return result, err
}

func (s *Service) checkBegin(ctx context.Context, r *Request) (*lock.Locker, error) {
	locker, ok := s.Locks.(*lock.Locker) // a wrapper must see each request, so it takes the way through Do
	if !ok || r.Session == 0 || !r.ClientKeepsAlive {
		return nil, errNeedsDo
	}
	return locker, s.check(ctx, r)
}
