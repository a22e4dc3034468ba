package lock_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/barrier"
	"github.com/lockkeeper/lockkeeper/data"
	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/znode"
)

// creators are the requests that create the znode that they name.
var creators = map[string]func(ctx context.Context, m *membertest.Member, name string) error{
	"acquire": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Locks.Acquire(ctx, lock.Request{Name: name}, 0)
		return err
	},
	"enqueue": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Locks.Enqueue(ctx, lock.Request{Name: name, Mode: lock.ModeRead})
		return err
	},
	"acquire of several": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Locks.AcquireAll(ctx, []string{"other", name}, lock.Request{}, 0)
		return err
	},
	"campaign": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Elections.Campaign(ctx, lock.Request{Name: name}, 0)
		return err
	},
	"permits": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Locks.AcquirePermits(ctx, lock.PermitRequest{Request: lock.Request{Name: name}, Limit: 2}, 0)
		return err
	},
	"limit": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Locks.SetLimit(ctx, name, 2)
		return err
	},
	"barrier": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Barriers.Set(ctx, name, "", "")
		return err
	},
	"double barrier": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Barriers.Enter(ctx, barrier.Entry{Name: name, Count: 1}, 0)
		return err
	},
}

// TestNamesLikeContendersAreRejected uses names with a part that ZooKeeper clients would treat as a
// contender of the lock above it.
func TestNamesLikeContendersAreRejected(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	hex := strings.Repeat("0123456789abcdef", 2)
	for _, name := range []string{
		"job/lock-0000000001", "job/lock-0000000001/x", "job/x/block-1734567890/y", "job/x-latch-0000000001",
		"job/" + hex + "__lock__0000000001", "job/" + hex + "__rlock__0000000001", "job/x-__READ__0000000001",
		"job/x-__WRIT__0000000001", "job/x-lease-0000000001", "job/_c_x",
	} {
		for what, create := range creators {
			err := create(ctx, m, name)
			e, ok := errors.AsType[*lease.InputError](err)
			if !ok || e.Field != "name" || !strings.Contains(e.Problem, "part") || !strings.Contains(e.Fix, "rename") {
				t.Errorf("%s of %s: %v", what, name, err)
				continue
			}
			parts := strings.Split(e.Fix, `"`)
			if advised := parts[len(parts)-2]; znode.IsRecipeName(advised) {
				t.Errorf("%s: the suggested part %q is rejected, too", name, advised)
			}
		}
		_, err := m.Data.Put(ctx, name, nil, data.AnyVersion, data.Guard{})
		is(t, "value "+name, err, data.ErrNotAValue)
	}
	for i, name := range []string{"lock-0000000001", "account-lock-0012345678/x", "job/lock-000000001", "job/lock-0000000001x"} {
		if err := creators["acquire"](ctx, m, name); err != nil {
			t.Errorf("%d: acquire of %s: %v", i, name, err)
		}
	}
}

// TestExistingNamesLikeContendersWork uses names that look like contenders for znodes that exist, because an
// earlier version or a ZooKeeper client created them.
func TestExistingNamesLikeContendersWork(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	id := session(t, m)
	for _, kind := range []znode.Kind{znode.Container, znode.Persistent} {
		job := "job-" + kind.String()
		old := job + "/lock-0000000001"
		membertest.SubmitAsZooKeeper(t, m, id,
			znode.Op{Kind: znode.OpCreate, Path: "/" + job, ACL: znode.OpenACL, Node: kind},
			znode.Op{Kind: znode.OpCreate, Path: "/" + old, ACL: znode.OpenACL, Node: kind})
		for _, name := range []string{old, old + "/x", job} {
			h := acquire(t, m, lock.Request{Name: name, Session: id})
			if _, err := m.Locks.Acquire(ctx, lock.Request{Name: name}, 0); !errors.Is(err, lock.ErrHeld) {
				t.Errorf("second acquire of %s: %v", name, err)
			}
			if q := queue(t, m, name); len(q.Contenders) != 1 || q.Contenders[0].Token != h.Token {
				t.Errorf("queue of %s: %+v", name, q)
			}
			if kept, err := m.Locks.KeepAlive(ctx, name, id, 0); err != nil || kept.State != lock.Held {
				t.Errorf("keepalive of %s: %+v, %v", name, kept, err)
			}
		}
		page, err := m.Locks.List(ctx, job, "", 10, lock.Read{Linearizable: true})
		if err != nil || len(page.Locks) != 3 {
			t.Errorf("list: %+v, %v", page, err)
		}
		for _, name := range []string{job, old, old + "/x"} {
			release(t, m, lock.Release{Name: name, Session: id})
		}
	}
	if _, err := m.Data.Put(ctx, "job-persistent/lock-0000000001", []byte("v"), data.AnyVersion, data.Guard{}); err != nil {
		t.Errorf("write: %v", err)
	}
}
