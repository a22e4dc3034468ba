package quorumtest

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

// Messages of etcd's log.
const (
	defragMessage   = "defragmenting"                  // etcd has taken its locks, and copies the database next
	snapshotMessage = "applied incoming Raft snapshot" // raft has stored the leader's snapshot; etcd replaces the database next
)

// A DefragPause pauses one defragmentation while etcd holds its locks. It is a [slog.Handler] that blocks on a
// message of etcd, so the member's Logger must use it. It discards the log.
type DefragPause struct {
	paused, snapshotArrived atomic.Bool
	resumed                 chan struct{}
}

// NewDefragPause returns a handler for the Logger of one or more members.
func NewDefragPause() *DefragPause { return &DefragPause{resumed: make(chan struct{})} }

// Start calls m.Defrag in the background, and waits until the defragmentation pauses. finish resumes it, waits for
// its end, and fails the test if it failed. The end of the test calls finish, too.
func (p *DefragPause) Start(tb testing.TB, m *quorum.Member) (finish func()) {
	tb.Helper()
	result := make(chan error, 1)
	go func() { // finish waits for it
		_, _, err := m.Defrag(tb.Context())
		result <- err
	}()
	finish = sync.OnceFunc(func() {
		close(p.resumed)
		if err := <-result; err != nil {
			tb.Errorf("defragment %s: %v", m.Name(), err)
		}
	})
	tb.Cleanup(finish)
	Eventually(tb, "etcd logs "+defragMessage, func() bool { return p.paused.Load() || len(result) > 0 })
	if !p.paused.Load() {
		tb.Fatalf("Defrag of %s has returned, and etcd has not logged %q", m.Name(), defragMessage)
	}
	return finish
}

// SnapshotArrived reports whether a member has received a snapshot from the leader during the pause.
func (p *DefragPause) SnapshotArrived() bool { return p.snapshotArrived.Load() }

// Enabled implements [slog.Handler].
func (p *DefragPause) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelDebug }

// Handle implements [slog.Handler].
func (p *DefragPause) Handle(_ context.Context, r slog.Record) error {
	switch {
	case r.Message == defragMessage:
		p.paused.Store(true)
		<-p.resumed
		p.paused.Store(false)
	case r.Message == snapshotMessage && p.paused.Load():
		p.snapshotArrived.Store(true)
	}
	return nil
}

// WithAttrs implements [slog.Handler].
func (p *DefragPause) WithAttrs([]slog.Attr) slog.Handler { return p }

// WithGroup implements [slog.Handler].
func (p *DefragPause) WithGroup(string) slog.Handler { return p }
