package barrier_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A lock below a barrier's name stays held while the barrier is closed and opened.
func TestBarrierAboveALock(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	hold := func(name string) lock.Hold {
		t.Helper()
		h, err := m.Locks.Acquire(ctx, lock.Request{Name: name}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	for _, lockFirst := range []bool{true, false} {
		name := map[bool]string{true: "deploy", false: "release"}[lockFirst]
		var h lock.Hold
		if lockFirst {
			h = hold(name + "/x")
		}
		if s, err := m.Barriers.Wait(ctx, name, 0, nil); err != nil || s.Closed {
			t.Fatalf("Wait before the barrier was closed: %+v, %v", s, err)
		}
		if s, err := m.Barriers.Set(ctx, name, "ann", "test"); err != nil || s.Repeated {
			t.Fatalf("Set: %+v, %v", s, err)
		}
		if !lockFirst {
			h = hold(name + "/x")
		}
		waits, done := make(chan struct{}), make(chan error, 1)
		go func() {
			_, err := m.Barriers.Wait(ctx, name, forever, func() { close(waits) })
			done <- err
		}()
		membertest.Receive(t, "the wait of Wait", waits)
		if s, err := m.Barriers.Remove(ctx, name); err != nil || s.Repeated {
			t.Fatalf("Remove: %+v, %v", s, err)
		}
		if err := membertest.Receive(t, "the result of Wait", done); err != nil {
			t.Error(err)
		}
		if kept, err := m.Locks.KeepAlive(ctx, name+"/x", h.Session, 0, 0); err != nil || kept.State != lock.Held {
			t.Errorf("the lock below the barrier: %+v, %v", kept, err)
		}
	}
}

// Programs may register ephemeral znodes in the barrier's directory. They neither open the barrier nor
// prevent closing it, even if its name is "ready".
func TestBarrierBesideEphemerals(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	id := membertest.OpenSession(t, m)
	register := func(name string) {
		t.Helper()
		asZooKeeperClient(t, m, id, znode.Op{Kind: znode.OpCreate, Path: "/workers/" + name, ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true})
	}
	register("host1")
	if _, err := m.Barriers.Set(ctx, "workers/ready", "", ""); err != nil {
		t.Fatal(err)
	}
	register("host2")
	_, err := m.Barriers.Wait(ctx, "workers/ready", 0, nil)
	is(t, "Wait at the closed barrier", err, barrier.ErrClosed)
	if _, err := m.Barriers.Remove(ctx, "workers/ready"); err != nil {
		t.Error(err)
	}
}

// Holders of locks at or below the double barrier's name do not count as participants.
func TestDoubleBarrierAboveLocks(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	for _, name := range []string{"start/x", "start/y/z", "start/ready", "start"} {
		if _, err := m.Locks.Acquire(ctx, lock.Request{Name: name, Compat: lock.CompatAll}, 0); err != nil {
			t.Fatal(err)
		}
	}
	_, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "start", Count: 2}, 0)
	is(t, "Enter of one participant of two", err, barrier.ErrClosed)
	done := make(chan error, 2)
	for _, id := range []string{"a", "b"} {
		go func() {
			_, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "start", ID: id, Count: 2}, forever)
			done <- err
		}()
	}
	for range 2 {
		if err := membertest.Receive(t, "the result of Enter", done); err != nil {
			t.Error(err)
		}
	}
	d, err := m.Barriers.DoubleBarrier(ctx, "start", 10, lock.Read{Linearizable: true})
	if err != nil || d.Total != 2 || len(d.Participants) != 2 || !d.Open {
		t.Errorf("the double barrier: %+v, %v", d, err)
	}
}
