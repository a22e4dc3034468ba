package sdk_test

import (
	"context"
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
)

type releaser interface{ Release() error }

func TestEveryKindOfLockIsFreeAfterRelease(t *testing.T) {
	type take func(ctx context.Context, c *sdk.Client, name string, try bool) (releaser, error)
	mutex := func(opts ...sdk.LockOption) take {
		return func(ctx context.Context, c *sdk.Client, name string, try bool) (releaser, error) {
			if try {
				return c.Mutex(name, opts...).TryLock(ctx)
			}
			return c.Mutex(name, opts...).Lock(ctx)
		}
	}
	for kind, take := range map[string]take{
		"mutex":     mutex(),
		"reentrant": mutex(sdk.WithReentrant(), sdk.WithLockOwner("worker")),
		"read-write": func(ctx context.Context, c *sdk.Client, name string, try bool) (releaser, error) {
			if try {
				return c.RWMutex(name).TryLock(ctx)
			}
			return c.RWMutex(name).RLock(ctx)
		},
		"semaphore": func(ctx context.Context, c *sdk.Client, name string, try bool) (releaser, error) {
			if try {
				return c.Semaphore(name, sdk.WithLimit(2)).TryAcquire(ctx, 2)
			}
			return c.Semaphore(name, sdk.WithLimit(2)).Acquire(ctx, 1)
		},
		"multi": func(ctx context.Context, c *sdk.Client, name string, try bool) (releaser, error) {
			if try {
				return c.MultiLock([]string{name + "-b", name + "-c"}).TryLock(ctx)
			}
			return c.MultiLock([]string{name + "-a", name + "-b"}).Lock(ctx)
		},
	} {
		t.Run(kind, func(t *testing.T) {
			ctx, name := testContext(t), "test/release-"+kind
			c, other := client("one"), client("other")
			defer c.Close(ctx)
			defer other.Close(ctx)
			for i := range 60 {
				h, err := take(ctx, c, name, i%3 == 2)
				if err == nil {
					err = h.Release()
				}
				if err != nil {
					t.Fatalf("cycle %d: %v", i, err)
				}
			}
			if err := c.Close(ctx); err != nil {
				t.Fatal(err)
			}
			if _, err := take(ctx, other, name, true); err != nil {
				t.Errorf("another client's try after Close = %v", err)
			}
		})
	}
}

func TestReleaseCountsForAReentrantLock(t *testing.T) {
	ctx := testContext(t)
	c := client("owner")
	defer c.Close(ctx)
	m := c.Mutex("test/release-twice", sdk.WithReentrant())
	h, err := m.Lock(ctx)
	if err = errors.Join(err, errorOnly(m.Lock(ctx))); err != nil {
		t.Fatal(err)
	}
	if err := h.Release(); err != nil || h.State() != sdk.Held {
		t.Errorf("the first Release = %v, state %v; want nil, held", err, h.State())
	}
	if err := h.Release(); err != nil || h.Err() == nil {
		t.Errorf("the second Release = %v, state %v; want nil, and the end of the hold", err, h.State())
	}
	if next, err := m.Lock(ctx); err != nil || next.Token() <= h.Token() {
		t.Errorf("the next Lock = %v; want a hold with a greater token", err)
	}
}

func TestReleaseOfSeveralLocksFreesTheRestAfterALoss(t *testing.T) {
	ctx := testContext(t)
	c, operator := client("owner"), client("operator")
	defer c.Close(ctx)
	defer operator.Close(ctx)
	h, err := c.MultiLock([]string{"test/release-lost", "test/release-kept"}).Lock(ctx)
	if err = errors.Join(err, operator.ForceRelease(ctx, "test/release-lost", 0, "test")); err != nil {
		t.Fatal(err)
	}
	if err := h.Release(); err != nil && !errors.Is(err, sdk.ErrLost) { // the client may not know of the loss yet
		t.Errorf("Release = %v", err)
	}
	if _, err := c.Mutex("test/release-kept").TryLock(ctx); err != nil {
		t.Errorf("TryLock of the other lock = %v", err)
	}
}
