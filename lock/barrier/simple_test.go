package barrier_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestWaitReturnsWhenTheBarrierIsRemoved(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	a, b := members[0].Barriers, members[1].Barriers
	ctx := patient(t)
	if s, err := b.Wait(ctx, "gate", forever, nil); err != nil || s.Closed {
		t.Fatalf("Wait before the barrier was closed: %+v, %v", s, err)
	}
	set, err := a.Set(ctx, "gate", "ann", "test")
	if err != nil || !set.Closed || set.Repeated || set.Since.IsZero() {
		t.Fatalf("Set: %+v, %v", set, err)
	}
	// Other members see the closed barrier at once.
	_, err = b.Wait(ctx, "gate", 0, nil)
	if e, ok := errors.AsType[*barrier.ClosedError](err); !ok || e.Owner != "ann" || e.Name != "gate" || !e.Since.Equal(set.Since) {
		t.Errorf("Wait without a wait: %v", err)
	}
	_, err = b.Wait(ctx, "gate", 10*time.Millisecond, nil)
	is(t, "Wait for 10 ms", err, barrier.ErrClosed)
	if s, err := b.Set(ctx, "gate", "ben", "test"); err != nil || !s.Repeated || s.Owner != "ann" {
		t.Errorf("the second Set: %+v, %v", s, err)
	}

	waits, done := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := b.Wait(ctx, "gate", forever, func() { close(waits) })
		done <- err
	}()
	membertest.Receive(t, "the wait of Wait", waits)
	if s, err := members[2].Barriers.Remove(ctx, "gate"); err != nil || s.Closed || s.Repeated {
		t.Errorf("Remove: %+v, %v", s, err)
	}
	if err := membertest.Receive(t, "the result of Wait", done); err != nil {
		t.Error(err)
	}
	if s, err := a.Remove(ctx, "gate"); err != nil || !s.Repeated {
		t.Errorf("the second Remove: %+v, %v", s, err)
	}
	if s, err := b.Get(ctx, "gate", lock.Read{Linearizable: true}); err != nil || s.Closed {
		t.Errorf("Get: %+v, %v", s, err)
	}
}

func TestWaitReturnsIfTheBarrierWasOpenForAMoment(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	closeGate := func() {
		if _, err := m.Barriers.Set(ctx, "gate", "ann", "test"); err != nil {
			t.Fatal(err)
		}
	}
	closeGate()
	// onWait runs in the goroutine of Wait, which therefore reads the barrier only after both changes.
	s, err := m.Barriers.Wait(ctx, "gate", forever, func() {
		if _, err := m.Barriers.Remove(ctx, "gate"); err != nil {
			t.Fatal(err)
		}
		closeGate()
	})
	if err != nil || s.Closed || s.Name != "gate" || s.Revision == 0 {
		t.Errorf("Wait while the barrier was opened and closed again: %+v, %v", s, err)
	}

	_, err = m.Barriers.Wait(ctx, "gate", 10*time.Millisecond, func() {
		out, err := m.Store.Do(ctx, &znode.Request{Ops: []znode.Op{
			{Kind: znode.OpDelete, Path: "/gate", Version: -1}, {Kind: znode.OpCreate, Path: "/gate", ACL: znode.OpenACL},
		}})
		if err != nil || out.Code != znode.OK {
			t.Fatal(out.Code, err)
		}
	})
	is(t, "Wait while one transaction replaced the barrier's znode", err, barrier.ErrClosed)
}

// Wait finds both its wake-up and its timeout ready, and Go chooses between them at random.
func TestWaitLooksAgainWhenItsTimeRunsOut(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	for range 20 {
		if _, err := m.Barriers.Set(ctx, "gate", "ann", "test"); err != nil {
			t.Fatal(err)
		}
		s, err := m.Barriers.Wait(ctx, "gate", time.Nanosecond, func() {
			if _, err := m.Barriers.Remove(ctx, "gate"); err != nil {
				t.Fatal(err)
			}
		})
		if err != nil || s.Closed {
			t.Fatalf("Wait at a barrier that has been opened: %+v, %v", s, err)
		}
	}
}

func TestWaitEndsWithItsContext(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	if _, err := m.Barriers.Set(patient(t), "gate", "", ""); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(patient(t))
	waits, done := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := m.Barriers.Wait(ctx, "gate", forever, func() { close(waits) })
		done <- err
	}()
	membertest.Receive(t, "the wait of Wait", waits)
	cause := errors.New("enough")
	cancel(cause)
	is(t, "Wait after its context has ended", membertest.Receive(t, "its result", done), cause)
}

func TestBarrierRejectsNamesInOtherUse(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	for _, name := range []string{"", "/a", "a//b", "zookeeper", "zookeeper/x"} {
		_, err := m.Barriers.Set(ctx, name, "", "")
		membertest.CheckInputError(t, err, "name")
		_, err = m.Barriers.Remove(ctx, name)
		membertest.CheckInputError(t, err, "name")
		_, err = m.Barriers.Wait(ctx, name, 0, nil)
		membertest.CheckInputError(t, err, "name")
	}
	_, err := m.Barriers.Set(ctx, "gate", "\xff", "")
	membertest.CheckInputError(t, err, "owner")

	h, err := m.Locks.Acquire(ctx, lock.Request{Name: "a/lock"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = m.Barriers.Set(ctx, "a/lock", "", "")
	is(t, "Set of a lock", err, barrier.ErrNotABarrier)
	_, err = m.Barriers.Remove(ctx, "a/lock")
	is(t, "Remove of a lock", err, barrier.ErrNotABarrier)
	id := h.Session
	asZooKeeperClient(t, m, id, znode.Op{Kind: znode.OpCreate, Path: "/ephemeral", ACL: znode.OpenACL, Node: znode.Ephemeral})
	_, err = m.Barriers.Remove(ctx, "ephemeral")
	is(t, "Remove of an ephemeral znode", err, barrier.ErrNotABarrier)
	_, err = m.Barriers.Set(ctx, "ephemeral/x", "", "")
	is(t, "Set below an ephemeral znode", err, barrier.ErrNotABarrier)
}

// The test makes the same znodes as the barriers of Curator and kazoo do.
func TestBarrierOfAZooKeeperClient(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	asZooKeeperClient(t, m, 0, znode.Op{Kind: znode.OpCreate, Path: "/theirs", Data: []byte("10.0.0.7"), ACL: znode.OpenACL})
	_, err := m.Barriers.Wait(ctx, "theirs", 0, nil)
	if e, ok := errors.AsType[*barrier.ClosedError](err); !ok || e.Owner != "10.0.0.7" {
		t.Errorf("Wait at a barrier that a ZooKeeper client has closed: %v", err)
	}
	waits, done := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := m.Barriers.Wait(ctx, "theirs", forever, func() { close(waits) })
		done <- err
	}()
	membertest.Receive(t, "the wait of Wait", waits)
	asZooKeeperClient(t, m, 0, znode.Op{Kind: znode.OpDelete, Path: "/theirs", Version: -1})
	if err := membertest.Receive(t, "the result of Wait", done); err != nil {
		t.Error(err)
	}
}
