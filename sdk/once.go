package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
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

// WithExpect stores that a job must succeed at least once in every d, which must be above its gap. The cluster raises a
// notice if it does not, even if no program calls the job any more. Each call stores d before it runs or skips the job.
// If that fails, the client logs a warning and continues. A call without the option, or with 0, leaves the stored time:
// to retire the job, delete the [Data] "NAME/expect". Only [Client.Once] and [Mutex.StartRun] use the option.
func WithExpect(d time.Duration) LockOption { return func(c *lockConfig) { c.expect = d } }

// WithForget makes the cluster delete a job's data ten minutes after its gap has ended. Use it for a job with a new name
// for each key, such as "mail/order-42". It excludes [WithExpect]. A call that has waited for more than five minutes
// fails with [ErrUnavailable] instead of running the job. Only [Client.Once] and [Mutex.StartRun] use the option.
func WithForget() LockOption { return func(c *lockConfig) { c.forget = true } }

// Once runs a job that several machines have in their schedules on only one of them. It calls f while it holds the lock
// called name, like [Mutex.Do]. It skips the job, and returns false and nil, if the lock is held, or if the gap after
// the start of the last run was not over when the call began. A run counts even if the process dies and, without
// [WithRetryFailed], if f fails. Once records the run for [Client.LastRun], as [Run.Finish] does, but not the text of
// f's error.
//
// Once waits for a member until ctx ends. After an outage, it runs the job only if no other machine has. A call that
// directly follows [Dial] begins with that Dial.
//
// For a schedule by the clock, choose half of its shortest interval as gap, and at most two hours, unless the machines'
// time zones or delays differ by more. Choose nine tenths if each machine counts the interval from its own start.
//
// ran reports whether Once has called f. If so, err is as for Do. Otherwise err is nil or an error of
// [Mutex.StartRun].
func (c *Client) Once(ctx context.Context, name string, gap time.Duration, f func(ctx context.Context, token Token) error, opts ...LockOption) (ran bool, err error) {
	m := c.Mutex(name, opts...)
	m.cfg.anySkipReason = true
	run, err := m.StartRun(ctx, gap)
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
// name that begin within gap of the grant, by the service's clock, fail with a [*TooSoonError]. It stores the gap's end as
// the [Data] "NAME/not-before", which outlives the process. Use the name only for this job: ZooKeeper's lock recipes can
// mistake that znode for a waiter. Unlike [Mutex.StartRun], it does not record the run.
//
// If the error matches [ErrUncertain], the run may count although the caller has no hold. [WithReentrant] is not
// supported, nor are [WithExpect] and [WithForget], which need the record.
func (m *Mutex) TryLockOnce(ctx context.Context, gap time.Duration) (*Hold, error) {
	const needsRecord = "needs a record of the run, which TryLockOnce does not write"
	switch {
	case m.cfg.expect != 0:
		return nil, &InputError{Field: "Expect", Problem: needsRecord, Fix: "call StartRun or Once"}
	case m.cfg.forget:
		return nil, &InputError{Field: "Forget", Problem: needsRecord, Fix: "call StartRun or Once"}
	}
	return m.startJob(ctx, gap, func(h *Hold) error { return h.storeGap(ctx, gap) })
}

// checkJob returns an error if the options do not fit a job with this gap.
func (c *lockConfig) checkJob(gap time.Duration) error {
	switch {
	case gap <= 0:
		return &InputError{Field: "gap", Problem: fmt.Sprintf("%v is not above 0", gap), Fix: "pass a time below the job's interval, such as 5*time.Minute"}
	case c.reentrant: // two goroutines would share one hold, and both could run the job
		return &InputError{Field: "Reentrant", Problem: "is not supported by Once", Fix: "leave WithReentrant out"}
	case c.restricted&waitOption != 0:
		return &InputError{Field: "Wait", Problem: "is not supported by a job, which is skipped if its lock is held", Fix: "leave WithWait out"}
	case c.expect != 0 && c.forget:
		return &InputError{Field: "Forget", Problem: "excludes WithExpect, because a forgotten job cannot be overdue", Fix: "leave one of them out"}
	case c.expect != 0 && c.expect.Truncate(time.Millisecond) <= gap:
		return &InputError{Field: "Expect", Problem: fmt.Sprintf("%v is not above the gap of %v", c.expect, gap), Fix: "pass more than the job's longest interval plus its run time"}
	}
	return nil
}

// announceJob checks the job's options, and stores its expectation.
func (m *Mutex) announceJob(ctx context.Context, gap time.Duration) error {
	if err := m.cfg.checkJob(gap); err != nil {
		return err
	}
	if err := cmp.Or(m.cfg.validate(), m.client.cfg.prefix.checkName(m.name)); err != nil { // a skip must not hide it
		return annotate("start job", m.name, err)
	}
	if err := m.storeExpectation(ctx); err != nil && ctx.Err() == nil {
		m.client.cfg.waitLog.Warn("the job's expectation is not stored", "job", m.name, "err", err)
	}
	return nil
}

// startJob takes the job's lock. If the last gap is over, it calls begin, which stores the next one.
func (m *Mutex) startJob(ctx context.Context, gap time.Duration, begin func(*Hold) error) (*Hold, error) {
	waited := m.client.timeJobCall()
	if err := m.announceJob(ctx, gap); err != nil {
		return nil, err
	}
	over, err := m.skipWithoutLock(ctx, waited)
	if err != nil {
		return nil, annotate("start job", m.name, err)
	}
	hold, err := m.TryLock(ctx)
	if err != nil {
		return nil, err
	}
	err = hold.checkGap(ctx, waited, over)
	if err == nil {
		err = begin(hold)
	}
	if err != nil {
		_ = hold.unlockWithTimeout(ctx) // without an answer, the release continues in the background
		return nil, annotate("start job", m.name, err)
	}
	return hold, nil
}

// storeExpectation stores the time of WithExpect. It leaves an equal one, because the time of the write shows since when
// the job is expected.
func (m *Mutex) storeExpectation(ctx context.Context) error {
	if m.cfg.expect == 0 {
		return nil
	}
	data := m.client.dataAt(m.name + job.Expect)
	stored, err := data.Get(ctx)
	switch expect := job.ParseExpect(stored.Data); {
	case err != nil && !errors.Is(err, ErrNoValue):
		return err
	case expect == 0 && !job.Blank(stored.Data):
		return fmt.Errorf("%s has other data; delete it, or give the job another name", quoteName(data.path))
	case expect == m.cfg.expect.Truncate(time.Millisecond):
		return nil
	}
	_, err = data.Put(ctx, job.EncodeExpect(m.cfg.expect), repeatable)
	return err
}

// storeGap stores the end of the gap that begins with this hold.
func (h *Hold) storeGap(ctx context.Context, gap time.Duration) error {
	_, err := h.session.client.dataAt(h.name+job.NotBefore).Put(ctx, strconv.AppendInt(nil, h.endOfGap(gap), 10), IfHeld(h))
	return err
}

// endOfGap returns the end of a gap that begins with this hold, in Unix milliseconds and rounded up.
func (h *Hold) endOfGap(gap time.Duration) int64 {
	return h.since.Add(gap).Add(time.Millisecond - 1).UnixMilli()
}
