package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestRetrierRepeatsUntilSuccessOrFinalError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, failed := NewRetrier(slog.New(slog.DiscardHandler)), errors.New("failed")
		var succeeds, closed, rejected, canceled int
		r.Do(func(context.Context) error {
			if succeeds++; succeeds < 3 {
				return failed
			}
			return nil
		})
		r.Do(func(context.Context) error { closed++; return ErrClosed })
		r.Do(func(context.Context) error { rejected++; return fmt.Errorf("leave: %w", znode.ErrNoAuth) })
		r.Do(func(ctx context.Context) error {
			canceled++
			<-ctx.Done()
			return failed
		})
		time.Sleep(time.Minute)
		r.Close()
		r.Do(func(context.Context) error { closed++; return nil })
		if succeeds != 3 || closed != 1 || rejected != 1 || canceled != 1 {
			t.Errorf("functions ran %d, %d, %d and %d times; want 3, 1, 1 and 1", succeeds, closed, rejected, canceled)
		}
	})
}

// A member's drain waits for its clean-ups while timers and late answers start further ones.
func TestRetrierTakesWorkWhileFinishWaits(t *testing.T) {
	r := NewRetrier(slog.New(slog.DiscardHandler))
	defer r.Close()
	const count = 10_000
	var done atomic.Int64
	go func() {
		for range count {
			r.Do(func(context.Context) error { done.Add(1); return nil })
			runtime.Gosched()
		}
	}()
	for done.Load() < count {
		r.Finish(t.Context())
		runtime.Gosched()
	}

	r.After(10*time.Millisecond, func(context.Context) error { done.Add(1); return nil })
	if r.Finish(t.Context()); done.Load() != count+1 {
		t.Error("Finish has returned before the last work")
	}
}
