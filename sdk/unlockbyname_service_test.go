package sdk_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestUnlockByNameAfterALossLeavesTheNextHold(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	locks := newNamedLocks(c)
	wantBlocked := func(l *namedLocks, who string) {
		t.Helper()
		short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		if err := l.Lock(short, name); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Lock of %s = %v; want it to wait", who, err)
		}
	}
	if err := errors.Join(locks.Lock(ctx, name), c.ForceRelease(ctx, name, 0, "test")); err != nil {
		t.Fatal(err)
	}
	<-locks.taken[name].hold.Lost()
	next := make(chan error, 1)
	go func() { next <- locks.Lock(ctx, name) }()
	wantBlocked(locks, "another goroutine")
	if err := locks.Unlock(ctx, name); !errors.Is(err, sdk.ErrLost) {
		t.Errorf("Unlock of the lost hold = %v; want ErrLost", err)
	}
	if err := <-next; err != nil {
		t.Fatal(err)
	}
	elsewhere := newNamedLocks(c)
	wantBlocked(elsewhere, "another instance")
	if err := locks.Unlock(ctx, name); err != nil {
		t.Errorf("Unlock of the next hold = %v", err)
	}
	if n := len(locks.taken) + len(elsewhere.taken); n != 0 {
		t.Errorf("%d local locks remain; want none", n)
	}
}
