package election

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A freshness records when the tree, this member's copy of all znodes, was last confirmed to be up to date: a Sync
// that started at syncedAt has returned, so the tree has everything that was committed before syncedAt.
type freshness struct {
	running  bool          // checkFreshness is running
	syncedAt time.Duration // time since the machine started, by [clock.Boot]
	synced   bool          // a Sync has succeeded; syncedAt is valid
	checked  chan struct{} // closed and replaced after each Sync, whether it succeeded or not
}

// remaining returns for how long after now, a time of [clock.Boot], the last confirmation is still valid.
// If the result is not above 0, the tree may be out of date.
func (f *freshness) remaining(now, staleAfter time.Duration) time.Duration {
	if !f.synced {
		return 0
	}
	return f.syncedAt + staleAfter - now
}

func (e *Elections) startChecksLocked() {
	if e.freshness.running {
		return
	}
	e.freshness.running = true
	e.wg.Go(e.checkFreshness)
}

// checkFreshness syncs the tree every CheckInterval until no observers are left or e is closed.
func (e *Elections) checkFreshness() {
	tick := time.Tick(e.cfg.CheckInterval)
	for {
		started := clock.Boot()
		ctx, cancel := context.WithTimeout(e.ctx, e.cfg.StaleAfter)
		err := e.store.Sync(ctx)
		cancel()
		e.mu.Lock()
		if err == nil {
			e.freshness.syncedAt, e.freshness.synced = started, true
		}
		close(e.freshness.checked)
		e.freshness.checked = make(chan struct{})
		if e.numObservers == 0 || e.ctx.Err() != nil {
			e.freshness.running = false
			e.mu.Unlock()
			return
		}
		e.mu.Unlock()
		select {
		case <-tick:
		case <-e.ctx.Done(): // the next iteration returns
		}
	}
}
