package quorum

import (
	"context"
	"sync/atomic"

	"go.uber.org/zap/zapcore"
)

// A startGate delays work that etcd begins before embed.StartEtcd has returned its server, and that needs the member.
type startGate struct {
	member atomic.Pointer[Member] // nil until the gate opens
	opened chan struct{}
}

func newStartGate() *startGate { return &startGate{opened: make(chan struct{})} }

func (g *startGate) open(m *Member) {
	g.member.Store(m)
	close(g.opened)
}

// wait returns the member once the gate is open, or nil if ctx ends first.
func (g *startGate) wait(ctx context.Context) *Member {
	select {
	case <-g.opened:
	case <-ctx.Done():
	}
	return g.member.Load()
}

// streamReaderMessage is logged by each goroutine of etcd that reads a raft stream, before its first connection.
const streamReaderMessage = "started stream reader with remote peer"

// delayStreams returns a core for etcd's logger that makes raft's streams wait at the gate. A stream that connected before
// takeOverLinks would never time out, and the logger is the only code of ours that etcd calls in time.
func (g *startGate) delayStreams(core zapcore.Core) zapcore.Core {
	return zapcore.NewTee(core, streamDelay{zapcore.NewNopCore(), g})
}

// A streamDelay is a [zapcore.Core] that writes nothing.
type streamDelay struct {
	zapcore.Core
	gate *startGate
}

func (streamDelay) Enabled(level zapcore.Level) bool { return level == zapcore.InfoLevel }

func (d streamDelay) With([]zapcore.Field) zapcore.Core { return d }

func (d streamDelay) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Message == streamReaderMessage {
		// The gate stays closed after a canceled start, and etcd cannot stop before this goroutine does.
		ctx, cancel := context.WithTimeout(context.Background(), SilentAfter)
		defer cancel()
		d.gate.wait(ctx)
	}
	return checked
}
