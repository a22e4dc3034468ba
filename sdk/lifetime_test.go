package sdk

import (
	"context"
	"errors"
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
