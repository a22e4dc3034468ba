package zkapi

import (
	"bytes"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// The writer can stall after awaitConfirmed, while the reader answers newer requests. A client would take such an
// answer as proof that its session lives.
func TestOutputWaitsForARecentConfirmation(t *testing.T) {
	var written bytes.Buffer
	c := &conn{stream: &written, timeout: time.Hour, wakeWriter: make(chan struct{}, 1)}
	c.confirmedSentAt.Store(int64(clock.Boot() - c.timeout/2))
	c.send([]byte("answer"))
	<-c.wakeWriter

	if err := c.writeOutput(); err != nil || written.Len() > 0 {
		t.Fatalf("with an old confirmation, writeOutput wrote %q and returned %v; want no output", &written, err)
	}
	if len(c.wakeWriter) == 0 {
		t.Error("the writer was not woken to wait for a confirmation")
	}

	c.keepAliveConfirmed(clock.Boot())
	if err := c.writeOutput(); err != nil || written.String() != "answer" {
		t.Errorf("with a new confirmation, writeOutput wrote %q and returned %v; want the answer", &written, err)
	}
}
