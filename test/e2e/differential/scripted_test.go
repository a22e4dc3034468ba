package differential

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// send returns a step that sends an operation.
func send(client int, o jute.Operation) step {
	return step{client: client, request: jute.Request{Operation: o}}
}

func create(path string, flags int32, acl ...znode.ACL) jute.Operation {
	if acl == nil {
		acl = znode.OpenACL
	}
	return jute.Operation{Op: jute.OpCreate2, Path: path, Data: []byte("data"), ACL: acl, Flags: flags}
}

func createWith(path, data string) jute.Operation {
	o := create(path, 0)
	o.Data = []byte(data)
	return o
}

func read(op jute.Op, path string, watched bool) jute.Operation {
	return jute.Operation{Op: op, Path: path, Watch: watched}
}

func set(path, data string, version int32) jute.Operation {
	return jute.Operation{Op: jute.OpSetData, Path: path, Data: []byte(data), Version: version}
}

func remove(path string, version int32) jute.Operation {
	return jute.Operation{Op: jute.OpDelete, Path: path, Version: version}
}

func multi(client int, ops ...jute.Operation) step {
	return step{client: client, request: jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: ops}}
}

func auth(client int, id string) step {
	return step{client: client, request: jute.Request{Xid: jute.XidAuth, Operation: jute.Operation{Op: jute.OpAuth, Data: []byte(id)}, Scheme: "digest"}}
}

func addWatch(client int, path string, mode int32) step {
	return step{client: client, request: jute.Request{Operation: jute.Operation{Op: jute.OpAddWatch, Path: path}, Mode: mode}}
}

// scripts imitate recipes, and cover cases in which servers could easily differ.
var scripts = map[string]script{
	"three clients queue for a lock": {
		send(0, create("/lock", 0)),
		send(0, create("/lock/x-", 3)), send(1, create("/lock/x-", 3)), send(2, create("/lock/x-", 3)),
		send(1, read(jute.OpGetChildren, "/lock", false)),
		send(1, read(jute.OpGetData, "/lock/x-0000000000", true)), send(2, read(jute.OpExists, "/lock/x-0000000001", true)),
		send(0, remove("/lock/x-0000000000", -1)), send(1, read(jute.OpGetChildren2, "/lock", false)),
		{client: 1, action: closeSession},
		send(2, read(jute.OpGetChildren2, "/lock", false)), send(0, create("/lock/x-", 3)),
	},
	"a znode triggers every event": {
		send(0, read(jute.OpExists, "/n", true)), send(1, create("/n", 0)),
		send(0, read(jute.OpGetData, "/n", true)), send(0, read(jute.OpGetChildren, "/n", true)), send(0, read(jute.OpExists, "/n", true)),
		send(1, set("/n", "two", -1)), send(0, read(jute.OpGetData, "/n", true)),
		send(1, create("/n/c", 1)), send(0, read(jute.OpGetChildren, "/n", true)), send(1, remove("/n/c", 0)),
		send(0, read(jute.OpGetChildren, "/n", true)), send(1, remove("/n", -1)),
		send(0, read(jute.OpGetData, "/n", true)), send(0, read(jute.OpGetChildren, "/n", true)), send(1, create("/n", 0)),
	},
	"a recursive watch of the root": {
		addWatch(2, "/", 1), send(0, create("/a", 0)), send(0, create("/a/b", 0)), send(1, set("/a/b", "x", -1)),
		multi(1, create("/a/b/c", 0), set("/a", "y", 0), remove("/a/b/c", 0)), send(0, remove("/a/b", 1)), send(0, remove("/a", 1)),
	},
	"a persistent watch": {
		addWatch(2, "/a", 0), send(0, create("/a", 0)), send(0, create("/a/b", 0)), send(0, create("/a/b/c", 0)), send(0, set("/a", "x", -1)),
		send(0, remove("/a/b/c", -1)), send(0, remove("/a/b", -1)), send(0, remove("/a", -1)), send(0, create("/a", 2)),
	},
	"multis succeed or fail as a whole": {
		multi(0, create("/m", 0), create("/m/s", 2), create("/m/s", 2), set("/m", "x", 0), jute.Operation{Op: jute.OpCheck, Path: "/m", Version: 1}),
		multi(0, create("/k", 0), remove("/m", -1), create("/l", 0)),
		multi(0), multi(0, jute.Operation{Op: jute.OpCheck, Path: "/none", Version: -1}),
		multi(0, remove("/m/s0000000000", -1), remove("/m/s0000000001", -1), remove("/m", -1), create("/m", 1), create("/m/c", 0)),
		send(1, read(jute.OpGetChildren2, "/", false)),
	},
	"ACLs grant and deny": {
		auth(0, "ann:one"),
		send(0, create("/p", 0, znode.ACL{Perms: znode.PermAll, Scheme: "auth"})), send(1, read(jute.OpGetData, "/p", false)),
		send(1, read(jute.OpGetChildren, "/p", false)), send(1, read(jute.OpGetChildren2, "/p", false)),
		send(1, create("/p/c", 0)), send(1, set("/p", "x", -1)), send(1, read(jute.OpGetACL, "/p", false)), send(1, remove("/p", -1)),
		auth(1, "ann:two"), send(1, read(jute.OpGetData, "/p", false)), auth(1, "ann:one"), send(1, read(jute.OpGetData, "/p", false)),
		send(1, read(jute.OpGetACL, "/p", false)), auth(2, "super:test"), send(2, set("/p", "y", 0)), send(2, read(jute.OpGetACL, "/p", false)),
		send(2, jute.Operation{Op: jute.OpSetACL, Path: "/p", ACL: []znode.ACL{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}}, Version: 0}),
		send(0, set("/p", "z", -1)), send(0, read(jute.OpGetACL, "/p", false)), send(1, jute.Operation{Op: jute.OpWhoAmI}),
	},
	// The script avoids two peculiarities of ZooKeeper 3.8: above a limit, it even rejects writes that make
	// a znode smaller, and it ignores the earlier operations of a multi.
	"a quota limits writes": {
		send(0, createWith("/q", "12345")), send(0, createWith("/q/a", "12345")), send(0, createWith("/o", "12345")),
		send(0, create(quotas, 0)), send(0, create(quotas+"/q", 0)),
		send(0, createWith(quotas+"/q/zookeeper_limits", "count=2,bytes=-1=;byteHardLimit=30;countHardLimit=4")),
		send(0, createWith(quotas+"/q/zookeeper_stats", "count=-1,bytes=-1")),
		send(1, read(jute.OpGetData, quotas+"/q/zookeeper_stats", true)),
		send(0, createWith("/q/b", "")), send(1, read(jute.OpGetData, quotas+"/q/zookeeper_stats", true)),
		send(0, set("/q/b", "123456789012345678901", -1)), send(0, set("/q/b", "12345678901234567890", -1)),
		send(0, set("/q/b", "123456789012345678901", 7)), send(0, set("/q/b", "1", 7)), send(0, set("/q/none", "1", 7)),
		send(1, read(jute.OpExists, quotas+"/q/zookeeper_stats", false)), send(1, read(jute.OpGetChildren2, quotas+"/q/zookeeper_stats", false)),
		send(0, createWith("/q/c", "1")), send(0, createWith("/q/c", "")), send(0, createWith("/q/d", "")), send(0, createWith("/q/d/e", "")), send(0, createWith("/q/c/e", "")),
		send(0, create("/q/s-", 2)), send(0, create("/q/e", 1)),
		multi(0, set("/q/b", "1", 1), createWith("/q/d", "")), multi(0, remove("/q/c", -1), create("/o/a", 0)),
		send(1, read(jute.OpGetData, quotas+"/q/zookeeper_stats", true)), send(0, create("/q/e", 1)), send(1, create("/q/f", 1)),
		{client: 0, action: closeSession},
		send(1, create("/q/f", 1)), send(1, read(jute.OpGetData, quotas+"/q/zookeeper_stats", true)),
		send(0, remove(quotas+"/q/zookeeper_limits", -1)), send(0, create("/q/g", 0)), send(0, create("/q/h", 0)), send(0, set("/q/b", "123456789012345678901", -1)),
		send(0, createWith(quotas+"/q/zookeeper_limits", "count=2,bytes=2")), send(0, create("/q/i", 0)),
	},
	"a client reconnects with its watches": {
		send(0, create("/a", 0)), send(0, create("/e", 1)), send(1, read(jute.OpGetData, "/a", true)),
		{client: 1, action: disconnect},
		send(0, set("/a", "x", -1)), send(0, create("/a/b", 0)), send(2, read(jute.OpExists, "/e", true)),
		{client: 1, action: reconnect, request: jute.Request{Watches: watch.Lists{
			Data: []string{"/a", "/gone"}, Exist: []string{"/late", "/a/b"}, Children: []string{"/a", "/"},
		}}},
		send(0, create("/late", 0)), send(0, create("/a/c", 0)),
		{client: 0, action: closeSession},
		send(1, read(jute.OpGetEphemerals, "/", false)),
	},
}

func TestRecipeScripts(t *testing.T) {
	pairs := map[string]pair{"standalone": standalone.Use(t), "follower": ensembles.Use(t).follower}
	t.Parallel()
	for server, p := range pairs {
		for scriptName, s := range scripts {
			t.Run(server+"/"+scriptName, func(t *testing.T) { p.check(t, scriptName, s) })
		}
	}
}
