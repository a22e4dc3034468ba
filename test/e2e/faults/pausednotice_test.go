//go:build linux

package faults

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// noticeTTL leaves a third of it, and the grace of a second, between a notice and the end of the session.
const noticeTTL = 15 * time.Second

// TestNoticeNamesAPausedClient pauses a client that holds a lock. Every member must name the client and its lock before the
// session ends. After the pause, the notice must have an end and its cause.
func TestNoticeNamesAPausedClient(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 3, clustertest.Options{})
	child := startChild(t, c.Endpoints(), "TestNoticedHolderChild")
	var session string
	child.Scan(t, "renewed %s", &session)
	find := func(m *clustertest.Member) (found clustertest.Notice) {
		for _, n := range c.Notices(t, m) {
			if n.Kind == "keepalive_late" && n.Session == session {
				found = n
			}
		}
		return found
	}
	child.Signal(t, syscall.SIGSTOP)
	leader := c.WaitLeader(t)
	var n clustertest.Notice
	clustertest.EventuallyEvery(t, 100*time.Millisecond, clustertest.WaitTimeout, "the leader reports the client", func() bool { n = find(leader); return n.Kind != "" })
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	_, err := client.Session(t.Context(), session)
	child.Signal(t, syscall.SIGCONT)
	if err != nil {
		t.Errorf("the session had ended before the notice was read: %v", err)
	}
	if n.Owner != "noticed@a1" || !slices.Equal(n.Names, []string{"noticed"}) || !n.Ended.IsZero() || n.Text == "" || n.Fix == "" {
		t.Errorf("notice = %+v; want the owner noticed@a1 and the lock noticed", n)
	}
	for _, m := range c.Members {
		clustertest.EventuallyEvery(t, 100*time.Millisecond, clustertest.WaitTimeout, m.Name+" reports the end and the cause", func() bool {
			n = find(m)
			return !n.Ended.IsZero() && n.Cause == "paused"
		})
	}
	t.Logf("%s → %s", n.Text, n.Fix)
	logs := ""
	for _, m := range c.Members {
		logs += m.Log(t)
	}
	for _, line := range []string{"msg=notice component=notices kind=keepalive_late", `msg="notice has ended" component=notices kind=keepalive_late`} {
		if n := strings.Count(logs, line); n != 1 {
			t.Errorf("the members' logs have %d lines with %s; want 1", n, line)
		}
	}
	child.Release(t)
	child.Wait(t)
}

// TestNoticedHolderChild is a helper process and no test of its own. It holds a lock, reports its session when that has
// outlived its first TTL, and must still have the lock after its pause.
func TestNoticedHolderChild(t *testing.T) {
	client := childClient(t, sdk.WithTTL(noticeTTL), sdk.WithOwner("noticed@a1"))
	hold, err := client.Mutex("noticed").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	clustertest.Sleep(t, noticeTTL+2*time.Second)
	childtest.SendToParent("renewed %s", hold.Session().ID())
	childtest.WaitForParent()
	if err := hold.Unlock(t.Context()); err != nil {
		t.Errorf("release after the pause: %v", err)
	}
}
