package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/job"
)

// A RunResult says what became of a run of a scheduled job.
type RunResult string

// The results. Only [Client.LastRun] reports the last three.
const (
	RunSucceeded  RunResult = job.Succeeded
	RunFailed     RunResult = job.Failed
	RunHung       RunResult = job.Hung       // a time limit or a progress check has ended it
	RunLost       RunResult = job.Lost       // it has lost its lock
	RunNotStarted RunResult = job.NotStarted // its work never began, so it does not count

	RunRunning RunResult = job.Running // it still holds its lock
	RunDied    RunResult = job.Died    // it has recorded no end: its process or machine died, or it was cut off
	RunUnknown RunResult = job.Unknown // ShedLock has run it, or it has no record, as with [Mutex.TryLockOnce]
)

// A Run is a run of a scheduled job that [Mutex.StartRun] has allowed.
type Run struct {
	hold    *Hold
	record  job.Record
	granted time.Duration // when the hold was granted, by the client's clock
}

// StartRun is [Mutex.TryLockOnce], and also records the run for [Client.LastRun]. After the work, call [Run.Finish] and
// then unlock [Run.Hold]. [Client.Once] does all of that for a function.
func (m *Mutex) StartRun(ctx context.Context, gap time.Duration) (*Run, error) {
	r := new(Run)
	hold, err := m.startJob(ctx, gap, func(h *Hold) error { return r.begin(ctx, h, gap) })
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(context.Cause(ctx), hold.Err()); err != nil {
		if finishErr := r.finishWithTimeout(ctx, RunNotStarted); finishErr != nil {
			err = fmt.Errorf("%w: %w", ErrUncertain, err)
		}
		_ = hold.unlockWithTimeout(ctx) // without an answer, the release continues in the background
		return nil, annotate("start job", m.name, err)
	}
	return r, nil
}

// begin stores the gap and the record of a run with this hold.
func (r *Run) begin(ctx context.Context, h *Hold, gap time.Duration) error {
	host, _ := os.Hostname()
	r.hold, r.granted = h, h.session.client.cfg.clock()
	r.record = job.Record{Token: int64(h.token), Host: host, StartMS: h.since.UnixMilli(), NotBeforeMS: h.endOfGap(gap)}
	r.record.Forget = h.cfg.forget
	if r.record.Forget { // a gap without the mark would stay for ever
		if err := r.recordStart(ctx); err != nil {
			return err
		}
		return h.storeGap(ctx, gap)
	}
	err := h.storeGap(ctx, gap)
	if err == nil {
		_ = r.recordStart(ctx) // the job also runs without a record
	}
	return err
}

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

// Finish records the end of the run. Call it once, after all work has ended and before Unlock, also if the hold is
// lost. exitCode is that of the job's program, or 0.
//
// Finish also ends the gap if result is [RunNotStarted], or if it is [RunFailed] or [RunHung] with [WithRetryFailed]. That
// needs the hold. After an error, the gap may remain, and the run may count as [RunDied].
func (r *Run) Finish(ctx context.Context, result RunResult, exitCode int) error {
	var gapErr error
	switch result {
	case RunSucceeded, RunLost:
	case RunNotStarted:
		gapErr = r.endGap(ctx)
	case RunFailed, RunHung:
		if r.hold.cfg.retryFailed {
			gapErr = r.endGap(ctx)
		}
	default:
		return &InputError{Field: "result", Problem: fmt.Sprintf("%q is not the end of a run", result), Fix: "pass a result such as RunSucceeded or RunFailed"}
	}
	return errors.Join(gapErr, r.recordEnd(ctx, result, exitCode))
}

// finishWithTimeout is Finish for at most unlockTimeout, even if ctx has ended.
func (r *Run) finishWithTimeout(ctx context.Context, result RunResult) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
	defer cancel()
	return r.Finish(ctx, result, 0)
}

// endGap lets the job start again. The guard keeps a late request from ending the gap of a later run. It does not delete
// the value: a new one would start at version 0 again, which a late 'lockkeeper once --reset' may expect.
func (r *Run) endGap(ctx context.Context) error {
	_, err := r.data(job.NotBefore).Put(ctx, []byte("0"), IfHeld(r.hold))
	return err
}

// recordEnd completes the run's record, unless a later run has replaced it. The write depends on the record's version
// and not on the hold, so that it can report a loss.
func (r *Run) recordEnd(ctx context.Context, result RunResult, exitCode int) error {
	record, data := r.record, r.data(job.LastRun)
	record.Result, record.ExitCode = string(result), exitCode
	record.EndMS = record.StartMS + (r.hold.session.client.cfg.clock() - r.granted).Milliseconds()
	if result == RunSucceeded {
		record.LastSuccessMS = record.EndMS
	}
	stored, err := data.Get(ctx)
	if err == nil && job.ParseRecord(stored.Data).Token == record.Token {
		conditions := []WriteOption{IfVersion(stored.Version)}
		if record.Forget && record.EndMS > record.NotBeforeMS+job.ForgetMargin.Milliseconds() {
			conditions = append(conditions, IfHeld(r.hold)) // the record of a later run could have the same version
		}
		_, err = data.Put(ctx, record.Encode(), conditions...)
	}
	// The record is deleted, replaced, another program's, or written by an attempt whose answer was lost.
	if matchesAny(err, ErrNoValue, ErrVersion, ErrTooLarge) {
		return nil
	}
	return err
}

func (r *Run) data(suffix string) *Data { return r.hold.session.client.Data(r.hold.name + suffix) }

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
	s, err := job.Reader{
		Value: func(suffix string) ([]byte, error) {
			v, err := c.Data(name + suffix).Get(ctx)
			if errors.Is(err, ErrNoValue) {
				return nil, nil
			}
			return v.Data, err
		},
		Holder: func() (int64, error) {
			queue, err := c.Queue(ctx, name)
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
