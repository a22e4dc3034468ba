package stream_test

import (
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A queued is a waiter behind a holder, each with a stream of its own.
type queued struct {
	holder, waiter   *testClient
	release, enqueue wire.Frame
	await            wire.Frame
}

// queueBehind takes the lock or the only permit that f names at holderURL, and enqueues f at url.
func queueBehind(t *testing.T, holderURL, url string, f wire.Frame) *queued {
	t.Helper()
	q := &queued{enqueue: f}
	var session uint64
	q.holder, session = dialWithSession(t, holderURL)
	q.holder.mustOK(wire.Frame{Kind: f.Kind, Session: session, Name: f.Name, PermitLimit: f.PermitLimit})
	q.release = wire.Frame{Kind: wire.Release, Session: session, Name: f.Name}
	if f.Kind == wire.EnqueuePermits {
		q.release.Kind = wire.ReleasePermits
	}
	q.waiter, q.enqueue.Session = dialWithSession(t, url)
	q.enqueue.RequestID = "request"
	ticket := q.waiter.mustOK(q.enqueue).Ticket
	q.await = wire.Frame{Kind: wire.Await, Ticket: ticket, WaitMS: -1, RequestID: "request", Transient: f.Transient}
	return q
}

func (q *queued) wait() <-chan wire.Frame {
	_, answer := q.waiter.send(q.await)
	q.waiter.waitPush(wire.Waiting)
	return answer
}

// total returns the number of holders and waiters.
func (q *queued) total() int64 {
	read := wire.Frame{Kind: wire.Queue, Name: q.enqueue.Name}
	if q.enqueue.Kind == wire.EnqueuePermits {
		read.Kind = wire.Semaphore
	}
	return q.holder.mustOK(read).Total
}

// outlastGrace returns when the member at url has handled the transient waits of all streams that it saw close.
func outlastGrace(t *testing.T, url string) {
	t.Helper()
	q := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "last", Transient: true})
	q.waiter.close()
	eventually(t, func() bool { return q.total() == 1 })
}

func TestTransientWaitEndsAfterItsStream(t *testing.T) {
	t.Parallel()
	srv, url := serve(t, membertest.StartOne(t), stream.Limits{})
	lock := wire.Frame{Kind: wire.Enqueue, Transient: true, LockDelayMS: 30_000}
	permits := wire.Frame{Kind: wire.EnqueuePermits, Transient: true, PermitLimit: 1}
	closeAndRelease := func(q *queued) {
		q.wait()
		open := srv.Len()
		q.waiter.close()
		eventually(t, func() bool { return srv.Len() < open })
		q.holder.mustOK(q.release)
	}
	grantAndClose := func(q *queued) {
		answer := q.wait()
		q.holder.mustOK(q.release)
		q.waiter.await(answer)
		q.waiter.close()
	}
	tests := []struct {
		name    string
		request wire.Frame
		do      func(*queued)
		want    int64
	}{
		{"a waiter leaves", lock, func(q *queued) { q.wait(); q.waiter.close() }, 1},
		{"a waiter leaves that has not sent its AWAIT", lock, func(q *queued) { q.waiter.close() }, 1},
		{"a waiter for permits leaves", permits, func(q *queued) { q.wait(); q.waiter.close() }, 1},
		{"an unmarked waiter stays", wire.Frame{Kind: wire.Enqueue}, func(q *queued) { q.wait(); q.waiter.close() }, 2},
		{"a grant that was sent stays", lock, grantAndClose, 1},
		{"a grant that an unmarked AWAIT has got stays", lock, func(q *queued) { q.await.RequestID = ""; grantAndClose(q) }, 1},
		{"permits that were sent stay", permits, grantAndClose, 1},
		{"a grant that was not sent ends without a lock-delay", lock, closeAndRelease, 0},
		{"permits that were not sent end", permits, closeAndRelease, 0},
	}
	var all []*queued
	for i, test := range tests {
		test.request.Name = test.name
		q := queueBehind(t, url, url, test.request)
		test.do(q)
		eventually(t, func() bool { return srv.Len() == i+1 })
		all = append(all, q)
	}
	outlastGrace(t, url)
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) { eventually(t, func() bool { return all[i].total() == test.want }) })
	}

	// The client comes back too late, and queues again with the same request id.
	q := all[0]
	back := dial(t, url)
	back.mustOK(wire.Frame{Kind: wire.Hello})
	back.mustOK(wire.Frame{Kind: wire.Attach, Session: q.enqueue.Session})
	back.mustFail(q.await, wire.CodeNoTicket)
	if again := back.mustOK(q.enqueue); again.State != wire.Waits || again.RepeatedRequest {
		t.Errorf("the second ENQUEUE = %+v; want a new place", again)
	}
}

func TestTransientWaitEndsIfItsClientDiesBeforeItRepeatsTheWait(t *testing.T) {
	t.Parallel()
	_, url := serve(t, membertest.StartOne(t), stream.Limits{MaxWaiting: 1})
	q := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	q.waiter.send(wire.Frame{Kind: wire.Acquire, Session: q.enqueue.Session, Name: "a", WaitMS: -1})
	q.waiter.waitPush(wire.Waiting)
	q.waiter.mustFail(q.await, wire.CodeTooManyWaits)
	q.waiter.close()
	eventually(t, func() bool { return q.total() == 1 })
}

// The waiter's first member has not seen the attach when the stream closes.
func TestTransientWaitStaysIfItsSessionIsAttachedAgain(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	follower := membertest.WaitFollower(t, members...)
	first, firstURL := serve(t, follower, stream.Limits{})
	_, secondURL := serve(t, membertest.WaitLeader(t, members...), stream.Limits{})
	q := queueBehind(t, secondURL, firstURL, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	q.wait()
	resume := membertest.Stall(t, follower)
	back := dial(t, secondURL)
	back.mustOK(wire.Frame{Kind: wire.Hello})
	back.mustOK(wire.Frame{Kind: wire.Attach, Session: q.enqueue.Session})
	q.holder.mustOK(q.release)
	back.mustOK(q.await)
	q.waiter.close()
	eventually(t, func() bool { return first.Len() == 0 })
	resume()
	outlastGrace(t, firstURL)
	if total := q.total(); total != 1 {
		t.Errorf("the lock has %d contenders; want the holder that has moved", total)
	}
}

// A client cannot attach its session without a leader, so that time does not count.
func TestTimedTransientWaitStaysWhileThereIsNoLeader(t *testing.T) {
	members := membertest.Start(t, 3)
	follower := membertest.WaitFollower(t, members...)
	_, url := serve(t, follower, stream.Limits{})
	q := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	dead := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "b", Transient: true})
	back := dial(t, url)
	back.mustOK(wire.Frame{Kind: wire.Hello})
	for _, m := range members {
		membertest.Isolate(m)
	}
	q.waiter.close()
	dead.waiter.close()
	time.Sleep(3 * time.Second) // more than the grace
	for _, m := range members {
		membertest.Heal(m)
	}
	for range 5 { // commits enough for a withdrawal that has waited for the leader
		eventually(t, func() bool { return follower.Store.Barrier(membertest.StepContext(t)) == nil })
	}
	back.mustOK(wire.Frame{Kind: wire.Attach, Session: q.enqueue.Session})
	eventually(t, func() bool { return dead.total() == 1 })
	outlastGrace(t, url)
	if total := q.total(); total != 2 {
		t.Errorf("the lock has %d contenders; want the holder and the waiter", total)
	}
}

func TestTransientWaitStaysIfItsMemberStops(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	stopping, stoppingURL := serve(t, m, stream.Limits{})
	_, url := serve(t, m, stream.Limits{})
	q := queueBehind(t, url, stoppingURL, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	if err := stopping.Close(membertest.StepContext(t)); err != nil {
		t.Fatal(err)
	}
	outlastGrace(t, url)
	if total := q.total(); total != 2 {
		t.Errorf("the lock has %d contenders; want the holder and the waiter", total)
	}
}

// The test is not parallel, because it looks at all goroutines.
func TestCloseEndsTheGraceOfTransientWaits(t *testing.T) {
	srv, url := serve(t, membertest.StartOne(t), stream.Limits{})
	q := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	q.waiter.close()
	q.holder.close()
	eventually(t, func() bool { return srv.Len() == 0 })
	if err := srv.Close(membertest.StepContext(t)); err != nil {
		t.Fatal(err)
	}
	var stacks strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil || strings.Contains(stacks.String(), "AwaitSessions") {
		t.Errorf("after Close, a goroutine still waits for the client (%v):\n%s", err, &stacks)
	}
}
