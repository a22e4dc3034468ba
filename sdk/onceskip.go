package sdk

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
)

// justDialed is the time after Dial in which the call of a job counts as the reason for that Dial.
const justDialed = time.Second

// timeJobCall starts to measure how long the call of a job waits. A program that cron starts during an outage waits in
// Dial, so the time of a Dial that has just returned counts too.
func (c *Client) timeJobCall() (waited func() time.Duration) {
	began := c.cfg.clock()
	if began-c.dialEnded < justDialed {
		began -= c.dialEnded - c.dialBegan
	}
	return func() time.Duration { return c.cfg.clock() - began }
}

// skipWithoutLock returns a *TooSoonError or a *HeldError if the gap was not over when the call began. It does not take
// the lock, so the skip is no hold in the lock's statistics and history. In any doubt it returns nil, and checkGap decides
// under the lock. over is the end of the gap if it was certainly over, and otherwise 0.
func (m *Mutex) skipWithoutLock(ctx context.Context, waited func() time.Duration) (over int64, skip error) {
	if m.cfg.forget { // a write without the lock could follow the job's deletion, and would stay for ever
		return 0, nil
	}
	// With a deadline, these requests wait out an outage, as TryLock would. Otherwise an old call would take the lock only
	// to skip, just when the members return, and a newer call that is due would skip because of that hold.
	ctx, cancel := context.WithTimeout(ctx, math.MaxInt64)
	defer cancel()
	last, err := m.client.dataAt(m.name + job.NotBefore).Get(ctx)
	notBefore, ok := job.ParseNotBefore(last.Data)
	if err != nil || !ok {
		return 0, nil //nolint:nilerr // checkGap reports it
	}
	if m.client.leaderClock.hadReached(time.UnixMilli(notBefore), waited) {
		return notBefore, nil
	}
	now, ok := m.leaderTime(ctx)
	if !ok {
		return 0, nil // the time of the grant decides instead
	}
	if !job.Blocks(time.UnixMilli(notBefore), last.Modified, now, waited()) {
		return notBefore, nil
	}
	if !m.cfg.anySkipReason {
		queue, _ := m.client.queueOf(ctx, m.name) // it only chooses the reason
		if holder, held := queue.Holder(); held {
			return 0, &HeldError{Name: m.name, Holder: holder, Position: queue.Total}
		}
	}
	return 0, &TooSoonError{Name: m.name, NotBefore: time.UnixMilli(notBefore)}
}

// leaderTime writes the job's value LastCheck, because only a write returns the leader's time.
func (m *Mutex) leaderTime(ctx context.Context) (now time.Time, ok bool) {
	lastCheck := m.client.dataAt(m.name + job.LastCheck)
	if stored, err := lastCheck.Get(ctx); err != nil && !errors.Is(err, ErrNoValue) || !job.Blank(stored.Data) {
		return time.Time{}, false // the data of another program stays
	}
	check, err := lastCheck.Put(ctx, nil, repeatable)
	if err != nil {
		return time.Time{}, false
	}
	m.client.leaderClock.set(check.Modified)
	return check.Modified, true
}

// checkGap returns an error unless the last run's gap was over when the call began. The hold has just been granted.
// over is the result of skipWithoutLock.
func (h *Hold) checkGap(ctx context.Context, waited func() time.Duration, over int64) error {
	untilGrant := waited()
	data := h.session.client.dataAt(h.name + job.NotBefore)
	switch last, err := data.Get(ctx); {
	case errors.Is(err, ErrNoValue): // the first run
	case err != nil:
		return err
	case !job.Blank(last.Data):
		notBefore, ok := job.ParseNotBefore(last.Data)
		if !ok {
			return &InputError{
				Field: "name", Problem: fmt.Sprintf("has the data %.40q at %s, which is not a time in milliseconds", last.Data, quoteName(data.path)),
				Fix: "delete that data, or give the job another name",
			}
		}
		// A late response to the grant makes the call seem older than it is. That must not revive a gap that was over:
		// the other machines have skipped because of this hold, so none would run the job. But the gap must be over at the
		// grant, because the leader's clock may have been corrected since the early check has read it.
		age := untilGrant
		if notBefore == over {
			age = 0
		}
		if job.Blocks(time.UnixMilli(notBefore), last.Modified, h.since, age) {
			return &TooSoonError{Name: h.name, NotBefore: time.UnixMilli(notBefore)}
		}
	}
	if h.cfg.forget && untilGrant > job.ForgetMargin { // the leader forgets no job while its lock is held
		return fmt.Errorf("%w: the call has waited for %v, so the cluster may have forgotten a run meanwhile; check whether the job has run",
			ErrUnavailable, untilGrant.Round(time.Second))
	}
	return nil
}
