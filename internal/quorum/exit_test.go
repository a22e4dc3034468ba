package quorum_test

import (
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The error leaves raft running, and the member is not closed.
func TestFailedLeaderFallsSilent(t *testing.T) {
	t.Parallel()
	members := quorumtest.StartThree(t)
	leader := quorumtest.WaitLeader(t, members[:]...)
	quorum.LogReceiveFailure(leader, syscall.EIO)
	quorumtest.Eventually(t, "another member leads", func() bool {
		for _, m := range members {
			if m != leader && m.IsLeader() {
				return true
			}
		}
		return false
	})
}

func TestFailedTransferStopsTheReceiverOnlyIfItsDiskHasFailed(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	quorum.LogReceiveFailure(m, &net.OpError{Op: "read", Err: syscall.ECONNRESET})
	if err := m.Err(); err != nil {
		t.Fatalf("after an error of the network, Err = %v", err)
	}
	quorum.LogReceiveFailure(m, fmt.Errorf("save: %w", &os.PathError{Op: "open", Err: syscall.EROFS}))
	if m.Err() == nil {
		t.Error("the member runs after an error of the disk")
	}
}
