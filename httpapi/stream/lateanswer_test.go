package stream_test

import (
	"context"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// lateLocks ends each hold of the lock or semaphore "lost" by force, between its grant and the answer.
type lateLocks struct{ *lock.Locker }

func (l lateLocks) lose(ctx context.Context, h lock.Hold, err error) (lock.Hold, error) {
	if err != nil || h.Name != "lost" {
		return h, err
	}
	release := l.Release
	if h.Permits > 0 {
		release = l.ReleasePermits
	}
	_, err = release(ctx, lock.Release{Name: h.Name, Token: h.Token, Force: true})
	return h, err
}

func (l lateLocks) Acquire(ctx context.Context, r lock.Request, wait time.Duration) (lock.Hold, error) {
	h, err := l.Locker.Acquire(ctx, r, wait)
	return l.lose(ctx, h, err)
}

func (l lateLocks) Enqueue(ctx context.Context, r lock.Request) (lock.Hold, error) {
	h, err := l.Locker.Enqueue(ctx, r)
	return l.lose(ctx, h, err)
}

func (l lateLocks) AwaitNotify(ctx context.Context, ticket string, wait time.Duration, own bool, onWait func(string)) (lock.Hold, error) {
	h, err := l.Locker.AwaitNotify(ctx, ticket, wait, own, onWait)
	return l.lose(ctx, h, err)
}

func (l lateLocks) AcquirePermits(ctx context.Context, r lock.PermitRequest, wait time.Duration) (lock.Hold, error) {
	h, err := l.Locker.AcquirePermits(ctx, r, wait)
	return l.lose(ctx, h, err)
}

func (l lateLocks) EnqueuePermits(ctx context.Context, r lock.PermitRequest) (lock.Hold, error) {
	h, err := l.Locker.EnqueuePermits(ctx, r)
	return l.lose(ctx, h, err)
}

func (l lateLocks) AcquireAll(ctx context.Context, names []string, r lock.Request, wait time.Duration) ([]lock.Hold, error) {
	holds, err := l.Locker.AcquireAll(ctx, names, r, wait)
	for _, h := range holds {
		_, err = l.lose(ctx, h, err)
	}
	return holds, err
}

// A client ignores HOLD_LOST for a token that it does not know yet, so it would keep a hold that a later answer grants.
func TestNoAnswerGrantsAHoldWhoseLossWasPushed(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serveConfig(t, m, func(cfg *stream.Config) { cfg.Service.Locks = lateLocks{m.Locks} })
	for name, request := range map[string]wire.Frame{
		"ACQUIRE":         {Kind: wire.Acquire, Name: "lost"},
		"ENQUEUE":         {Kind: wire.Enqueue, Name: "lost"},
		"AWAIT":           {Kind: wire.Await},
		"ACQUIRE_ALL":     {Kind: wire.AcquireAll, Names: []string{"first", "lost", "third"}},
		"ACQUIRE_PERMITS": {Kind: wire.AcquirePermits, Name: "lost", PermitLimit: 1},
		"ENQUEUE_PERMITS": {Kind: wire.EnqueuePermits, Name: "lost", PermitLimit: 1},
	} {
		t.Run(name, func(t *testing.T) {
			p, session := dialWithSession(t, url)
			request.Session = session
			if request.Kind == wire.Await {
				h, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: "lost", Session: lease.ID(session)})
				if err != nil {
					t.Fatal(err)
				}
				request.Ticket = h.Ticket
			}
			p.mustFail(request, wire.CodeHoldLost)
			p.waitPush(wire.HoldLost)
			p.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: name}) // other holds are granted
		})
	}
}
