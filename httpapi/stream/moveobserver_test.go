package stream_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestObserverWithoutASessionLeavesAMemberThatCannotTell(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 3, func(c *membertest.Config) { c.Election.StaleAfter = time.Second })[0]
	_, url := serveConfig(t, m, func(c *stream.Config) {
		c.Hello = func() stream.Hello { return stream.Hello{Endpoints: []string{"a", "b", "c"}} }
	})
	holder, _ := dialWithSession(t, url)
	membertest.Isolate(m)
	holder.mustOK(wire.Frame{Kind: wire.Observe, Name: "a"})
	for range 2 { // each observer is disconnected at its second report of an unknown leader
		observer := dial(t, url)
		observer.mustOK(wire.Frame{Kind: wire.Hello})
		observer.mustOK(wire.Frame{Kind: wire.Observe, Name: "a"})
		observer.waitClosed(-1)
	}
	if err := holder.connErr(); err != nil {
		t.Errorf("the stream with a session has ended: %v", err)
	}
}
