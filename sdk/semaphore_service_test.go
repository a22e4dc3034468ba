package sdk_test

import (
	"context"
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func TestForcedReleaseTakesThePermitsOfOneHold(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	c := client("host-7")
	defer c.Close(ctx)
	pool := c.Semaphore("lost", sdk.WithLimit(4))
	taken, err := pool.Acquire(ctx, 2)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := pool.Acquire(ctx, 2)
	if err != nil {
		t.Fatal(err)
	}
	if err := pool.ForceRelease(ctx, taken.Token(), "maintenance"); err != nil {
		t.Fatal(err)
	}
	select {
	case <-taken.Lost():
	case <-ctx.Done():
		t.Fatal("the loss was not reported")
	}
	lost, ok := errors.AsType[*sdk.LostError](taken.Err())
	if !ok || lost.Cause != sdk.CauseForced || lost.Reason != "maintenance" || lost.Name != "lost" || lost.Token != taken.Token() {
		t.Errorf("the hold was lost with %v", taken.Err())
	}
	if kept.State() != sdk.Held {
		t.Errorf("the other hold is %v", kept.State())
	}
	if err := kept.Unlock(ctx); err != nil {
		t.Error(err)
	}
}

func TestCancelledAcquireLeavesTheQueue(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	c := client("host-7")
	defer c.Close(ctx)
	var seen sdk.Wait
	began := make(chan struct{})
	pool := c.Semaphore("gives up", sdk.WithLimit(1), sdk.OnWait(func(w sdk.Wait) {
		if seen.Name == "" {
			seen = w
			close(began)
		}
	}))
	hold, err := pool.Acquire(ctx, 1)
	if err != nil {
		t.Fatal(err)
	}
	waits, giveUp := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		_, err := pool.Acquire(waits, 1)
		done <- err
	}()
	<-began
	giveUp()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("the cancelled Acquire = %v; want Canceled", err)
	}
	if seen.Position != 1 || seen.Holder.Token != hold.Token() || seen.Holder.Owner != "host-7" {
		t.Errorf("OnWait reported %+v", seen)
	}
	if err := hold.Unlock(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := pool.Acquire(ctx, 1); err != nil { // succeeds only if the cancelled request has left the queue
		t.Error(err)
	}
}

func TestSemaphoreRejectsBadInput(t *testing.T) {
	ctx := t.Context()
	c := client("host-7")
	defer c.Close(context.Background())
	for name, f := range map[string]func() error{
		"0 permits":  func() error { _, err := c.Semaphore("x").Acquire(ctx, 0); return err },
		"limit 0":    func() error { _, err := c.Semaphore("x", sdk.WithLimit(0)).Acquire(ctx, 1); return err },
		"SetLimit 0": func() error { return c.Semaphore("x").SetLimit(ctx, 0) },
		"a bad name": func() error { _, err := c.Semaphore("/x", sdk.WithLimit(1)).Acquire(ctx, 1); return err },
	} {
		if err := f(); !errors.Is(err, sdk.ErrInput) {
			t.Errorf("%s: %v; want ErrInput", name, err)
		}
	}
}
