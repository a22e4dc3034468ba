//go:build linux

package zkclients

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestRecipeMismatch lets a ZooKeeper client take a lock that another client holds, because its recipe ignores that client.
func TestRecipeMismatch(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)
	find := func(name string) (clustertest.Notice, bool) {
		list := cluster.Notices(t, cluster.Members[0])
		i := slices.IndexFunc(list, func(n clustertest.Notice) bool { return n.Kind == "recipe_mismatch" && slices.Contains(n.Names, name) })
		if i < 0 {
			return clustertest.Notice{}, false
		}
		return list[i], true
	}

	// WriteLock has the same znodes as Lock, but waits for readers.
	reader := native.acquire(ctx, t, "fits", request{mode: "read"})
	writer := startClient(t, cluster, kazoo("WriteLock"), "/fits")
	native.waitQueue(ctx, t, "fits", 2)

	startClient(t, cluster, curator("mutex"), "/libraries").expect(t, "held")
	for _, test := range []struct {
		name         string
		holder       *request // nil: the lock has its holder
		recipe       zkRecipe
		says         string
		text, remedy string
	}{
		{"mutex", &request{owner: "ann"}, curator("write"), "held", "ReadWriteLock does not wait for ann (session ", "mode=write"},
		{"election", &request{value: "ann"}, curator("latch"), "leads", "LeaderLatch does not wait for ", "compat=latch"},
		{"readers", &request{mode: "read"}, kazoo("Lock"), "held", "with Lockkeeper's read lock", "WriteLock"},
		{"libraries", nil, kazoo("Lock"), "held", "with Curator's InterProcessMutex", "kazoo and Curator"},
	} {
		if test.holder != nil {
			defer release(ctx, t, native.acquire(ctx, t, test.name, *test.holder))
		}
		startClient(t, cluster, test.recipe, "/"+test.name).expect(t, test.says)
		var n clustertest.Notice
		clustertest.Eventually(t, waitTimeout, "there is a notice about "+test.name, func() (ok bool) {
			n, ok = find(test.name)
			return ok
		})
		t.Log(n.Text, n.Fix)
		if !strings.Contains(n.Text, test.text) || !strings.Contains(n.Text, n.Session) || !strings.Contains(n.Fix, test.remedy) {
			t.Errorf("the notice is %+v; want %q and %q", n, test.text, test.remedy)
		}
	}
	writer.checkWaiting(t)
	if n, found := find("fits"); found && n.Ended.IsZero() {
		t.Errorf("there is a notice about kazoo's WriteLock: %+v", n)
	}
	release(ctx, t, reader)
	writer.expect(t, "held")
}

// TestForceWithCloseSession releases the locks of ZooKeeper clients with the command.
func TestForceWithCloseSession(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	rest := cluster.Client(clustertest.ClientOptions{})
	defer rest.Close()
	for _, closes := range []bool{false, true} {
		name, flags, want := "unaware/open", []string{}, "does not notice the release"
		if closes {
			name, flags, want = "unaware/closed", []string{"--close-session"}, " closed\n"
		}
		startClient(t, cluster, kazoo("Lock"), "/"+name).expect(t, "held")
		session := waitWaiters(ctx, t, rest, name, 0).Holder.Session
		r := cluster.Run(t, append([]string{"release", name, "--force"}, flags...)...)
		offers := strings.Contains(r.Err, "lockkeeper sessions close "+session+" --force")
		if r.Code != 0 || !strings.Contains(r.Out+r.Err, want) || offers == closes {
			t.Errorf("release %v = %+v; want %q", flags, r, want)
		}
		if _, err := rest.Session(ctx, session); (clustertest.ErrorCode(err) == "session_lost") != closes {
			t.Errorf("the session after release %v: %v", flags, err)
		}
	}
}
