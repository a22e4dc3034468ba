package stream_test

import (
	"context"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

type pauseRecorder struct {
	*lease.Sessions
	pauses chan time.Duration
}

func (r pauseRecorder) KeepAliveAll(ctx context.Context, list []lease.Attachment) ([]lease.LostError, error) {
	r.pauses <- list[0].Pause
	return r.Sessions.KeepAliveAll(ctx, list)
}

func TestFirstKeepAliveAndALongerTTLAreNeverRoutine(t *testing.T) {
	t.Parallel()
	m, pauses := membertest.StartOne(t), make(chan time.Duration, 3)
	_, url := serveConfig(t, m, func(cfg *stream.Config) { cfg.Service.Sessions = pauseRecorder{m.Sessions, pauses} })
	p := dial(t, url)
	p.mustOK(wire.Frame{Kind: wire.Hello})
	ttl := lease.MaxTTL.Milliseconds()
	session := p.mustOK(wire.Frame{Kind: wire.Open, TTLMS: ttl / 2}).Session
	p.mustOK(wire.Frame{Kind: wire.Touch})
	time.Sleep(time.Second)
	p.mustOK(wire.Frame{Kind: wire.Touch})
	p.mustOK(wire.Frame{Kind: wire.Touch, Sessions: []uint64{session}, TTLMS: ttl})
	if first, routine, raising := <-pauses, <-pauses, <-pauses; first != 0 || routine < time.Second || raising != 0 {
		t.Errorf("the keepalives have the pauses %v, %v and %v; want 0, a second and 0", first, routine, raising)
	}
}
