package stream_test

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestKeepAliveReportsAPause(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	reports := map[lease.ID]time.Duration{} // each test case waits for its answer, which comes after the report
	_, url := serveConfig(t, m, func(cfg *stream.Config) {
		cfg.OnPause = func(id lease.ID, paused time.Duration) { reports[id] = paused }
	})
	p, first := dialWithSession(t, url)
	second := p.open()
	for _, test := range []struct {
		name    string
		request wire.Frame
		want    map[lease.ID]time.Duration
	}{
		{"no pause", wire.Frame{}, map[lease.ID]time.Duration{}},
		{"all sessions", wire.Frame{PausedMS: 9000}, map[lease.ID]time.Duration{lease.ID(first): 9 * time.Second, lease.ID(second): 9 * time.Second}},
		{"one session", wire.Frame{PausedMS: 1500, Sessions: []uint64{second}}, map[lease.ID]time.Duration{lease.ID(second): 1500 * time.Millisecond}},
		{"a negative pause", wire.Frame{PausedMS: math.MinInt64}, map[lease.ID]time.Duration{}},
	} {
		t.Run(test.name, func(t *testing.T) {
			clear(reports)
			test.request.Kind = wire.Touch
			p.mustOK(test.request)
			if !maps.Equal(reports, test.want) {
				t.Errorf("reported %v; want %v", reports, test.want)
			}
		})
	}
}

func TestKeepAliveRaisesTheTTL(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serve(t, m, stream.Limits{})
	p, first := dialWithSession(t, url)
	second := p.open()
	for _, test := range []struct {
		name      string
		ask, want int64
	}{
		{"a longer TTL", 1_800_000, 1_800_000},
		{"a shorter TTL", 1_200_000, 1_800_000},
		{"no TTL", 0, 0},
		{"above the limit", math.MaxInt64, lease.MaxTTL.Milliseconds()},
	} {
		t.Run(test.name, func(t *testing.T) {
			answer := p.mustOK(wire.Frame{Kind: wire.Touch, Sessions: []uint64{first}, TTLMS: test.ask})
			if answer.TTLMS != test.want {
				t.Errorf("the answer has a TTL of %d ms; want %d", answer.TTLMS, test.want)
			}
		})
	}
	if s, _, _ := m.Sessions.GetLocal(lease.ID(second)); s.TTL != testTTL {
		t.Errorf("the other session has a TTL of %v; want %v", s.TTL, testTTL)
	}
	for _, sessions := range [][]uint64{nil, {first, second}} {
		if answer := p.mustOK(wire.Frame{Kind: wire.Touch, Sessions: sessions, TTLMS: 1_800_000}); answer.TTLMS != 0 {
			t.Errorf("a keepalive for the sessions %v has a TTL of %d ms in its answer; want none", sessions, answer.TTLMS)
		}
	}
	p.mustFail(wire.Frame{Kind: wire.Touch, Sessions: []uint64{first}, TTLMS: -1}, wire.CodeBadRequest)

	// After an attach elsewhere, the stream cannot change the session.
	other, _ := dialWithSession(t, url)
	other.mustOK(wire.Frame{Kind: wire.Attach, Session: second})
	p.mustFail(wire.Frame{Kind: wire.Touch, Sessions: []uint64{second}, TTLMS: 1_800_000}, wire.CodeSessionMoved)
}
