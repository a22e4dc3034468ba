package lock

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// BeginAcquire is the first half of [Locker.Acquire], for a request with ClientKeepsAlive. It only queues the request:
// the caller must call Flush after one or several such calls. onAnswer must not block; see [store.Store.Begin].
//
// If ctx has ended, BeginAcquire does not block: it fails if it would have to wait for this member's tree. After an error,
// the request has had no effect.
func (l *Locker) BeginAcquire(ctx context.Context, r *Request, wait time.Duration, onAnswer func()) (acquire.Begun[Hold], error) {
	return l.beginAcquire(ctx, r, wait, false, onAnswer)
}

// BeginEnqueue is BeginAcquire for [Locker.Enqueue].
func (l *Locker) BeginEnqueue(ctx context.Context, r *Request, onAnswer func()) (acquire.Begun[Hold], error) {
	return l.beginAcquire(ctx, r, 0, true, onAnswer)
}

// BeginRelease is BeginAcquire for [Locker.Release].
func (l *Locker) BeginRelease(ctx context.Context, r *Release, onAnswer func()) (acquire.Begun[ReleaseResult], error) {
	release, err := l.prepareRelease(ctx, attempt.Lock, r)
	if err != nil {
		return nil, err
	}
	return release, l.core.BeginRelease(ctx, &release.Release, onAnswer)
}

// Flush sends the requests of BeginAcquire, BeginEnqueue and BeginRelease on their way together.
func (l *Locker) Flush() { l.store.Flush() }

func (l *Locker) beginAcquire(ctx context.Context, r *Request, wait time.Duration, ticket bool, onAnswer func()) (acquire.Begun[Hold], error) {
	a, err := l.prepare(ctx, []string{r.Name}, r, wait == 0 && !ticket, ticket)
	if err != nil {
		return nil, err
	}
	return &begunAcquire{l, a, wait}, l.core.Begin(ctx, &a.Acquisition, onAnswer)
}

type begunAcquire struct {
	locker      *Locker
	acquisition *acquisition
	wait        time.Duration
}

func (b *begunAcquire) Poll() (hold Hold, ok bool) {
	var holds [1]Hold
	if b.locker.core.Poll(&b.acquisition.Acquisition) == attempt.Granted {
		ok, _ = b.locker.readHolds(b.acquisition, attempt.Granted, holds[:]) // Finish reports why the hold is gone
	}
	return holds[0], ok
}

func (b *begunAcquire) Finish(ctx context.Context) (Hold, error) {
	return b.locker.acquireOne(ctx, b.acquisition, b.wait)
}
