package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// WithWait limits how long Lock, RLock, Acquire, Do and RDo wait for the lock. Unlike a deadline on the context of Do, it
// never limits the work. Without the option, these calls wait until their context ends.
//
// After d, the call leaves the queue. Its error is a [*HeldError] or, for a [Semaphore], matches [ErrNoPermits]. The error
// matches [ErrUnavailable] instead if no member has queued the request, or if the member has stopped answering, because
// the lock may then be free. With 0, the call tries once, like TryLock, and waits for the answer for at most the time of
// [WithRequestTimeout].
//
// A request handler combines the option with [context.WithoutCancel], so that its caller cannot interrupt the work:
//
//	err := c.Mutex("orders/42", sdk.WithWait(2*time.Second)).Do(context.WithoutCancel(r.Context()), ship)
//
// [Mutex], [RWMutex], [MultiLock] and [Semaphore] support this option. It does not affect their tries and tickets.
// Elections, scheduled jobs and [Client.Locker] reject it with an [*InputError], but ignore it in [WithLockOptions].
func WithWait(d time.Duration) LockOption {
	return func(c *lockConfig) {
		if c.wait, c.restricted = &d, c.restricted|waitOption; d < 0 {
			c.invalid = &InputError{Field: "Wait", Problem: "is negative", Fix: "pass 0 to try once, or leave the option out for no limit"}
		}
	}
}

// errWaitOver is the cause with which the limit of WithWait ends a request's context.
var errWaitOver = errors.New("the wait is over")

// request is [Mutex.requestInSession] with the limit of [WithWait]. The member does not get that limit, because the wait must
// also end in an outage, and must not begin again after a reconnect.
func (m *Mutex) request(ctx context.Context, f *wire.Frame) (*call, error) {
	if m.cfg.wait == nil || f.WaitMS == 0 { // a try and an enqueue do not wait for the holder
		return m.requestInSession(ctx, f)
	}
	if *m.cfg.wait == 0 {
		f.WaitMS = 0
	}
	limit := cmp.Or(*m.cfg.wait, m.client.cfg.requestTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errWaitOver)
	defer cancel()
	k, err := m.requestInSession(ctx, f)
	if !errors.Is(err, errWaitOver) {
		return k, err
	}
	switch w := m.client.confirmedWait(k); {
	case w == nil:
		return nil, fmt.Errorf("%w: no answer after %v", ErrUnavailable, limit)
	case f.Permits > 0:
		return nil, &PermitsError{Err: ErrNoPermits, Name: m.name, Permits: int(f.Permits), Limit: m.cfg.limit}
	default:
		return nil, w.heldError()
	}
}

// confirmedWait returns the last report of the wait of k, which has given up. It returns nil if there is none, or if the
// client could have missed the grant since. k may be nil.
func (c *Client) confirmedWait(k *call) *Wait {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k == nil || k.session.phase != sessionAttached || c.stream == nil || c.stream.overdue {
		return nil
	}
	return k.lastWait
}

// waitIn returns the place in a queue that a member reports for the call in f.
func (k *call) waitIn(f *wire.Frame) *Wait {
	return &Wait{
		Name: cmp.Or(f.Name, k.frame.Name), Position: int(f.Position), Holder: firstContender(f),
		ExpectedWait: time.Duration(f.ExpectedMS) * time.Millisecond,
	}
}

// limitsWait reports whether the call requests a lock that has the option WithWait.
func (k *call) limitsWait() bool { return k.cfg != nil && k.cfg.wait != nil }

func (w *Wait) heldError() *HeldError {
	return &HeldError{Name: w.Name, Holder: w.Holder, Position: w.Position, ExpectedWait: w.ExpectedWait}
}
