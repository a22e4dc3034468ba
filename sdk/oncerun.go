package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
)

// A RunResult says what became of a run of a scheduled job.
type RunResult string

// The results. Only [Client.LastRun] reports the last two.
const (
	RunSucceeded  RunResult = job.Succeeded
	RunFailed     RunResult = job.Failed
	RunHung       RunResult = job.Hung       // a time limit or a progress check has ended it
	RunLost       RunResult = job.Lost       // it has lost its lock
	RunNotStarted RunResult = job.NotStarted // its work never began, so it does not count
	RunUnknown    RunResult = job.Unknown    // its scheduler reports no result, or it has no record, as with [Mutex.TryLockOnce]

	RunRunning RunResult = job.Running // it still holds its lock
	RunDied    RunResult = job.Died    // it has recorded no end: its process or machine died, or it was cut off
)

// A Run is a run of a scheduled job that [Mutex.StartRun] has allowed.
type Run struct {
	hold    *Hold
	record  job.Record
	granted time.Duration // when the hold was granted, by the client's clock
	hasGap  bool          // the run has stored its gap
}

// StartRun is [Mutex.TryLockOnce], and also records the run for [Client.LastRun]. After the work, call [Run.Finish] and
// then unlock [Run.Hold]. [Client.Once] does all of that for a function.
//
// If a scheduler requires a lock through an interface of its own, lock with StartRun, not with [Mutex.TryLock]. To unlock,
// call Finish with [RunUnknown], because the scheduler does not report whether the task succeeded. Then unlock the hold.
// RunUnknown does not count as a success, so do not combine it with [WithExpect].
func (m *Mutex) StartRun(ctx context.Context, gap time.Duration) (*Run, error) {
	r := new(Run)
	hold, err := m.startJob(ctx, gap, func(h *Hold) error { return r.begin(ctx, h, gap) })
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(causeOfEnd(ctx), hold.Err()); err != nil {
		if finishErr := r.finishWithTimeout(ctx, RunNotStarted); finishErr != nil {
			err = fmt.Errorf("%w: %w", ErrUncertain, err)
		}
		_ = hold.unlockWithTimeout(ctx) // without an answer, the release continues in the background
		return nil, annotate("start job", m.name, err)
	}
	return r, nil
}

// begin stores the record and then the gap of a run with this hold. So a run that is cut off with its gap stored counts as
// dead. After a cancellation or a loss, it may return nil without a gap.
func (r *Run) begin(ctx context.Context, h *Hold, gap time.Duration) error {
	host, _ := os.Hostname()
	r.hold, r.granted = h, h.session.client.cfg.clock()
	r.record = job.Record{Token: int64(h.token), Host: host, StartMS: h.since.UnixMilli(), NotBeforeMS: h.endOfGap(gap)}
	r.record.Forget = h.cfg.forget
	writeCtx, cancel := delayCancellation(ctx, unlockTimeout) // only a write that has its answer can be undone
	defer cancel()
	// The job also runs without a record. But the gap of a job to forget would stay for ever without the mark.
	if err := r.recordStart(writeCtx); err != nil && r.record.Forget {
		return err
	}
	if errors.Is(ctx.Err(), context.Canceled) || h.Err() != nil {
		return nil
	}
	err := h.storeGap(writeCtx, gap)
	r.hasGap = err == nil
	return err
}

// delayCancellation returns a context that ends at the deadline of ctx, or this long after ctx was cancelled.
func delayCancellation(ctx context.Context, delay time.Duration) (context.Context, context.CancelFunc) {
	delayed, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			select {
			case <-time.After(delay):
			case <-delayed.Done():
			}
		}
		cancel(context.Cause(ctx))
	})
	return withDeadlineOf{delayed, ctx.Deadline}, func() {
		stop()
		cancel(nil)
	}
}

// withDeadlineOf reports the deadline of another context, so that the client's request timeout does not replace it.
type withDeadlineOf struct {
	context.Context

	deadline func() (time.Time, bool)
}

func (c withDeadlineOf) Deadline() (time.Time, bool) { return c.deadline() }

// recordStart replaces the record of the last run, and takes over its last success. The data of another program stays.
func (r *Run) recordStart(ctx context.Context) error {
	data := r.data(job.LastRun)
	last, err := data.Get(ctx)
	previous := job.ParseRecord(last.Data)
	switch {
	case matchesAny(err, ErrTooLarge, ErrNotPermitted), previous.Token == 0 && !job.Blank(last.Data):
		return nil
	case err != nil && !errors.Is(err, ErrNoValue):
		return err // a write would erase the last success
	}
	r.record.LastSuccessMS = previous.LastSuccessMS
	_, err = data.Put(ctx, r.record.Encode(), IfHeld(r.hold))
	return err
}

// Hold returns the run's hold of the job's lock.
func (r *Run) Hold() *Hold { return r.hold }

func (r *Run) data(suffix string) *Data { return r.hold.session.client.dataAt(r.hold.name + suffix) }

// A LastRun describes the last run of a scheduled job. Times are by the service's clock, and zero if there are none.
type LastRun struct {
	Summary     string // all other fields, as one line for people
	Result      RunResult
	Host        string
	Started     time.Time
	Ended       time.Time
	ExitCode    int       // of the job's program; 0: it has succeeded, or there is none
	LastSuccess time.Time // the end of the last run that has recorded a success
	NotBefore   time.Time // the end of the gap
}

// LastRun returns the last run of the job called name, by any client; see [Client.Once]. The error matches
// [ErrNoValue] if the job has never run.
func (c *Client) LastRun(ctx context.Context, name string) (LastRun, error) {
	name = c.cfg.prefix.fullName(name)
	s, err := job.Reader{
		Value: func(suffix string) ([]byte, error) {
			v, err := c.dataAt(name + suffix).Get(ctx)
			if errors.Is(err, ErrNoValue) {
				return nil, nil
			}
			return v.Data, err
		},
		Holder: func() (int64, error) {
			queue, err := c.queueOf(ctx, name)
			holder, _ := queue.Holder()
			return int64(holder.Token), err
		},
	}.Status()
	if s == nil {
		return LastRun{}, annotate("read the last run of", name, cmp.Or(err, ErrNoValue))
	}
	return LastRun{
		Summary: s.Summary, Result: RunResult(s.Result), Host: s.Host, Started: s.Started, Ended: s.Ended,
		ExitCode: s.ExitCode, LastSuccess: s.LastSuccess, NotBefore: s.NotBefore,
	}, nil
}
