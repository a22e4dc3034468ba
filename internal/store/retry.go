package store

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// cleanupRetryPause is the time between two attempts of a Retrier.
const cleanupRetryPause = 200 * time.Millisecond

// A Retrier runs cleanup work in the background and repeats it until it succeeds. Its methods are safe
// for concurrent use.
type Retrier struct {
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	log    *slog.Logger

	// A sync.WaitGroup would panic if work starts while Finish waits.
	mu      sync.Mutex // held while work starts, so that Close waits for it
	running int
	idle    chan struct{} // closed when running falls to 0
}

// NewRetrier returns a Retrier that logs rejected work. The caller must Close it.
func NewRetrier(log *slog.Logger) *Retrier {
	r := &Retrier{log: log}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Do runs fn in the background and retries it until fn returns nil, ErrClosed or a [znode.Code]. After
// these two errors, retrying would not help. [Retrier.Close] cancels fn's context.
func (r *Retrier) Do(fn func(ctx context.Context) error) { r.After(0, fn) }

// After is Do after a pause. If Close is called during the pause, fn does not run.
func (r *Retrier) After(pause time.Duration, fn func(ctx context.Context) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return
	}
	if r.running++; r.running == 1 {
		r.idle = make(chan struct{})
	}
	go func() {
		defer r.workEnded()
		if pause > 0 && !clock.Sleep(r.ctx, pause) {
			return
		}
		for r.ctx.Err() == nil {
			err := fn(r.ctx)
			if code, rejected := errors.AsType[znode.Code](err); rejected {
				r.log.Warn("background clean-up was rejected", "err", code)
				return
			}
			if err == nil || errors.Is(err, ErrClosed) {
				return
			}
			clock.Sleep(r.ctx, cleanupRetryPause)
		}
	}()
}

func (r *Retrier) workEnded() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running--; r.running == 0 {
		close(r.idle)
	}
}

// Finish waits until no work runs or ctx ends.
func (r *Retrier) Finish(ctx context.Context) {
	r.mu.Lock()
	running, idle := r.running, r.idle
	r.mu.Unlock()
	if running == 0 {
		return
	}
	select {
	case <-idle:
	case <-ctx.Done():
	}
}

// Close cancels the work and waits until it has ended.
func (r *Retrier) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.Finish(context.Background())
}
