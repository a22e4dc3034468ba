package store_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A large tree takes longer to load than the stall limit.
func TestWaitForProgressEndsWhenAReloadBegins(t *testing.T) {
	t.Parallel()
	atGap := make(chan struct{}, 3)
	blockAtGap := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.MessageKey && strings.Contains(a.Value.String(), "loading the tree again") {
			atGap <- struct{}{}
			<-t.Context().Done()
		}
		return a
	}
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Quorum.CompactEvery, c.Quorum.KeepRevisions = store.DefaultStallLimit/10, 10
		c.Store.Logger = slog.New(slog.NewTextHandler(new(quorumtest.LogBuffer), &slog.HandlerOptions{ReplaceAttr: blockAtGap}))
	})
	for _, m := range members {
		awaitServing(t, m)
	}
	leader, cut := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	membertest.Isolate(cut)
	membertest.ForceLogGap(t, leader)
	membertest.Heal(cut)
	membertest.Receive(t, "the gap in the log", atGap)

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
