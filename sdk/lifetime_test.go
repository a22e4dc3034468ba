package sdk

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestWorkEndsAtTheCallersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, late := newFakeCluster(fakeTTL), errors.New("late")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, late)
		defer cancel()
		err := f.client(t).Do(ctx, "x", func(ctx context.Context, _ Token) error {
			<-ctx.Done()
			wantError(t, "Cause", context.Cause(ctx), late)
			return ctx.Err()
		})
		wantError(t, "Do", err, context.DeadlineExceeded)
		if _, queued := f.queue("x"); queued != 0 {
			t.Error("the lock is still held")
		}
	})
}

func TestWorkEndsTogetherWithItsHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(fakeTTL).client(t)
		h := lock(t, c.Mutex("x"))
		work, cancel := h.workContext(unlockedContext{Context: t.Context(), t: t, hold: h})
		h.end(h.missingError())
		wantError(t, "Cause", context.Cause(work), ErrLost)
		cancel(nil)

		late, cancel := h.workContext(t.Context())
		wantError(t, "Cause of work that begins after the loss", context.Cause(late), ErrLost)
		cancel(nil)
		if len(h.work) != 0 {
			t.Errorf("the hold keeps %d contexts", len(h.work))
		}
	})
}

// An unlockedContext must not be used while a hold ends. The context of another hold could deadlock there.
type unlockedContext struct {
	context.Context
	t    *testing.T
	hold *Hold
}

func (c unlockedContext) Done() <-chan struct{} {
	synctest.Wait() // no other goroutine has the mutex
	if c.hold.mu.TryLock() {
		defer c.hold.mu.Unlock()
	} else {
		c.t.Error("the caller's context is used under the hold's mutex")
	}
	return c.Context.Done()
}

func TestCloseWithAnEndedContextGivesUpAfterASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = func(request *wire.Frame) bool { return request.Kind == wire.Close }
		c := f.client(t)
		lock(t, c.Mutex("x"))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began := time.Now()
		err := c.Close(ctx)
		wantError(t, "Close", err, ErrUncertain)
		wantError(t, "Close", err, context.Canceled)
		if took := time.Since(began); took != time.Second {
			t.Errorf("Close took %v; want 1s", took)
		}
	})
}

// No timer has fired yet. Libraries such as net/http read values of the context before they send a request.
func TestWorkEndsAtItsFirstUseOfTheContextAfterASuspend(t *testing.T) {
	for name, use := range map[string]func(context.Context){
		"Value": func(ctx context.Context) { ctx.Value("key") },
		"Err":   func(ctx context.Context) { _ = ctx.Err() },
		"Done":  func(ctx context.Context) { ctx.Done() },
	} {
		synctest.Test(t, func(t *testing.T) {
			var slept atomic.Int64
			c := newFakeCluster(fakeTTL).client(t, func(cfg *config) {
				clock := cfg.clock
				cfg.clock = func() time.Duration { return clock() + time.Duration(slept.Load()) }
			})
			err := c.Do(t.Context(), "x", func(ctx context.Context, _ Token) error {
				child, cancel := context.WithCancel(ctx)
				defer cancel()
				synctest.Wait()
				slept.Store(int64(time.Hour))
				use(ctx)
				wantError(t, "Cause after "+name, context.Cause(child), ErrLost)
				return nil
			})
			wantError(t, "Do", err, ErrLost)
		})
	}
}
