package quorum

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// While raft waits for the disk, it collects an answer for each heartbeat, and sends them all afterwards. A leader that was
// elected meanwhile does not know this member's log yet, and sends the same entries, up to 1 MiB, for each of those answers.

// muteElections is the number of election timeouts for which a write must block before raft's messages are dropped. A
// member with such a disk is of no use to the quorum.
const muteElections = 2

// MuteWhileBlocked calls write, which must wait for the disk. If that blocks, the member drops raft's messages, in both
// directions, until an election timeout after write has returned. Raft tolerates lost messages. Calls must not overlap.
func (m *Member) MuteWhileBlocked(ctx context.Context, write func()) {
	written := make(chan struct{})
	go func() { // both cases below wait for it
		defer close(written)
		write()
	}()
	select {
	case <-written:
	case <-time.After(muteElections * m.cfg.Election):
		m.server.PauseSending()
		defer m.server.ResumeSending()
		<-written
		clock.Sleep(ctx, m.cfg.Election) // raft now sends the answers that it has collected
	}
}
