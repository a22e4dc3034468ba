package sdk

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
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

// Once runs a job that several machines have in their schedules on only one of them. It calls f while it holds the lock
// called name, like [Client.Do]. It skips the job, and returns false and nil, if the lock is held, or if the gap after
// the start of the last run is not over. Choose gap above the differences between the machines' clocks, and below the
// job's interval. A run counts even if f fails or the process dies.
//
// ran reports whether Once has called f. If so, err is as for Do. Otherwise err is nil or an error of
// [Mutex.TryLockOnce].
func (c *Client) Once(ctx context.Context, name string, gap time.Duration, f func(ctx context.Context, token Token) error, opts ...LockOption) (ran bool, err error) {
	hold, err := c.Mutex(name, opts...).TryLockOnce(ctx, gap)
	switch {
	case matchesAny(err, ErrHeld, ErrTooSoon):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, hold.run(ctx, f)
}

// TryLockOnce is [Mutex.TryLock] for a scheduled job; see [Client.Once]. After it has returned a hold, all calls for this
// name fail with a [*TooSoonError] until gap has passed since the grant, by the service's clock. It stores that time as
// the [Data] "NAME/not-before", which outlives the process. Use the name only for this job: ZooKeeper's lock recipes can
// mistake that znode for a waiter.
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

// startGap records that a run of the job begins with this hold, unless the last run's gap is not over. The value is a
// Unix time in milliseconds, as decimal text. The clients in other languages share it.
func (h *Hold) startGap(ctx context.Context, gap time.Duration) error {
	data := h.session.client.Data(h.name + "/not-before")
	switch last, err := data.Get(ctx); {
	case errors.Is(err, ErrNoValue): // the first run
	case err != nil:
		return err
	default:
		notBefore, err := strconv.ParseInt(strings.TrimSpace(string(last.Data)), 10, 64)
		if err != nil {
			return &InputError{
				Field: "name", Problem: fmt.Sprintf("has the data %.40q at %s, which is not a time in milliseconds", last.Data, quoteName(data.path)),
				Fix: "delete that data, or give the job another name",
			}
		}
		if notBefore > h.since.UnixMilli() {
			return &TooSoonError{Name: h.name, NotBefore: time.UnixMilli(notBefore)}
		}
	}
	notBefore := h.since.Add(gap).Add(time.Millisecond - 1).UnixMilli() // rounded up
	_, err := data.Put(ctx, strconv.AppendInt(nil, notBefore, 10), IfHeld(h))
	return err
}
