package data_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	membertest.UseFewerRapidChecks()
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

var linearizable = lock.Read{Linearizable: true}

func TestWritesWithoutAGuard(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	a, b := members[0].Data, members[1].Data
	ctx := membertest.StepContext(t)
	_, err := a.Get(ctx, "app/config", linearizable)
	membertest.CheckError(t, "Get without a value", err, data.ErrNotFound)
	_, err = a.Delete(ctx, "app/config", data.AnyVersion, data.Guard{})
	membertest.CheckError(t, "Delete without a value", err, data.ErrNotFound)
	_, err = a.Put(ctx, "app/config", []byte("x"), 0, data.Guard{})
	if e, ok := errors.AsType[*data.VersionError](err); !ok || e.Actual != -1 {
		t.Errorf("Put of version 0 without a value: %v", err)
	}
	v, err := a.Put(ctx, "app/config", []byte("one"), data.AnyVersion, data.Guard{})
	if err != nil || v.Version != 0 || v.Czxid != v.Mzxid || v.Revision == 0 {
		t.Fatalf("the first Put: %+v, %v", v, err)
	}
	v, err = b.Put(ctx, "app/config", nil, 0, data.Guard{})
	if err != nil || v.Version != 1 || v.Mzxid <= v.Czxid {
		t.Fatalf("the second Put: %+v, %v", v, err)
	}
	got, err := members[2].Data.Get(ctx, "app/config", linearizable)
	if err != nil || got.Data == nil || len(got.Data) != 0 || got.Version != 1 || got.Mzxid != v.Mzxid || got.Created.IsZero() {
		t.Errorf("Get: %+v, %v", got, err)
	}
	_, err = a.Put(ctx, "app/config", []byte("two"), 0, data.Guard{})
	if e, ok := errors.AsType[*data.VersionError](err); !ok || e.Actual != 1 || e.Version != 0 {
		t.Errorf("Put of an old version: %v", err)
	}
	_, err = a.Delete(ctx, "app/config", 0, data.Guard{})
	membertest.CheckError(t, "Delete of an old version", err, data.ErrVersionMismatch)
	if _, err := b.Delete(ctx, "app/config", 1, data.Guard{}); err != nil {
		t.Error(err)
	}
	_, err = a.Get(ctx, "app/config", linearizable)
	membertest.CheckError(t, "Get after Delete", err, data.ErrNotFound)
}

func TestOnlyTheHolderWritesWithAGuard(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	m := members[0]
	ctx := membertest.StepContext(t)
	first, err := m.Locks.Acquire(ctx, lock.Request{Name: "jobs/1", Owner: "ann"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	guard := data.Guard{Lock: "jobs/1", Token: first.Token}
	for i, m := range members {
		if v, err := m.Data.Put(ctx, "result", []byte("ann's"), data.AnyVersion, guard); err != nil || int(v.Version) != i {
			t.Fatalf("Put by the holder at %s: %+v, %v", m.Name(), v, err)
		}
	}
	second, err := m.Locks.Enqueue(ctx, lock.Request{Name: "jobs/1", Owner: "ben"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = m.Data.Put(ctx, "result", []byte("ben's"), data.AnyVersion, data.Guard{Lock: "jobs/1", Token: second.Token})
	if e, ok := errors.AsType[*data.NotHolderError](err); !ok || e.Holder.Owner != "ann" || e.Holder.Token != first.Token || e.Token != second.Token {
		t.Errorf("Put by a waiter: %v", err)
	}
	if _, err := m.Locks.Release(ctx, lock.Release{Name: "jobs/1", Session: first.Session}); err != nil {
		t.Fatal(err)
	}
	_, err = members[1].Data.Put(ctx, "result", []byte("late"), data.AnyVersion, guard)
	if e, ok := errors.AsType[*data.NotHolderError](err); !ok || e.Holder.Owner != "ben" || e.Lock != "jobs/1" {
		t.Errorf("Put by a former holder: %v", err)
	}
	// A former holder gets ErrNotHolder even if there is another error.
	_, err = m.Data.Delete(ctx, "nothing", data.AnyVersion, guard)
	membertest.CheckError(t, "Delete by a former holder without a value", err, data.ErrNotHolder)
	if _, err := m.Data.Delete(ctx, "result", data.AnyVersion, data.Guard{Lock: "jobs/1", Token: second.Token}); err != nil {
		t.Error(err)
	}
	if _, err := m.Locks.Release(ctx, lock.Release{Name: "jobs/1", Session: second.Session}); err != nil {
		t.Fatal(err)
	}
	_, err = m.Data.Put(ctx, "result", nil, data.AnyVersion, guard)
	if e, ok := errors.AsType[*data.NotHolderError](err); !ok || e.Holder.Token != 0 {
		t.Errorf("Put with a free lock: %v", err)
	}
	_, err = m.Data.Put(ctx, "result", nil, data.AnyVersion, data.Guard{Lock: "never", Token: 5})
	membertest.CheckError(t, "Put with an unknown lock", err, data.ErrNotHolder)
}

func TestWritesThatAreRejected(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Data.MaxBytes = 10 })
	ctx := membertest.StepContext(t)
	h, err := m.Locks.Acquire(ctx, lock.Request{Name: "held"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	do := func(op znode.Op) {
		t.Helper()
		out, err := m.Store.Do(ctx, &znode.Request{Session: h.Session, Ops: []znode.Op{op}})
		if err != nil || out.Code != znode.OK {
			t.Fatalf("create %s: %v, %v", op.Path, out.Code, err)
		}
	}
	do(znode.Op{Kind: znode.OpCreate, Path: "/ephemeral", ACL: znode.OpenACL, Node: znode.Ephemeral})
	do(znode.Op{Kind: znode.OpCreate, Path: "/parent", ACL: znode.OpenACL})
	do(znode.Op{Kind: znode.OpCreate, Path: "/parent/child", ACL: znode.OpenACL})
	do(znode.Op{Kind: znode.OpCreate, Path: "/readable", ACL: []znode.ACL{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}}})
	do(znode.Op{Kind: znode.OpCreate, Path: "/secret", ACL: []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: "ann:x"}}})
	const delayed = "delayed/x-lock-0000000000" // like a holder in its lock-delay
	do(znode.Op{Kind: znode.OpCreate, Path: "/" + delayed, ACL: znode.OpenACL, Node: znode.TTL, TTL: znode.MaxTTL, Parents: true})
	var contender string
	m.Store.View(func(t *znode.Tree, _ int64) {
		dir, _ := t.Get("/held")
		contender = "held/" + dir.QueueHead().Name()
	})
	for name, want := range map[string]error{
		"held":        data.ErrNotAValue, // a container
		contender:     data.ErrNotAValue,
		"ephemeral":   data.ErrNotAValue,
		delayed:       data.ErrNotAValue,
		"ephemeral/x": data.ErrNotAValue,
		"readable":    znode.ErrNoAuth,
		"readable/x":  znode.ErrNoAuth,
		"secret":      znode.ErrNoAuth,
	} {
		_, err := m.Data.Put(ctx, name, nil, data.AnyVersion, data.Guard{})
		membertest.CheckError(t, "Put of "+name, err, want)
	}
	for name, want := range map[string]error{
		"held": data.ErrNotFound, contender: data.ErrNotAValue, "ephemeral": data.ErrNotAValue, "parent/none": data.ErrNotFound,
		delayed: data.ErrNotAValue,
	} {
		_, err := m.Data.Delete(ctx, name, data.AnyVersion, data.Guard{})
		membertest.CheckError(t, "Delete of "+name, err, want)
	}
	// Names below and above a value do not prevent a write.
	if _, err := m.Data.Delete(ctx, "parent", data.AnyVersion, data.Guard{}); err != nil {
		t.Errorf("Delete of a value above another one: %v", err)
	}
	_, err = m.Data.Get(ctx, "parent", linearizable)
	membertest.CheckError(t, "Get of the deleted value", err, data.ErrNotFound)
	if _, err := m.Data.Get(ctx, "parent/child", linearizable); err != nil {
		t.Errorf("Get of the value below: %v", err)
	}
	if _, err := m.Data.Put(ctx, "held/x", nil, data.AnyVersion, data.Guard{}); err != nil {
		t.Errorf("Put below a lock that is held: %v", err)
	}
	_, err = m.Data.Get(ctx, "secret", linearizable)
	membertest.CheckError(t, "Get of a value with a closed ACL", err, znode.ErrNoAuth)
	admin := &access.Client{Credentials: []znode.Credential{{Scheme: znode.RoleScheme, ID: "admin"}}}
	if _, err := m.Data.Get(access.WithClient(ctx, admin), "secret", linearizable); err != nil {
		t.Errorf("Get of a value with a closed ACL by an admin: %v", err)
	}
	if v, err := m.Data.Get(ctx, "readable", linearizable); err != nil || v.Data != nil {
		t.Errorf("Get of a readable value without data: %+v, %v", v, err)
	}
	_, err = m.Data.Put(ctx, "long", make([]byte, 11), data.AnyVersion, data.Guard{})
	membertest.CheckError(t, "Put of a value that is too long", err, data.ErrTooLong)
	for field, tt := range map[string]struct {
		name    string
		version int32
		guard   data.Guard
	}{
		"name":    {"a//b", data.AnyVersion, data.Guard{}},
		"version": {"a", -3, data.Guard{}},
		"lock":    {"a", data.AnyVersion, data.Guard{Token: 3}},
		"token":   {"a", data.AnyVersion, data.Guard{Lock: "held"}},
	} {
		_, err := m.Data.Put(ctx, tt.name, nil, tt.version, tt.guard)
		if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != field {
			t.Errorf("error = %v; want one about %s", err, field)
		}
	}
}

// TestAgainstAModel makes random writes at three members and compares the results with a map.
func TestAgainstAModel(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	run := 0
	rapid.Check(t, func(r *rapid.T) {
		run++
		ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
		defer cancel()
		base := fmt.Sprintf("model/%d/", run)
		type cell struct {
			data    string
			version int32
		}
		cells := map[string]*cell{}
		var holds []lock.Hold // the holder first, then the waiters
		member := func() *membertest.Member { return rapid.SampledFrom(members).Draw(r, "member") }
		guard := func() (g data.Guard, allowed bool) {
			switch rapid.IntRange(0, 2).Draw(r, "guard") {
			case 0:
				return data.Guard{}, true
			case 1:
				if len(holds) > 0 {
					i := rapid.IntRange(0, len(holds)-1).Draw(r, "hold")
					return data.Guard{Lock: base + "lock", Token: holds[i].Token}, i == 0
				}
			}
			return data.Guard{Lock: base + "lock", Token: 3}, false
		}
		name := func() string { return base + rapid.SampledFrom([]string{"x", "y/z", "y"}).Draw(r, "name") }
		version := func() int32 { return rapid.SampledFrom([]int32{-1, -1, 0, 1, 2}).Draw(r, "version") }
		want := func(c *cell, v int32, allowed bool) error {
			switch {
			case !allowed:
				return data.ErrNotHolder
			case c == nil && v >= 0, c != nil && v >= 0 && v != c.version:
				return data.ErrVersionMismatch
			}
			return nil
		}
		r.Repeat(map[string]func(*rapid.T){
			"acquire": func(*rapid.T) {
				h, err := member().Locks.Enqueue(ctx, lock.Request{Name: base + "lock"})
				if err != nil {
					r.Fatal(err)
				}
				holds = append(holds, h)
			},
			"release": func(*rapid.T) {
				if len(holds) == 0 {
					r.Skip()
				}
				if _, err := member().Locks.Release(ctx, lock.Release{Name: base + "lock", Session: holds[0].Session}); err != nil {
					r.Fatal(err)
				}
				holds = holds[1:]
			},
			"put": func(*rapid.T) {
				n, v := name(), version()
				g, allowed := guard()
				data := rapid.StringN(0, 5, -1).Draw(r, "data")
				_, err := member().Data.Put(ctx, n, []byte(data), v, g)
				if w := want(cells[n], v, allowed); !errors.Is(err, w) {
					r.Fatalf("Put(%s, %d, %+v) = %v; want %v", n, v, g, err, w)
				}
				switch {
				case err != nil:
				case cells[n] == nil:
					cells[n] = &cell{data: data}
				default:
					cells[n].data = data
					cells[n].version++
				}
			},
			"delete": func(*rapid.T) {
				n, v := name(), version()
				g, allowed := guard()
				_, err := member().Data.Delete(ctx, n, v, g)
				w := want(cells[n], v, allowed)
				if allowed && cells[n] == nil {
					w = data.ErrNotFound
				}
				if !errors.Is(err, w) {
					r.Fatalf("Delete(%s, %d, %+v) = %v; want %v", n, v, g, err, w)
				}
				if err == nil {
					delete(cells, n)
				}
			},
			"get": func(*rapid.T) {
				n := name()
				v, err := member().Data.Get(ctx, n, linearizable)
				c := cells[n]
				if (c == nil) != errors.Is(err, data.ErrNotFound) || c != nil && (string(v.Data) != c.data || v.Version != c.version) {
					r.Fatalf("Get(%s) = %+v, %v; want %+v", n, v, err, c)
				}
			},
		})
		for _, h := range holds {
			if _, err := members[0].Sessions.Close(ctx, h.Session, znode.Owner{}); err != nil {
				r.Fatal(err)
			}
		}
	})
}

func TestReadersOfALockWriteWithAGuard(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := membertest.StepContext(t)
	var tokens []lock.Token
	for _, mode := range []lock.Mode{"read", "read", "write"} {
		h, err := m.Locks.Enqueue(ctx, lock.Request{Name: "shared", Mode: mode})
		if err != nil {
			t.Fatal(err)
		}
		tokens = append(tokens, h.Token)
	}
	for i, want := range []error{nil, nil, data.ErrNotHolder} {
		_, err := m.Data.Put(ctx, "state", nil, data.AnyVersion, data.Guard{Lock: "shared", Token: tokens[i]})
		membertest.CheckError(t, fmt.Sprintf("Put by session %d in the queue", i), err, want)
	}
}
