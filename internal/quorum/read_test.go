package quorum_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// Without that commit, raft may answer with an index from before the member's restart.
func TestOnlyVoterCommitsInItsTermBeforeARead(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	before := m.Status().CommittedIndex
	quorum.ForgetCommit(m)
	if err := m.ReadIndex(t.Context()); err != nil {
		t.Fatal(err)
	}
	if after := m.Status().CommittedIndex; after <= before {
		t.Errorf("the log is committed up to entry %d before the read, and %d after it; want a further entry", before, after)
	}
}
