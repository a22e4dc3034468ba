package stream_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestLargeReadsWaitForTheLeaderTogether(t *testing.T) {
	t.Parallel()
	const limit = 40 // far more than a stream's slots for large answers
	m := membertest.StartOne(t)
	var waiting, inFlight atomic.Int64
	leaderAnswers := make(chan error)
	_, url := serveConfig(t, m, func(cfg *stream.Config) {
		cfg.Limits.MaxInFlight, cfg.InFlight = limit, stream.Slots{Count: &inFlight, Limit: 1000}
		cfg.Service.Values = m.Data
		cfg.Service.WaitFresh = func(ctx context.Context, read lock.Read) error {
			if !read.Linearizable {
				t.Error("a read does not wait for the leader")
			}
			waiting.Add(1)
			select {
			case err := <-leaderAnswers:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	})
	p := dial(t, url)
	p.mustOK(wire.Frame{Kind: wire.Hello})
	p.mustOK(wire.Frame{Kind: wire.PutValue, Name: "a", DataVersion: -1})

	for _, tt := range []struct {
		read   wire.Kind
		leader error
		want   wire.Kind
	}{
		{wire.Queue, nil, wire.OK},
		{wire.GetValue, nil, wire.OK},
		{wire.Deadlocks, nil, wire.OK},
		{wire.Queue, store.ErrUnavailable, wire.Error},
	} {
		waiting.Store(0)
		var answers []<-chan wire.Frame
		for range limit {
			_, answer := p.send(wire.Frame{Kind: tt.read, Name: "a"})
			answers = append(answers, answer)
		}
		eventually(t, func() bool { return waiting.Load() == limit })
		if n := inFlight.Load(); n != limit {
			t.Errorf("%d waiting reads count against the member's limit; want %d", n, limit)
		}
		p.mustFail(wire.Frame{Kind: tt.read, Name: "a"}, wire.CodeTooManyRequests)
		for range limit {
			leaderAnswers <- tt.leader
		}
		for _, answer := range answers {
			if got := <-answer; got.Kind != tt.want {
				t.Fatalf("%v after the leader's answer %v = %v %s; want %v", tt.read, tt.leader, got.Kind, got.Message, tt.want)
			}
		}
	}
}
