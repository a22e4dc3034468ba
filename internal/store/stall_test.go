package store_test

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A large tree takes longer to load than the stall limit.
func TestWaitForProgressEndsWhenAReloadBegins(t *testing.T) {
	t.Parallel()
	atGap := make(chan struct{}, 1)
	var cutName atomic.Value // with so few revisions kept, a busy machine lets the other members find gaps too
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		name := c.Quorum.Name
		blockAtGap := func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.MessageKey && strings.Contains(a.Value.String(), "loading the tree again") && cutName.Load() == name {
				atGap <- struct{}{}
				<-t.Context().Done()
			}
			return a
		}
		c.Quorum.CompactEvery, c.Quorum.KeepRevisions = store.DefaultStallLimit/10, 10
		c.Store.Logger = slog.New(slog.NewTextHandler(new(quorumtest.LogBuffer), &slog.HandlerOptions{ReplaceAttr: blockAtGap}))
	})
	for _, m := range members {
		awaitServing(t, m)
	}
	leader, cut := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	quorumtest.Eventually(t, "the follower has caught up", cut.Store.CaughtUp)
	membertest.Isolate(cut)
	cutName.Store(cut.Name())
	membertest.ForceLogGap(t, leader)
	membertest.Heal(cut)
	membertest.Receive(t, "the gap in the log", atGap)
	quorumtest.Eventually(t, "the tree is behind", func() bool { return cut.Store.Revision() < cut.Quorum.Revision() })

	returned := make(chan struct{})
	go func() {
		defer close(returned)
		cut.Store.WaitProgress(t.Context())
	}()
	select {
	case <-returned:
		t.Fatal("WaitProgress has returned although the tree is behind")
	case <-membertest.Context(t, store.DefaultStallLimit/10).Done():
	}
	cut.Store.BeginLoad()
	membertest.Receive(t, "the end of WaitProgress", returned)
}
