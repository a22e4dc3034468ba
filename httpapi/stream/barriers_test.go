package stream_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestBarrierOverAStream(t *testing.T) {
	t.Parallel()
	url := serveWithData(t)
	p, _ := dialWithSession(t, url)
	if a := p.mustOK(wire.Frame{Kind: wire.AwaitBarrier, Name: "gate", WaitMS: -1}); a.Closed {
		t.Errorf("AWAIT_BARRIER of an open barrier: %+v", a)
	}
	if a := p.mustOK(wire.Frame{Kind: wire.SetBarrier, Name: "gate", Owner: "ann"}); !a.Closed || a.SinceMS == 0 || a.RepeatedRequest {
		t.Errorf("SET_BARRIER: %+v", a)
	}
	if a := p.mustOK(wire.Frame{Kind: wire.Barrier, Name: "gate"}); !a.Closed || a.Owner != "ann" {
		t.Errorf("BARRIER: %+v", a)
	}
	a := p.mustFail(wire.Frame{Kind: wire.AwaitBarrier, Name: "gate"}, wire.CodeBarrierClosed)
	if a.Owner != "ann" || a.Name != "gate" || !a.Closed {
		t.Errorf("AWAIT_BARRIER of a closed barrier: %+v", a)
	}
	id, waits := p.send(wire.Frame{Kind: wire.AwaitBarrier, Name: "gate", WaitMS: -1})
	if f := p.waitPush(wire.Waiting); f.ID != id {
		t.Errorf("WAITING: %+v", f)
	}
	cancelled, gone := p.send(wire.Frame{Kind: wire.AwaitBarrier, Name: "gate", WaitMS: -1})
	p.waitPush(wire.Waiting)
	p.send(wire.Frame{Kind: wire.Cancel, Target: cancelled})
	if a := p.await(gone); a.Code != wire.CodeCancelled {
		t.Errorf("cancelled AWAIT_BARRIER: %+v", a)
	}
	if a := p.mustOK(wire.Frame{Kind: wire.RemoveBarrier, Name: "gate"}); a.Closed || a.RepeatedRequest {
		t.Errorf("REMOVE_BARRIER: %+v", a)
	}
	if a := p.await(waits); a.Kind != wire.OK {
		t.Errorf("AWAIT_BARRIER after the removal: %+v", a)
	}
	p.mustFail(wire.Frame{Kind: wire.AwaitBarrier, Name: "gate", WaitMS: -2}, wire.CodeBadRequest)
	p.mustFail(wire.Frame{Kind: wire.SetBarrier, Name: "a//b"}, wire.CodeBadRequest)
}

func TestDoubleBarrierOverAStream(t *testing.T) {
	t.Parallel()
	url := serveWithData(t)
	p, session := dialWithSession(t, url)
	enter := wire.Frame{Kind: wire.Enter, Name: "start", Session: session, Count: 2, WaitMS: -1, Participant: "one", Owner: "ann"}
	_, one := p.send(enter)
	p.waitPush(wire.Waiting)
	g := p.mustOK(wire.Frame{Kind: wire.Barrier, Name: "start", Limit: 10})
	if !g.Closed || g.Total != 1 || g.Count != 2 || len(g.Contenders) != 1 || g.Contenders[0].Znode != "one" || g.Contenders[0].Owner != "ann" {
		t.Errorf("BARRIER of a double barrier: %+v", g)
	}
	wrong := enter
	wrong.Count, wrong.Participant = 3, "two"
	if a := p.mustFail(wrong, wire.CodeBarrierCount); a.Count != 2 {
		t.Errorf("ENTER with another count: %+v", a)
	}
	wrong.Count = 0
	p.mustFail(wrong, wire.CodeBadRequest)
	wrong.Count, wrong.Session = 2, 99
	p.mustFail(wrong, wire.CodeSessionMoved)
	two := enter
	two.Participant = "two"
	if a := p.mustOK(two); a.Participant != "two" || a.Total != 2 {
		t.Errorf("ENTER of the second participant: %+v", a)
	}
	if a := p.await(one); a.Kind != wire.OK || a.Participant != "one" || a.Count != 2 {
		t.Errorf("ENTER of the first participant: %+v", a)
	}
	exit := wire.Frame{Kind: wire.Exit, Name: "start", Session: session, Participant: "one", WaitMS: -1}
	_, left := p.send(exit)
	p.waitPush(wire.Waiting)
	exit.Participant = "two"
	if a := p.mustOK(exit); a.Total != 0 {
		t.Errorf("EXIT of the second participant: %+v", a)
	}
	if a := p.await(left); a.Kind != wire.OK || a.Total != 0 {
		t.Errorf("EXIT of the first participant: %+v", a)
	}

	// A cancelled participant is removed.
	id, gone := p.send(enter)
	for p.waitPush(wire.Waiting).ID != id { // skip the pushes about earlier participants
	}
	p.send(wire.Frame{Kind: wire.Cancel, Target: id})
	if a := p.await(gone); a.Code != wire.CodeCancelled {
		t.Errorf("cancelled ENTER: %+v", a)
	}
	quorumtest.Eventually(t, "the removal of the participant", func() bool { // it happens in the background
		return p.mustOK(wire.Frame{Kind: wire.Barrier, Name: "start", Limit: 10}).Total == 0
	})
	enter.WaitMS, enter.Participant = 0, "three"
	if a := p.mustFail(enter, wire.CodeBarrierClosed); a.Count != 2 || a.Total != 1 {
		t.Errorf("ENTER without a wait: %+v", a)
	}
}
