package sdk

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func rejectAcquires(f *fakeCluster) {
	f.reject = func(r *wire.Frame) *wire.Frame {
		switch r.Kind {
		case wire.Acquire, wire.AcquireAll, wire.AcquirePermits, wire.Enqueue, wire.EnqueuePermits, wire.Campaign:
			return &wire.Frame{Code: wire.CodeTooManyWaiters}
		}
		return nil
	}
}

func TestRecipesRejectUnsupportedOptions(t *testing.T) {
	options := map[string]LockOption{
		"WithReentrant": WithReentrant(), "WithLockDelay": WithLockDelay(time.Second), "WithCompatAll": WithCompatAll(),
		"WithCompatLatch": WithCompatLatch(), "WithDeadlock": WithDeadlock(DeadlockRefuse), "WithLimit": WithLimit(2),
		"WithPriority": WithPriority(1), "WithoutHandOver": WithoutHandOver(),
	}
	locks := []string{"WithReentrant", "WithLockDelay", "WithCompatAll", "WithDeadlock"}
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		rejectAcquires(f)
		c := f.client(t)
		s, ctx := c.Session(), t.Context()
		for _, r := range []struct {
			name     string
			supports []string // names of options
			acquire  func(o LockOption) error
		}{
			{"Mutex", locks, func(o LockOption) error { _, err := s.Mutex("x", o).TryLock(ctx); return err }},
			{"Mutex, enqueue", locks, func(o LockOption) error { _, err := c.Mutex("x", o).Enqueue(ctx); return err }},
			{"RWMutex", locks, func(o LockOption) error { _, err := s.RWMutex("x", o).TryRLock(ctx); return err }},
			{"MultiLock", locks[1:], func(o LockOption) error { _, err := s.MultiLock([]string{"x"}, o).TryLock(ctx); return err }},
			{"Semaphore", []string{"WithLimit"}, func(o LockOption) error { _, err := s.Semaphore("x", o).TryAcquire(ctx, 1); return err }},
			{"Semaphore, enqueue", []string{"WithLimit"}, func(o LockOption) error { _, err := c.Semaphore("x", o).Enqueue(ctx, 1); return err }},
			{
				"Election",
				[]string{"WithLockDelay", "WithCompatAll", "WithCompatLatch", "WithDeadlock", "WithPriority", "WithoutHandOver"},
				func(o LockOption) error { _, err := s.Election("x", o).TryCampaign(ctx, ""); return err },
			},
		} {
			for name, o := range options {
				err := r.acquire(o)
				e, rejected := errors.AsType[*InputError](err)
				supported := strings.Contains(strings.Join(r.supports, " ")+" ", name+" ")
				switch {
				case supported && rejected:
					t.Errorf("%s rejects %s: %v", r.name, name, err)
				case supported:
					wantError(t, r.name+" with "+name, err, ErrTooManyWaiters)
				case !rejected:
					t.Errorf("%s accepts %s: %v", r.name, name, err)
				case !strings.Contains(e.Fix, name):
					t.Errorf("%s, %s: %v does not name the option", r.name, name, err)
				}
			}
		}
	})
}

// Options for all locks of a client are checked too, except WithDeadlock for semaphores.
func TestRecipesRejectUnsupportedClientOptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		rejectAcquires(f)
		c := f.client(t, WithLockOptions(WithReentrant()))
		_, err := c.Semaphore("x").TryAcquire(t.Context(), 1)
		wantError(t, "a reentrant semaphore", err, ErrInput)
		_, err = c.Election("x").TryCampaign(t.Context(), "")
		wantError(t, "a reentrant election", err, ErrInput)

		c = f.client(t, WithLockOptions(WithDeadlock(DeadlockRefuse)))
		_, err = c.Semaphore("x").TryAcquire(t.Context(), 1)
		wantError(t, "a semaphore with a common WithDeadlock", err, ErrTooManyWaiters)
	})
}

func TestDeadlockModeDependsOnTheLockOwner(t *testing.T) {
	for _, tt := range []struct {
		name string
		opts []LockOption
		want string
	}{
		{"default", nil, "report"},
		{"WithLockOwner", []LockOption{WithLockOwner("worker 7")}, "refuse"},
		{"WithDeadlock", []LockOption{WithDeadlock(DeadlockRefuse)}, "refuse"},
		{"both options", []LockOption{WithDeadlock(DeadlockReport), WithLockOwner("worker 7")}, "report"},
	} {
		c := newLockConfig(mutexRecipe, nil, tt.opts)
		if got := c.deadlockMode(); got != tt.want || c.validate() != nil {
			t.Errorf("%s: mode %q, error %v; want %q", tt.name, got, c.validate(), tt.want)
		}
	}
	if newLockConfig(mutexRecipe, nil, []LockOption{WithDeadlock("maybe")}).validate() == nil {
		t.Error("an unknown mode is accepted")
	}
}
