package stream_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func TestStreamRejectsRequestsAboveItsLimits(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serveWithLimits(t, m, stream.Limits{MaxWaiting: 1, MaxSessions: 2, MaxSubscriptions: 1}, service.Limits{MaxNameBytes: 10, MaxTextBytes: 10, MaxLabelBytes: 10, MaxMetadataBytes: 10, MaxRequestIDBytes: 10})
	long := strings.Repeat("x", 11)
	p := dial(t, url)
	p.mustFail(wire.Frame{Kind: wire.Open}, wire.CodeHelloRequired)
	p.mustFail(wire.Frame{Kind: wire.Hello, Client: long}, wire.CodeBadRequest)
	p.mustFail(wire.Frame{Kind: wire.Open}, wire.CodeHelloRequired)
	p.mustOK(wire.Frame{Kind: wire.Hello})
	p.mustFail(wire.Frame{Kind: wire.Hello}, wire.CodeHelloRequired)
	p.mustFail(wire.Frame{Kind: 20}, wire.CodeUnknownKind)
	s := p.mustOK(wire.Frame{Kind: wire.Open, TTLMS: time.Hour.Milliseconds()}).Session // nothing renews it
	holder := p.mustOK(wire.Frame{Kind: wire.Open, TTLMS: time.Hour.Milliseconds()}).Session
	p.mustFail(wire.Frame{Kind: wire.Open}, wire.CodeTooManySessions)
	p.mustOK(wire.Frame{Kind: wire.Subscribe})
	p.mustFail(wire.Frame{Kind: wire.Subscribe}, wire.CodeTooManyStreams)

	pairs := map[string]string{"k": long}
	for field, f := range map[string]wire.Frame{
		"name":       {Kind: wire.Acquire, Session: s, Name: long},
		"owner":      {Kind: wire.Acquire, Session: s, Name: "a", Owner: long},
		"metadata":   {Kind: wire.Acquire, Session: s, Name: "a", Metadata: pairs},
		"request_id": {Kind: wire.Enqueue, Session: s, Name: "a", RequestID: long},
		"compat":     {Kind: wire.Acquire, Session: s, Name: "a", Compat: "none"},
		"session":    {Kind: wire.Acquire, Name: "a"},
		"wait_ms":    {Kind: wire.Acquire, Session: s, Name: "a", WaitMS: -2},
		"token":      {Kind: wire.Check, Name: "a"},
		"ticket":     {Kind: wire.Leave},
		"after":      {Kind: wire.Subscribe, After: "x"},
		"ttl_ms":     {Kind: wire.Attach, Session: s, TTLMS: -1},
	} {
		if a := p.mustFail(f, wire.CodeBadRequest); a.Field != field || a.Fix == "" {
			t.Errorf("error for field %q, %s; want field %q", a.Field, a.Message, field)
		}
	}

	p.mustOK(wire.Frame{Kind: wire.Acquire, Session: holder, Name: "held"}) // in s, the waits would be refused as a deadlock
	p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "held", WaitMS: -1})
	p.waitPush(wire.Waiting)
	p.mustFail(wire.Frame{Kind: wire.Acquire, Session: s, Name: "held", WaitMS: -1}, wire.CodeTooManyWaits)
	var queue wire.Frame
	if !poll.Until(membertest.Context(t, poll.Timeout), 10*time.Millisecond, func() bool {
		queue = p.mustOK(wire.Frame{Kind: wire.Queue, Name: "held"})
		return queue.Total == 2
	}) {
		t.Errorf("the queue has %+v; want the holder and the first waiter", queue.Contenders)
	}
}

func TestExcessRequestsAreRejectedAtOnce(t *testing.T) { sendExcessRequests(t) }

func TestTimedExcessRequestsDoNotDelayOtherStreams(t *testing.T) {
	if took := sendExcessRequests(t); took > 5*time.Second {
		t.Errorf("an acquire on another stream took %v; want at most 5s", took)
	}
}

// sendExcessRequests floods one stream and checks its answers. It returns the duration of an acquire on another stream.
func sendExcessRequests(t *testing.T) time.Duration {
	t.Helper()
	m := membertest.StartOne(t)
	_, url := serve(t, m, stream.Limits{})
	other, s2 := dialWithSession(t, url)
	p, s := dialWithSession(t, url)
	var answers []<-chan wire.Frame
	for i := range 10_000 {
		_, c := p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: fmt.Sprint("n/", i)})
		answers = append(answers, c)
	}
	begun := time.Now()
	other.mustOK(wire.Frame{Kind: wire.Acquire, Session: s2, Name: "mine"})
	took := time.Since(begun)
	done, rejected := 0, 0
	for _, c := range answers {
		switch f := p.await(c); {
		case f.Kind == wire.OK:
			done++
		case f.Code == wire.CodeTooManyRequests && f.RetryMS > 0:
			rejected++
		default:
			t.Fatalf("answer %+v", f)
		}
	}
	t.Logf("%d acquired, %d rejected; an acquire on another stream took %v", done, rejected, took)
	if done < 1024 {
		t.Errorf("%d acquired; want at least 1024", done)
	}
	return took
}

func TestStreamClosesWhenItsClientDoesNotRead(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	srv, url := serve(t, m, stream.Limits{MaxUnsentBytes: 512 << 10, WriteTimeout: 2 * time.Second})
	conn, _, err := websocket.Dial(context.Background(), url, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	b := wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})
	if err := conn.Write(context.Background(), websocket.MessageBinary, b); err != nil {
		t.Fatal(err)
	}
	b = b[:0]
	for i := range 1000 { // each gets an error
		b = wire.AppendFrame(b, &wire.Frame{Kind: wire.Acquire, ID: uint64(i + 2), Session: 1, Name: "nobody's"})
	}
	eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		return conn.Write(ctx, websocket.MessageBinary, b) != nil || srv.Len() == 0
	})
	eventually(t, func() bool { return srv.Len() == 0 })
}

func TestManyChangedPositionsAreReportedInTurns(t *testing.T) {
	t.Parallel()
	const waiters = 800 // they need four ticks
	_, url := serveWithLimits(t, membertest.StartOne(t), stream.Limits{}, service.Limits{MaxNameBytes: 10})
	p := dial(t, url)
	p.mustOK(wire.Frame{Kind: wire.Hello})
	s := p.mustOK(wire.Frame{Kind: wire.Open, TTLMS: time.Hour.Milliseconds()}).Session
	token := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "a"}).Token
	for range waiters {
		p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "a", WaitMS: -1, Deadlock: "report"})
	}
	for range waiters {
		p.waitPush(wire.Waiting)
	}
	began := time.Now()
	p.send(wire.Frame{Kind: wire.Release, Session: s, Name: "a", Token: token})
	for range waiters - 1 {
		p.waitPush(wire.Waiting)
	}
	if took := time.Since(began); took < 1500*time.Millisecond {
		t.Errorf("all positions were reported within %v; want several ticks", took)
	}
}
