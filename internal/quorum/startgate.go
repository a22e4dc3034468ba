package quorum

import (
	"context"
	"sync/atomic"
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
