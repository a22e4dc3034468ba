package stream_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// Two streams close a cycle of waits. The last request is rejected, or listed if it only asks for a report.
// Answers and pushes about a wait report how long it may take.
func TestDeadlocksAreRejectedAndListed(t *testing.T) {
	t.Parallel()
	_, url := serve(t, membertest.StartOne(t), stream.Limits{})
	a, s := dialWithSession(t, url)
	b, r := dialWithSession(t, url)
	a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "x", Owner: "ann"})
	a.mustOK(wire.Frame{Kind: wire.Release, Session: s, Name: "x"}) // so that the server knows a hold time
	a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "x", Owner: "ann"})
	b.mustOK(wire.Frame{Kind: wire.Acquire, Session: r, Name: "y", Owner: "bob"})
	a.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "y", Owner: "ann", WaitMS: -1})
	if w := a.waitPush(wire.Waiting); w.Position != 1 || w.Ahead != 1 || w.ExpectedMS != 0 {
		t.Errorf("WAITING: %+v", w)
	}
	e := b.mustFail(wire.Frame{Kind: wire.Acquire, Session: r, Name: "x", Owner: "bob", WaitMS: -1}, wire.CodeDeadlock)
	if e.Name != "x" || len(e.Links) != 2 || e.Links[0].Owner != "bob" || e.Links[0].Holds != "y" || e.Links[0].Waits != "x" || e.Links[1].Owner != "ann" {
		t.Errorf("ERROR: %+v", e)
	}
	b.mustFail(wire.Frame{Kind: wire.Enqueue, Session: r, Name: "x", Deadlock: "off"}, wire.CodeBadRequest)
	ticket := b.mustOK(wire.Frame{Kind: wire.Enqueue, Session: r, Name: "x", Owner: "bob", Deadlock: "report"})
	if ticket.State != wire.Waits || ticket.Ahead != 1 || ticket.ExpectedMS < 1 {
		t.Errorf("ENQUEUE: %+v", ticket)
	}
	d := b.mustOK(wire.Frame{Kind: wire.Deadlocks})
	if d.Total != 1 || d.Limit != 0 || len(d.Links) != 2 || d.Links[0].Cycle != 1 || d.Links[0].Actors != 2 || d.Revision == 0 {
		t.Errorf("DEADLOCKS: %+v", d)
	}
	for _, ask := range []wire.Frame{{Session: r}, {Ticket: ticket.Ticket}} {
		ask.Kind, ask.Name = wire.Blockers, "x"
		c := b.mustOK(ask)
		if len(c.Links) != 3 || c.Links[0].Owner != "bob" || c.Links[1].Owner != "ann" || c.Links[2].Owner != "bob" || !c.Links[2].Closes {
			t.Errorf("BLOCKERS: %+v", c.Links)
		}
	}
	q := b.mustOK(wire.Frame{Kind: wire.Queue, Name: "x"})
	if len(q.Contenders) != 2 || q.Contenders[1].Ahead != 1 || q.Contenders[1].ExpectedMS < 1 {
		t.Errorf("QUEUE: %+v", q.Contenders)
	}
	held := b.mustFail(wire.Frame{Kind: wire.Acquire, Session: r, Name: "x", Owner: "cid"}, wire.CodeLockHeld)
	if held.ExpectedMS < 1 || held.Ahead != 2 {
		t.Errorf("ACQUIRE without a wait: %+v", held)
	}
}

// An answer has room for only some links of this chain. Its limit must show that the others are missing.
func TestShortenedChainHasALimit(t *testing.T) {
	t.Parallel()
	_, url := serve(t, membertest.StartOne(t), stream.Limits{})
	c, s := dialWithSession(t, url)
	const actors = 10
	for i := range actors { // each holds a lock and waits for that of the previous one
		owner := fmt.Sprint(strings.Repeat("o", 1000), i)
		c.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: longName(i), Owner: owner})
		if i > 0 {
			c.mustOK(wire.Frame{Kind: wire.Enqueue, Session: s, Name: longName(i - 1), Owner: owner})
		}
	}
	for i, whole := range map[int]bool{1: true, actors - 1: false} {
		a := c.mustOK(wire.Frame{Kind: wire.Blockers, Name: longName(i)})
		if n := len(a.Links); n == 0 || (n == i+1) != whole || (a.Limit == 0) != whole {
			t.Errorf("chain of %d links: the answer has %d with the limit %d; want all without a limit: %v", i+1, n, a.Limit, whole)
		}
	}
}

func longName(i int) string { return fmt.Sprint(strings.Repeat("n", 1000), i) }
