package zkapi_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// The numbers in these tests are those of the statements in zkapi/STATEMENTS.md.

func stat(c *client, path string) znode.Stat {
	c.t.Helper()
	return c.do(get(jute.OpExists, path, false), znode.OK).Stat
}

func TestTree(t *testing.T) {
	emptyTree(t)
	c := connect(t)
	c.do(create("/tree", 0), znode.OK)
	t.Run("40 data may fill the largest frame", func(t *testing.T) {
		o := create("/tree/large", 0)
		frame := (&jute.Request{Operation: o}).Append(nil)
		o.Data = make([]byte, 1_048_575-(len(frame)-4)+len(o.Data))
		c.do(o, znode.OK)
		if r := c.do(get(jute.OpGetData, "/tree/large", false), znode.OK); len(r.Data) != len(o.Data) {
			t.Errorf("read %d bytes, want %d", len(r.Data), len(o.Data))
		}
	})
	t.Run("46 sequence numbers restart with a new parent", func(t *testing.T) {
		for range 2 {
			c.do(create("/tree/counter", 0), znode.OK)
			if r := c.do(create("/tree/counter/a", jute.FlagSequential), znode.OK); r.Path != "/tree/counter/a0000000000" {
				t.Errorf("created %q, want /tree/counter/a0000000000", r.Path)
			}
			c.do(remove("/tree/counter/a0000000000"), znode.OK)
			c.do(remove("/tree/counter"), znode.OK)
		}
	})
	t.Run("50 52 delete updates the parent, and setData only the znode", func(t *testing.T) {
		c.do(create("/tree/gone", 0), znode.OK)
		before := stat(c, "/tree")
		zxid := c.do(remove("/tree/gone"), znode.OK).Zxid
		want := before
		want.Cversion++
		want.NumChildren--
		want.Pzxid = zxid
		if after := stat(c, "/tree"); after != want {
			t.Errorf("50: parent has Stat %+v, want %+v", after, want)
		}
		before = stat(c, "/tree/large")
		s := c.do(set("/tree/large", "less"), znode.OK).Stat
		want = before
		want.Version++
		want.Mzxid, want.Mtime, want.DataLength = s.Mzxid, s.Mtime, 4
		if s != want || s.Mzxid <= before.Mzxid || s.Mtime < before.Mtime {
			t.Errorf("52: setData returned %+v, want %+v", s, want)
		}
		if parent := stat(c, "/tree"); parent.Pzxid != zxid {
			t.Errorf("52: setData changed the parent: %+v", parent)
		}
	})
	t.Run("56 a new tree has a root with one child", func(t *testing.T) {
		if s := initialRoot; s.Cversion != -1 || s.NumChildren != 1 || s.Czxid != 0 {
			t.Errorf("root has Stat %+v", s)
		}
	})
	t.Run("59 getChildren and getChildren2 return the same names", func(t *testing.T) {
		one := c.do(get(jute.OpGetChildren, "/", false), znode.OK).Children
		two := c.do(get(jute.OpGetChildren2, "/", false), znode.OK)
		slices.Sort(one)
		slices.Sort(two.Children)
		if !slices.Equal(one, two.Children) || int(two.Stat.NumChildren) != len(one) {
			t.Errorf("getChildren returned %q; getChildren2 returned %q and %+v", one, two.Children, two.Stat)
		}
	})
	t.Run("35 empty ACLs and unknown schemes are rejected", func(t *testing.T) {
		for _, list := range [][]znode.ACL{
			{},
			{{Perms: znode.PermAll, Scheme: "nonsense", ID: "x"}},
			{{Perms: znode.PermAll, Scheme: "auth"}},
			{{Perms: znode.PermAll, Scheme: "sasl", ID: "ann"}}, // no client can authenticate with it
		} {
			o := create("/missing/x", 0)
			o.ACL = list
			c.do(o, znode.ErrInvalidACL)
		}
	})
	t.Run("51 a delete requires permission on the parent", func(t *testing.T) {
		shut := create("/tree/shut", 0)
		shut.ACL = []znode.ACL{{Perms: znode.PermRead | znode.PermCreate, Scheme: "world", ID: "anyone"}}
		c.do(shut, znode.OK)
		c.do(create("/tree/shut/x", 0), znode.OK)
		c.do(remove("/tree/shut/x"), znode.ErrNoAuth)
		none := create("/tree/none", 0)
		none.ACL = []znode.ACL{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}}
		c.do(none, znode.OK)
		c.do(remove("/tree/none"), znode.OK)
	})
	t.Run("44 70 sequential creates and checks work in a multi", func(t *testing.T) {
		c.do(create("/tree/multi", 0), znode.OK)
		r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{
			create("/tree/multi/a", jute.FlagSequential), create("/tree/multi/b", jute.FlagSequential),
		}})
		if len(r.Results) != 2 || r.Results[0].Path != "/tree/multi/a0000000000" || r.Results[1].Path != "/tree/multi/b0000000001" {
			t.Errorf("44: multi returned %+v", r)
		}
		secret := create("/tree/secret", 0)
		secret.ACL = []znode.ACL{{Perms: znode.PermAll &^ znode.PermRead, Scheme: "world", ID: "anyone"}}
		c.do(secret, znode.OK)
		for path, want := range map[string]znode.Code{"/tree/missing": znode.ErrNoNode, "/tree/secret": znode.ErrNoAuth, "/tree": znode.OK} {
			r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{{Op: jute.OpCheck, Path: path, Version: -1}}})
			if len(r.Results) != 1 || r.Results[0].Code != want {
				t.Errorf("70: check of %s returned %+v", path, r)
			}
		}
	})
	t.Run("109 the super user may do everything", func(t *testing.T) {
		s := connect(t)
		o := jute.Operation{Op: jute.OpSetACL, Path: "/zookeeper/config", ACL: []znode.ACL{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}}, Version: -1}
		s.do(o, znode.ErrNoAuth)
		s.auth("super:test")
		s.do(o, znode.OK)
		s.do(get(jute.OpGetData, "/tree/secret", false), znode.OK)
	})
	t.Run("107 an ACL can name an address or a network", func(t *testing.T) {
		for id, want := range map[string]znode.Code{"127.0.0.1": znode.OK, "127.0.0.0/8": znode.OK, "10.1.0.0/16": znode.ErrNoAuth, "127.0.0.2/32": znode.ErrNoAuth} {
			o := create("/tree/ip", 0)
			o.ACL = []znode.ACL{{Perms: znode.PermRead, Scheme: "ip", ID: id}}
			c.do(o, znode.OK)
			c.do(get(jute.OpGetData, "/tree/ip", false), want)
			c.do(set("/tree/ip", "x"), znode.ErrNoAuth)
			c.do(remove("/tree/ip"), znode.OK)
		}
	})
}

// TestContainersAndTTLZnodesAreRemoved checks that the member removes empty containers and expired TTL znodes.
func TestContainersAndTTLZnodesAreRemoved(t *testing.T) {
	emptyTree(t)
	t.Parallel()
	c := connect(t)
	c.do(create("/reap", 0), znode.OK)
	waitRemoved := func(path string) time.Duration {
		t.Helper()
		start := time.Now()
		for c.call(jute.Request{Operation: get(jute.OpExists, path, false)}).Code == znode.OK {
			if time.Since(start) > testTimeout {
				t.Fatalf("%s was not removed", path)
			}
		}
		return time.Since(start)
	}
	t.Run("112 114 containers that have become empty are removed", func(t *testing.T) {
		for _, name := range []string{"used", "new"} {
			o := create("/reap/"+name, jute.FlagContainer)
			o.Op = jute.OpCreateContainer
			c.do(o, znode.OK)
		}
		c.do(create("/reap/used/child", 0), znode.OK)
		c.do(get(jute.OpGetChildren, "/reap", true), znode.OK)
		c.do(get(jute.OpExists, "/reap/used", true), znode.OK)
		before := c.do(remove("/reap/used/child"), znode.OK).Zxid
		var seen []jute.Reply
		for len(seen) < 2 {
			c.do(syncOp("/"), znode.OK)
			seen = append(seen, c.events...)
		}
		if seen[0].Event != watch.NodeDeleted || seen[1].Event != watch.NodeChildrenChanged || seen[0].Path != "/reap/used" {
			t.Errorf("114: got events %+v", seen)
		}
		waitRemoved("/reap/used")
		if s := stat(c, "/reap"); s.Pzxid <= before {
			t.Errorf("114: parent has Stat %+v after the removal", s)
		}
		stat(c, "/reap/new")
	})
	t.Run("113 TTL znodes without children are removed after their TTL", func(t *testing.T) {
		const ttl = 400 * time.Millisecond
		createTTL := func(path string) jute.Operation {
			o := create(path, jute.FlagTTL)
			o.Op, o.TTL = jute.OpCreateTTL, ttl.Milliseconds()
			return o
		}
		// In one multi, so that the parent always has a child.
		both := []jute.Operation{createTTL("/reap/parent"), create("/reap/parent/child", 0)}
		if r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: both}); len(r.Results) != 2 || r.Results[1].Code != znode.OK {
			t.Fatalf("multi returned %+v", r)
		}
		last, postponed := postpone(c, createTTL("/reap/plain"), ttl)
		for !postponed {
			last, postponed = postpone(c, createTTL("/reap/plain"), ttl)
		}
		waitRemoved("/reap/plain")
		if after := time.Since(last); after < ttl-time.Millisecond { // znodes store times in milliseconds
			t.Errorf("TTL znode removed after only %v", after)
		}
		stat(c, "/reap/parent")
		c.do(remove("/reap/parent/child"), znode.OK)
		waitRemoved("/reap/parent")
	})
}

// postpone creates a TTL znode, and keeps setting its data for twice the TTL, which restarts the TTL each
// time. It returns the time of the last set. It returns false if the machine paused for so long that the
// znode was removed.
func postpone(c *client, o jute.Operation, ttl time.Duration) (last time.Time, ok bool) {
	c.t.Helper()
	last = time.Now()
	c.do(o, znode.OK)
	ticker := time.NewTicker(ttl / 4)
	defer ticker.Stop()
	for range 8 {
		<-ticker.C
		sent := time.Now()
		code := c.call(jute.Request{Operation: set(o.Path, "again")}).Code
		switch {
		case code == znode.ErrNoNode && time.Since(last) >= ttl:
			return last, false
		case code != znode.OK:
			c.t.Fatalf("setData after %v of TTL %v returned %v", time.Since(last), ttl, code)
		}
		last = sent
	}
	return last, true
}

// TestManySequentialCreates creates sequential children of one znode in many sessions at once.
func TestManySequentialCreates(t *testing.T) {
	emptyTree(t)
	const sessions, each = 20, 500
	connect(t).do(create("/many", 0), znode.OK)
	paths := make(chan []string, sessions)
	for range sessions {
		c := connect(t)
		go func() {
			var b []byte
			for i := range int32(each) {
				b = (&jute.Request{Xid: i + 1, Operation: create("/many/n-", jute.FlagSequential)}).Append(b)
			}
			_, _ = c.nc.Write(b)
			var list []string
			for range each {
				list = append(list, c.nextReply(jute.OpCreate2).Path)
			}
			paths <- list
		}()
	}
	var all []string
	for range sessions {
		all = append(all, <-paths...)
	}
	slices.Sort(all)
	t.Run("45 concurrent sequential creates get consecutive numbers", func(t *testing.T) {
		for i, path := range all {
			if want := fmt.Sprintf("/many/n-%010d", i); path != want {
				t.Fatalf("created %q, want %q", path, want)
			}
		}
	})
}

// TestManyEphemerals closes a session with many ephemerals.
func TestManyEphemerals(t *testing.T) {
	emptyTree(t)
	t.Parallel()
	const n = 20_000
	c := connect(t)
	c.do(create("/crowd", 0), znode.OK)
	const window = 500
	for i := range n + window {
		if i < n {
			c.write((&jute.Request{Xid: int32(i + 1), Operation: create(fmt.Sprintf("/crowd/%d", i), jute.FlagEphemeral)}).Append(nil))
		}
		if i >= window {
			if r := c.nextReply(jute.OpCreate2); r.Code != znode.OK {
				t.Fatalf("create returned %+v", r)
			}
		}
	}
	watcher := connect(t)
	watcher.do(get(jute.OpExists, "/crowd/0", true), znode.OK)
	watcher.do(get(jute.OpExists, fmt.Sprintf("/crowd/%d", n-1), true), znode.OK)
	c.do(jute.Operation{Op: jute.OpCloseSession}, znode.OK)
	t.Run("104 closeSession is answered after all ephemerals are deleted", func(t *testing.T) {
		watcher.do(syncOp("/"), znode.OK)
		if len(watcher.events) != 2 {
			t.Errorf("got events %+v, want two", watcher.events)
		}
		if s := stat(watcher, "/crowd"); s.NumChildren != 0 {
			t.Errorf("parent has Stat %+v, want no children", s)
		}
	})
}
