package quorum_test

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// As with a disk that blocks in a commit of the database: raft continues to run, but the member applies nothing.
func TestLeaderWithABlockedDatabaseIsReplaced(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	sick, other := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	membertest.OpenSession(t, other)
	unlock := sync.OnceFunc(quorum.LockDatabase(sick.Quorum))
	defer unlock()

	membertest.OpenSession(t, other) // the sick leader may still commit one batch
	membertest.OpenSession(t, other)
	if other.Quorum.Leader() == sick.Quorum.ID() {
		t.Fatal("the blocked member still leads")
	}
	progress := make(chan struct{})
	go func() {
		defer close(progress)
		sick.Quorum.WaitProgress(t.Context())
	}()
	select {
	case <-progress:
		t.Error("WaitProgress has returned while the database was blocked")
	case <-membertest.Context(t, store.DefaultStallLimit/10).Done():
	}
	unlock()
	membertest.Receive(t, "the end of WaitProgress", progress)
	membertest.OpenSession(t, sick)
	membertest.CheckSameTrees(t, members...)
}

// A request that keeps every member busy, such as the close of a huge session, is no reason for another leader.
func TestLeaderStaysWhileAllDatabasesAreBlocked(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Store.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	leader := membertest.WaitLeader(t, members...)
	membertest.OpenSession(t, leader)
	// The leader is the last to block and the first to continue, so no follower is ever better off.
	members = append(slices.DeleteFunc(members, func(m *membertest.Member) bool { return m == leader }), leader)
	var unlocks []func()
	for _, m := range members {
		unlocks = append(unlocks, quorum.LockDatabase(m.Quorum))
	}
	_, _ = leader.Quorum.Txn(membertest.Context(t, 2*store.DefaultStallLimit), quorum.Txn{Ops: []quorum.Op{{Key: "a"}}}) // it times out
	for _, unlock := range slices.Backward(unlocks) {
		unlock()
	}
	for _, m := range members {
		membertest.OpenSession(t, m)
	}
	if text := log.String(); strings.Contains(text, "taking leadership") {
		t.Errorf("a member has taken leadership:\n%s", text)
	}
}

func TestMemberTakesNoHeartbeatsWhileItsDiskBlocks(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	sick := membertest.WaitFollower(t, members...)
	membertest.OpenSession(t, sick)
	thawed, ended := make(chan struct{}), make(chan struct{})
	thaw := sync.OnceFunc(func() { close(thawed) })
	defer thaw()
	go func() {
		defer close(ended)
		sick.Quorum.MuteWhileBlocked(t.Context(), func() { <-thawed })
	}()
	quorumtest.Eventually(t, "the blocked member misses its leader", func() bool { return sick.Quorum.Leader() == 0 })
	membertest.OpenSession(t, members[(slices.Index(members, sick)+1)%len(members)])

	thaw()
	membertest.Receive(t, "the end of the muting", ended)
	membertest.OpenSession(t, sick)
	membertest.CheckSameTrees(t, members...)
}
