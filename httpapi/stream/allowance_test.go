package stream_test

import (
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// Two full streams use up the member's limit. Each has an allowance of one wait, and so has the member.
func TestFullStreamHasAnAllowanceForWaitsThatWouldLoseTheirPlace(t *testing.T) {
	t.Parallel()
	const limit = 16
	m := membertest.StartOne(t)
	var waiting atomic.Int64
	_, url := serveConfig(t, m, func(cfg *stream.Config) {
		cfg.Limits.MaxWaiting, cfg.Waiting = limit, stream.Slots{Count: &waiting, Limit: 2 * limit}
	})
	holder, held := dialWithSession(t, url)
	holder.mustOK(wire.Frame{Kind: wire.Acquire, Session: held, Name: "lock"})
	holder.mustOK(wire.Frame{Kind: wire.Campaign, Session: held, Name: "election"})
	holder.mustOK(wire.Frame{Kind: wire.SetBarrier, Name: "gate"})
	await := func(p *testClient, session uint64) wire.Frame {
		return wire.Frame{Kind: wire.Await, Ticket: p.mustOK(wire.Frame{Kind: wire.Enqueue, Session: session, Name: "lock"}).Ticket, WaitMS: -1}
	}
	startWait := func(p *testClient, f wire.Frame) (cancel func()) {
		before := waiting.Load()
		id, answer := p.send(f)
		eventually(t, func() bool { return waiting.Load() > before || len(answer) > 0 })
		if len(answer) > 0 {
			t.Fatalf("kind %d does not wait: %+v", f.Kind, <-answer)
		}
		return func() {
			p.send(wire.Frame{Kind: wire.Cancel, Target: id})
			p.await(answer)
		}
	}
	wantStreamLimit := func(p *testClient, f wire.Frame) {
		if a := p.mustFail(f, wire.CodeTooManyWaits); a.Field != "max-stream-waiting" {
			t.Errorf("kind %d gets %+v; want the stream's limit, at which clients retry", f.Kind, a)
		}
	}
	gate := wire.Frame{Kind: wire.AwaitBarrier, Name: "gate", WaitMS: -1}
	p, session := dialWithSession(t, url)
	other, otherSession := dialWithSession(t, url)
	for range limit {
		startWait(p, await(p, session))
		startWait(other, await(other, otherSession))
	}

	wantStreamLimit(p, await(p, session))
	for _, f := range []wire.Frame{
		{Kind: wire.AcquireAll, Names: []string{"free", "lock"}},
		{Kind: wire.Campaign, Name: "election"},
		{Kind: wire.Acquire, Name: "lock"},
		{Kind: wire.Enter, Name: "double", Count: 2},
		gate,
	} {
		f.Session, f.Owner, f.WaitMS = session, "another", -1
		cancel := startWait(p, f)
		wantStreamLimit(p, gate)
		wantStreamLimit(other, gate)
		cancel()
	}
}
