package lock_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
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
		_, err := m.Locks.AcquireAll(ctx, []string{"other/" + name, name}, lock.Request{}, 0)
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
	"value": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Data.Put(ctx, name, nil, data.AnyVersion, data.Guard{})
		return err
	},
	"double barrier": func(ctx context.Context, m *membertest.Member, name string) error {
		_, err := m.Barriers.Enter(ctx, barrier.Entry{Name: name, Count: 1}, 0)
		return err
	},
}

// TestNamesLikeContendersAreIndependent uses names with a part that looks like a contender of the lock above it.
func TestNamesLikeContendersAreIndependent(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	hex := strings.Repeat("0123456789abcdef", 2)
	locks := 0
	for _, below := range []string{
		"release-1766722286", "block-0000123456", "lock-0000000000", "unlock-20261226041500/step", "_c_sharp", "x-latch-0000000001",
		"x-__READ__0000000001", "_c_01234567-0123-0123-0123-0123456789ab-lock-0000000000", hex + "__lock__0000000000/x", hex + "__rlock__0000000000",
	} {
		for what, create := range creators {
			locks++
			above := fmt.Sprint("job", locks)
			err := create(ctx, m, above+"/"+below)
			if persistent := what == "barrier" || what == "value"; persistent && strings.HasSuffix(below, "__rlock__0000000000") {
				if err == nil || !strings.Contains(err.Error(), "rename") {
					t.Errorf("%s with the name of kazoo's persistent waiters: %v", what, err)
				}
			} else if err != nil {
				t.Errorf("%s of %s: %v", what, below, err)
			}
			if _, err := m.Locks.Acquire(ctx, lock.Request{Name: above}, 0); err != nil {
				t.Errorf("the lock above the %s of %s: %v", what, below, err)
			}
		}
	}
	// Such a name can be a value while it has names below it.
	const name = "chain/block-0000123456"
	acquire(t, m, lock.Request{Name: name + "/x"})
	if _, err := m.Data.Put(ctx, name, []byte("v"), data.AnyVersion, data.Guard{}); err != nil {
		t.Errorf("write: %v", err)
	}
	if _, err := m.Data.Delete(ctx, name, data.AnyVersion, data.Guard{}); err != nil {
		t.Errorf("delete: %v", err)
	}
}

// A ZooKeeper client can write data into a container. That makes it a value and a closed barrier.
func TestDataInAContainerCanBeDeleted(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	for name, remove := range map[string]func(string) error{
		"value": func(name string) error {
			_, err := m.Data.Delete(ctx, name, data.AnyVersion, data.Guard{})
			return err
		},
		"barrier": func(name string) error {
			_, err := m.Barriers.Remove(ctx, name)
			return err
		},
	} {
		h := acquire(t, m, lock.Request{Name: name + "/child"})
		membertest.SubmitAsZooKeeper(t, m, h.Session, znode.Op{Kind: znode.OpSetData, Path: "/" + name, Data: []byte("hello"), Version: -1})
		if err := remove(name); err != nil {
			t.Errorf("remove the %s: %v", name, err)
		}
		_, err := m.Data.Get(ctx, name, lock.Read{})
		is(t, "read of the "+name, err, data.ErrNotFound)
		if q := queue(t, m, name+"/child"); len(q.Contenders) != 1 {
			t.Errorf("the lock below the %s: %+v", name, q)
		}
	}
}

func TestNameWithTooManyPartsNamesTheLimit(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	for what, create := range creators {
		if err := create(patient(t), m, strings.Repeat("a/", 65)+"a"); err == nil || !strings.Contains(err.Error(), "at most 64 parents") {
			t.Errorf("%s: %v", what, err)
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
			if kept, err := m.Locks.KeepAlive(ctx, name, id, 0, 0); err != nil || kept.State != lock.Held {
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
