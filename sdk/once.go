package sdk

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/job"
)

// ErrTooSoon means that the gap after the start of a job's last run is not over. See [TooSoonError].
var ErrTooSoon = errors.New("the job has run recently")

// A TooSoonError reports when a job may start again. It matches [ErrTooSoon].
type TooSoonError struct {
	Name      string
	NotBefore time.Time // by the service's clock
}

func (e *TooSoonError) Error() string {
	return fmt.Sprintf("%v, and may not start again before %s", ErrTooSoon, e.NotBefore.Format(time.RFC3339))
}

// Is reports whether target is [ErrTooSoon].
func (e *TooSoonError) Is(target error) bool { return target == ErrTooSoon }

// WithRetryFailed lets a job start again within its gap after a run with the result [RunFailed]. That run ends its gap
// for all clients, unless its hold is over by then. Only [Client.Once] and [Mutex.StartRun] use the option.
func WithRetryFailed() LockOption { return func(c *lockConfig) { c.retryFailed = true } }

// Once runs a job that several machines have in their schedules on only one of them. It calls f while it holds the lock
// called name, like [Client.Do]. It skips the job, and returns false and nil, if the lock is held, or if the gap after
// the start of the last run is not over. Choose gap above the differences between the machines' clocks, and below the
// job's interval. A run counts even if the process dies and, without [WithRetryFailed], if f fails. Once records the
// run for [Client.LastRun], but not the text of f's error.
//
// ran reports whether Once has called f. If so, err is as for Do. Otherwise err is nil or an error of
// [Mutex.StartRun].
func (c *Client) Once(ctx context.Context, name string, gap time.Duration, f func(ctx context.Context, token Token) error, opts ...LockOption) (ran bool, err error) {
	run, err := c.Mutex(name, opts...).StartRun(ctx, gap)
	switch {
	case matchesAny(err, ErrHeld, ErrTooSoon):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, run.hold.run(ctx, func(ctx context.Context, token Token) error {
		succeeded := false // also after a panic
		defer func() {
			_ = run.finishWithTimeout(ctx, resultOf(run.hold, succeeded)) // the caller needs the job's own result
		}()
		err := f(ctx, token)
		succeeded = err == nil
		return err
	})
}

// resultOf returns the result of a run whose function has ended.
func resultOf(h *Hold, succeeded bool) RunResult {
	switch err := h.Err(); {
	case matchesAny(err, ErrMaxHold, ErrNoProgress):
		return RunHung
	case err != nil:
		return RunLost
	case succeeded:
		return RunSucceeded
	}
	return RunFailed
}

// TryLockOnce is [Mutex.TryLock] for a scheduled job; see [Client.Once]. After it has returned a hold, all calls for this
// name fail with a [*TooSoonError] until gap has passed since the grant, by the service's clock. It stores that time as
// the [Data] "NAME/not-before", which outlives the process. Use the name only for this job: ZooKeeper's lock recipes can
// mistake that znode for a waiter. Unlike [Mutex.StartRun], it does not record the run.
//
// If the error matches [ErrUncertain], the run may count although the caller has no hold. [WithReentrant] is not
// supported.
func (m *Mutex) TryLockOnce(ctx context.Context, gap time.Duration) (*Hold, error) {
	switch {
	case gap <= 0:
		return nil, &InputError{Field: "gap", Problem: fmt.Sprintf("%v is not above 0", gap), Fix: "pass a time below the job's interval, such as 5*time.Minute"}
	case m.cfg.reentrant: // two goroutines would share one hold, and both could run the job
		return nil, &InputError{Field: "Reentrant", Problem: "is not supported by Once", Fix: "leave WithReentrant out"}
	}
	if err := m.cfg.validate(); err != nil { // a skip must not hide it
		return nil, annotate("start job", m.name, err)
	}
	if err := m.skipWithoutLock(ctx); err != nil {
		return nil, annotate("start job", m.name, err)
	}
	hold, err := m.TryLock(ctx)
	if err != nil {
		return nil, err
	}
	if err := hold.startGap(ctx, gap); err != nil {
		_ = hold.unlockWithTimeout(ctx) // without an answer, the release continues in the background
		return nil, annotate("start job", m.name, err)
	}
	return hold, nil
}

// skipWithoutLock returns a *TooSoonError or a *HeldError if the gap is not over. It does not take the lock, so the skip
// is no hold in the lock's statistics and history. In any doubt it returns nil, and startGap decides under the lock.
func (m *Mutex) skipWithoutLock(ctx context.Context) (skip error) {
	last, err := m.client.Data(m.name + job.NotBefore).Get(ctx)
	notBefore, ok := job.ParseNotBefore(last.Data)
	if err != nil || !ok {
		return nil //nolint:nilerr // startGap reports it
	}
	// Only a write returns the leader's time.
	check, err := m.client.Data(m.name+job.LastCheck).Put(ctx, nil)
	if err != nil || !job.Blocks(time.UnixMilli(notBefore), last.Modified, check.Modified) {
		return nil //nolint:nilerr // the time of the grant decides instead
	}
	queue, _ := m.client.Queue(ctx, m.name) // it only chooses the reason
	if holder, held := queue.Holder(); held {
		return &HeldError{Name: m.name, Holder: holder, Position: queue.Total}
	}
	return &TooSoonError{Name: m.name, NotBefore: time.UnixMilli(notBefore)}
}

// startGap stores the end of the gap that begins with this hold, unless the last run's gap is not over.
func (h *Hold) startGap(ctx context.Context, gap time.Duration) error {
	data := h.session.client.Data(h.name + job.NotBefore)
	switch last, err := data.Get(ctx); {
	case errors.Is(err, ErrNoValue): // the first run
	case err != nil:
		return err
	default:
		notBefore, ok := job.ParseNotBefore(last.Data)
		if !ok {
			return &InputError{
				Field: "name", Problem: fmt.Sprintf("has the data %.40q at %s, which is not a time in milliseconds", last.Data, quoteName(data.path)),
				Fix: "delete that data, or give the job another name",
			}
		}
		if job.Blocks(time.UnixMilli(notBefore), last.Modified, h.since) {
			return &TooSoonError{Name: h.name, NotBefore: time.UnixMilli(notBefore)}
		}
	}
	_, err := data.Put(ctx, strconv.AppendInt(nil, h.endOfGap(gap), 10), IfHeld(h))
	return err
}

// endOfGap returns the end of a gap that begins with this hold, in Unix milliseconds and rounded up.
func (h *Hold) endOfGap(gap time.Duration) int64 {
	return h.since.Add(gap).Add(time.Millisecond - 1).UnixMilli()
}
