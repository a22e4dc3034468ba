package stream_test

import (
	"fmt"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestStream(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serve(t, m, stream.Limits{})

	t.Run("a negative lock-delay is rejected, however large", func(t *testing.T) {
		a, session := dialWithSession(t, url)
		for _, ms := range []int64{-1, math.MinInt64, math.MinInt64/1_000_000 - 1} {
			a.mustFail(wire.Frame{Kind: wire.Acquire, Session: session, Name: "delayed", LockDelayMS: ms}, wire.CodeBadRequest)
		}
	})

	t.Run("a released lock goes to the waiter", func(t *testing.T) {
		a, s1 := dialWithSession(t, url)
		b, s2 := dialWithSession(t, url)
		one := a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "hand", WaitMS: -1, Owner: "ann", RequestID: "r1"})
		if one.State != wire.Held || one.Token == 0 || one.TTLMS != testTTL.Milliseconds() || one.SinceMS == 0 {
			t.Errorf("hold %+v", one)
		}
		b.mustFail(wire.Frame{Kind: wire.Acquire, Session: s2, Name: "hand"}, wire.CodeLockHeld)
		_, answer := b.send(wire.Frame{Kind: wire.Acquire, Session: s2, Name: "hand", WaitMS: -1})
		w := b.waitPush(wire.Waiting)
		if w.Position != 1 || len(w.Contenders) != 1 || w.Contenders[0].Owner != "ann" || w.Contenders[0].Token != one.Token {
			t.Errorf("waiting %+v", w)
		}
		q := a.mustOK(wire.Frame{Kind: wire.Queue, Name: "hand"})
		if q.Total != 2 || len(q.Contenders) != 2 || q.Contenders[1].Door != "stream" || q.Contenders[1].State != wire.Waits {
			t.Errorf("queue %+v", q)
		}
		again := a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "hand", WaitMS: -1, RequestID: "r1"})
		if !again.RepeatedRequest || again.Token != one.Token {
			t.Errorf("repeated %+v", again)
		}
		a.mustOK(wire.Frame{Kind: wire.Release, Session: s1, Name: "hand", Token: one.Token})
		two := b.await(answer)
		if two.Kind != wire.OK || two.Token <= one.Token {
			t.Errorf("second hold %+v", two)
		}
		a.mustFail(wire.Frame{Kind: wire.Release, Session: s1, Name: "hand", Token: two.Token}, wire.CodeNotHeld)
	})

	t.Run("a ticket keeps its place when its wait is cancelled", func(t *testing.T) {
		a, s1 := dialWithSession(t, url)
		b, s2 := dialWithSession(t, url)
		held := a.mustOK(wire.Frame{Kind: wire.Enqueue, Session: s1, Name: "ticket"})
		place := b.mustOK(wire.Frame{Kind: wire.Enqueue, Session: s2, Name: "ticket"})
		if held.State != wire.Held || place.State != wire.Waits || place.Position != 1 || place.Ticket == "" {
			t.Errorf("tickets %+v, %+v", held, place)
		}
		if w := b.mustOK(wire.Frame{Kind: wire.Await, Ticket: place.Ticket, WaitMS: 1}); w.State != wire.Waits {
			t.Errorf("await %+v", w)
		}
		id, answer := b.send(wire.Frame{Kind: wire.Await, Ticket: place.Ticket, WaitMS: -1})
		b.waitPush(wire.Waiting)
		b.send(wire.Frame{Kind: wire.Cancel, Target: id})
		if f := b.await(answer); f.Code != wire.CodeCancelled {
			t.Errorf("cancelled %+v", f)
		}
		a.mustOK(wire.Frame{Kind: wire.Leave, Ticket: held.Ticket})
		if w := b.mustOK(wire.Frame{Kind: wire.Await, Ticket: place.Ticket, WaitMS: -1}); w.State != wire.Held || w.Session != s2 || w.Name != "ticket" {
			t.Errorf("await %+v", w)
		}
		b.mustFail(wire.Frame{Kind: wire.Await, Ticket: held.Ticket}, wire.CodeNoTicket)
	})

	t.Run("a cancelled acquire leaves the queue", func(t *testing.T) {
		a, s1 := dialWithSession(t, url)
		b, s2 := dialWithSession(t, url)
		a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "cancel"})
		id, answer := b.send(wire.Frame{Kind: wire.Acquire, Session: s2, Name: "cancel", WaitMS: -1})
		b.waitPush(wire.Waiting)
		b.send(wire.Frame{Kind: wire.Cancel, Target: id})
		if f := b.await(answer); f.Code != wire.CodeCancelled {
			t.Errorf("cancelled %+v", f)
		}
		eventually(t, func() bool { return a.mustOK(wire.Frame{Kind: wire.Queue, Name: "cancel"}).Total == 1 })
	})

	t.Run("the client is notified of its new position", func(t *testing.T) {
		a, s1 := dialWithSession(t, url)
		b, s2 := dialWithSession(t, url)
		hold := a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "line", RequestID: "h"})
		middle := a.mustOK(wire.Frame{Kind: wire.Enqueue, Session: s1, Name: "line", RequestID: "m"})
		b.send(wire.Frame{Kind: wire.Acquire, Session: s2, Name: "line", WaitMS: -1})
		if w := b.waitPush(wire.Waiting); w.Position != 2 {
			t.Errorf("position %d; want 2", w.Position)
		}
		a.mustOK(wire.Frame{Kind: wire.Leave, Ticket: middle.Ticket})
		if w := b.waitPush(wire.Waiting); w.Position != 1 || w.Contenders[0].Token != hold.Token {
			t.Errorf("waits %+v", w)
		}
	})

	t.Run("the client is notified of losses", func(t *testing.T) {
		a, s1 := dialWithSession(t, url)
		hold := a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "lost"})
		a.mustOK(wire.Frame{Kind: wire.Release, Name: "lost", Force: true, Reason: "stuck"})
		if f := a.waitPush(wire.HoldLost); f.Token != hold.Token || f.Cause != "forced" || f.Reason != "stuck" || f.Session != s1 || f.Name != "lost" {
			t.Errorf("hold lost %+v", f)
		}
		short := a.mustOK(wire.Frame{Kind: wire.Open, TTLMS: 2000}).Session
		if f := a.waitPush(wire.SessionLost); f.Session != short || f.Cause != "expired" {
			t.Errorf("session lost %+v", f)
		}
		a.mustFail(wire.Frame{Kind: wire.Acquire, Session: short, Name: "x"}, wire.CodeSessionMoved)
		a.mustFail(wire.Frame{Kind: wire.Attach, Session: short}, wire.CodeSessionLost)
		a.mustOK(wire.Frame{Kind: wire.Close, Session: s1})
	})

	t.Run("a session moves to another stream", func(t *testing.T) {
		a, s := dialWithSession(t, url)
		hold := a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "moves"})
		b, _ := dialWithSession(t, url)
		at := b.mustOK(wire.Frame{Kind: wire.Attach, Session: s, TTLMS: 20000})
		if at.TTLMS != 20000 || at.Total != 1 || at.Contenders[0].Token != hold.Token || at.Contenders[0].Znode == "" {
			t.Errorf("attached %+v", at)
		}
		if f := a.waitPush(wire.Detached); f.Session != s {
			t.Errorf("detached %+v", f)
		}
		for _, kind := range []wire.Kind{wire.Acquire, wire.Release, wire.Close} {
			a.mustFail(wire.Frame{Kind: kind, Session: s, Name: "moves"}, wire.CodeSessionMoved)
		}
		b.mustOK(wire.Frame{Kind: wire.Release, Session: s, Name: "moves", Token: hold.Token})
	})

	t.Run("another stream closes a session by its attachment", func(t *testing.T) {
		a := dial(t, url)
		a.mustOK(wire.Frame{Kind: wire.Hello, Client: "test"})
		opened := a.mustOK(wire.Frame{Kind: wire.Open})
		s := opened.Session
		a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "left"})
		a.close()
		b, own := dialWithSession(t, url)
		b.mustFail(wire.Frame{Kind: wire.Close, Session: s}, wire.CodeSessionMoved)
		b.mustFail(wire.Frame{Kind: wire.Close, Session: s, Attachment: "1"}, wire.CodeBadRequest)
		other, _ := dialWithSession(t, url)
		attached := other.mustOK(wire.Frame{Kind: wire.Attach, Session: s})
		b.mustFail(wire.Frame{Kind: wire.Close, Session: s, Attachment: opened.Attachment}, wire.CodeSessionMoved)
		other.close()
		b.mustOK(wire.Frame{Kind: wire.Close, Session: s, Attachment: attached.Attachment})
		b.mustOK(wire.Frame{Kind: wire.Acquire, Session: own, Name: "left"})
	})

	t.Run("a repeated OPEN moves the session", func(t *testing.T) {
		a, _ := dialWithSession(t, url)
		b, _ := dialWithSession(t, url)
		s := a.mustOK(wire.Frame{Kind: wire.Open, RequestID: "open"}).Session
		if again := b.mustOK(wire.Frame{Kind: wire.Open, RequestID: "open"}).Session; again != s {
			t.Errorf("session %x, repeated %x", s, again)
		}
		a.waitPush(wire.Detached)
		b.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "opened"})
	})

	t.Run("a keepalive names all sessions or some", func(t *testing.T) {
		a, s := dialWithSession(t, url)
		if f := a.mustOK(wire.Frame{Kind: wire.Touch}); len(f.Lost) != 0 {
			t.Errorf("lost %v", f.Lost)
		}
		a.mustOK(wire.Frame{Kind: wire.Touch, Sessions: []uint64{s}})
		a.mustFail(wire.Frame{Kind: wire.Touch, Sessions: []uint64{s, 99}}, wire.CodeSessionMoved)
	})

	t.Run("a fence rejects an older token", func(t *testing.T) {
		a, _ := dialWithSession(t, url)
		if f := a.mustOK(wire.Frame{Kind: wire.Check, Name: "fence", Token: 7}); f.Token != 7 {
			t.Errorf("check %+v", f)
		}
		if f := a.mustFail(wire.Frame{Kind: wire.Check, Name: "fence", Token: 6}, wire.CodeStaleToken); f.Highest != 7 {
			t.Errorf("stale %+v", f)
		}
		if f := a.mustOK(wire.Frame{Kind: wire.Fence, Name: "fence"}); f.Token != 7 {
			t.Errorf("fence %+v", f)
		}
	})

	t.Run("a subscription continues after the last event", func(t *testing.T) {
		a, s := dialWithSession(t, url)
		_, answer := a.send(wire.Frame{Kind: wire.Subscribe, Name: "seen"})
		sub := a.await(answer)
		a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "unseen"})
		a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "seen/1", Owner: "bob"})
		e := a.waitPush(wire.Event)
		if e.ID != sub.ID || e.Event != "acquired" || e.Name != "seen/1" || e.Owner != "bob" || e.After == "" {
			t.Errorf("event %+v", e)
		}
		a.mustOK(wire.Frame{Kind: wire.Unsubscribe, Target: sub.ID})
		a.mustOK(wire.Frame{Kind: wire.Release, Session: s, Name: "seen/1"})
		a.mustOK(wire.Frame{Kind: wire.Subscribe, Name: "seen", After: e.After})
		if next := a.waitPush(wire.Event); next.Event != "released" {
			t.Errorf("event %+v", next)
		}
	})

	t.Run("many requests run at once", func(t *testing.T) {
		a, s := dialWithSession(t, url)
		var answers []<-chan wire.Frame
		for i := range 500 {
			_, c := a.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: fmt.Sprint("many/", i), WaitMS: -1})
			answers = append(answers, c)
		}
		for _, c := range answers {
			if f := a.await(c); f.Kind != wire.OK {
				t.Fatalf("answer %+v", f)
			}
		}
	})
}

// The test is not parallel, because it measures the memory of the process.
func TestOneRequestKeepsManySessionsAlive(t *testing.T) {
	const sessions = 2000
	m := membertest.StartOne(t)
	_, url := serve(t, m, stream.Limits{})
	p := dial(t, url)
	p.mustOK(wire.Frame{Kind: wire.Hello})
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	keepAlive := func() {
		t.Helper()
		if f := p.mustOK(wire.Frame{Kind: wire.Touch}); len(f.Lost) > 0 {
			t.Fatalf("%d sessions were lost", len(f.Lost))
		}
	}
	var ids []uint64
	for len(ids) < sessions {
		var answers []<-chan wire.Frame
		for range 500 {
			_, c := p.send(wire.Frame{Kind: wire.Open, TTLMS: 4000})
			answers = append(answers, c)
		}
		for _, c := range answers {
			ids = append(ids, p.await(c).Session)
		}
		keepAlive() // opening all sessions may take longer than the TTL
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	t.Logf("%d bytes of heap for each session, including etcd and the client", (after.HeapAlloc-before.HeapAlloc)/sessions)
	begun := time.Now()
	for time.Since(begun) < 8*time.Second { // two TTLs
		keepAlive()
		<-time.After(time.Second)
	}
	for _, id := range ids[:10] {
		if _, err := m.Sessions.Close(membertest.StepContext(t), lease.ID(id), anyConnection); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		if f := p.waitPush(wire.SessionLost); f.Cause != "closed" {
			t.Errorf("lost %+v", f)
		}
	}
}
