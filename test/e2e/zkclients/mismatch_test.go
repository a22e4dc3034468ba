//go:build linux

package zkclients

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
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

	// A group outside any lock, and an unknown recipe that waits for Lockkeeper's holder.
	joinAs(t, dial(t, cluster.Members[0]), "/group", "server-")
	joinAs(t, dial(t, cluster.Members[0]), "/group", "server-")
	defer release(ctx, t, native.acquire(ctx, t, "waits", request{}))
	waiter := dial(t, cluster.Members[0])
	if _, _, _, err := waiter.ExistsW("/waits/" + joinAs(t, waiter, "/waits", "lock-")[0]); err != nil {
		t.Fatal(err)
	}

	// The recipes of two libraries fit.
	startClient(t, cluster, curator("mutex"), "/libraries").expect(t, "held")
	startClient(t, cluster, kazoo("Lock"), "/libraries")
	native.waitQueue(ctx, t, "libraries", 2)

	expectNotice := func(name, text, remedy string) {
		t.Helper()
		var n clustertest.Notice
		clustertest.Eventually(t, waitTimeout, "there is a notice about "+name, func() (ok bool) {
			n, ok = find(name)
			return ok
		})
		t.Log(n.Text, n.Fix)
		if !strings.Contains(n.Text, text) || !strings.Contains(n.Text, n.Session) || !strings.Contains(n.Fix, remedy) {
			t.Errorf("the notice is %+v; want %q and %q", n, text, remedy)
		}
	}
	for _, test := range []struct {
		name         string
		holder       zkRecipe
		recipe       zkRecipe
		says         string
		text, remedy string
	}{
		{"mutex", curator("mutex"), curator("write"), "held", "ReadWriteLock does not wait for ", "writeLock()"},
		{"election", curator("mutex"), curator("latch"), "leads", "LeaderLatch does not wait for ", "one of Curator's recipes"},
		{"readers", kazoo("ReadLock"), kazoo("Lock"), "held", "with kazoo's ReadLock", "WriteLock"},
	} {
		startClient(t, cluster, test.holder, "/"+test.name).expect(t, "held")
		startClient(t, cluster, test.recipe, "/"+test.name).expect(t, test.says)
		expectNotice(test.name, test.text, test.remedy)
	}

	// The znodes of aiozk's Lock and of .NET's DistributedLock.
	joinAs(t, dial(t, cluster.Members[0]), "/aiozk", "lock-0123456789abcdef0123456789abcdef-")
	defer release(ctx, t, native.acquire(ctx, t, "aiozk", request{}))
	defer release(ctx, t, native.acquire(ctx, t, "dotnet", request{}))
	joinAs(t, dial(t, cluster.Members[0]), "/dotnet", "lock-")
	expectNotice("aiozk", `with an unknown recipe and the znode "lock-0123`, "Move that program")
	expectNotice("dotnet", `with an unknown recipe and the znode "lock-0000000001" does not wait`, "Move that program")

	writer.checkWaiting(t)
	for _, name := range []string{"fits", "group", "waits", "libraries"} {
		if n, found := find(name); found && n.Ended.IsZero() {
			t.Errorf("there is a notice about clients that fit: %+v", n)
		}
	}
	release(ctx, t, reader)
	writer.expect(t, "held")
}

// joinAs creates a sequential ephemeral with the prefix, as a recipe does, and returns the directory's children.
func joinAs(t *testing.T, c *zk.Conn, dir, prefix string) []string {
	t.Helper()
	acl := zk.WorldACL(zk.PermAll)
	if _, err := c.Create(dir, nil, 0, acl); err != nil && !errors.Is(err, zk.ErrNodeExists) {
		t.Fatal(err)
	}
	if _, err := c.Create(dir+"/"+prefix, nil, zk.FlagEphemeral|zk.FlagSequence, acl); err != nil {
		t.Fatal(err)
	}
	names, _, err := c.Children(dir)
	if err != nil {
		t.Fatal(err)
	}
	return names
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
