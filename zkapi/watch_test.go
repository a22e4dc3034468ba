package zkapi_test

import (
	"reflect"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

func syncOp(path string) jute.Operation { return jute.Operation{Op: jute.OpSync, Path: path} }

// expectEvents fails the test unless exactly these events have arrived before the reply to a sync.
func (c *client) expectEvents(want ...watch.Event) {
	c.t.Helper()
	if r := c.do(syncOp("/nowhere"), znode.OK); r.Path != "/nowhere" {
		c.t.Errorf("sync returned path %q", r.Path)
	}
	if got := c.eventList(); !reflect.DeepEqual(got, want) {
		c.t.Errorf("got events %v, want %v", got, want)
	}
}

func event(kind watch.EventType, path string) watch.Event { return watch.Event{Type: kind, Path: path} }

// TestWatches also shows statement 63 of zkapi/STATEMENTS.md, because expectEvents syncs a missing
// path.
func TestWatches(t *testing.T) {
	emptyTree(t)
	a, b := connect(t), connect(t)
	b.do(create("/watches", 0), znode.OK)
	t.Run("74 78 87 a data watch triggers once", func(t *testing.T) {
		a.do(get(jute.OpGetData, "/watches", true), znode.OK)
		a.do(get(jute.OpExists, "/watches", true), znode.OK)
		zxid := b.do(set("/watches", "1"), znode.OK).Stat.Mzxid
		b.do(set("/watches", "2"), znode.OK)
		a.expectEvents(event(watch.NodeDataChanged, "/watches"))
		if e := a.events[0]; e.Zxid != zxid || e.State != 3 || e.Code != znode.OK {
			t.Errorf("got event %+v, want zxid %#x", e, zxid)
		}
	})
	t.Run("57 75 76 exists and children watches trigger", func(t *testing.T) {
		a.do(get(jute.OpExists, "/watches/new", true), znode.ErrNoNode)
		a.do(get(jute.OpGetData, "/watches/other", true), znode.ErrNoNode)
		a.do(get(jute.OpGetChildren2, "/watches", true), znode.OK)
		b.do(create("/watches/new", 0), znode.OK)
		b.do(create("/watches/other", 0), znode.OK)
		b.do(set("/watches/new", "x"), znode.OK)
		a.expectEvents(event(watch.NodeCreated, "/watches/new"), event(watch.NodeChildrenChanged, "/watches"))
	})
	t.Run("77 a deleted znode with two watches sends one event", func(t *testing.T) {
		a.do(get(jute.OpGetData, "/watches/new", true), znode.OK)
		a.do(get(jute.OpGetChildren, "/watches/new", true), znode.OK)
		b.do(remove("/watches/new"), znode.OK)
		a.expectEvents(event(watch.NodeDeleted, "/watches/new"))
	})
	t.Run("84 the event of an own write comes before the reply", func(t *testing.T) {
		a.do(get(jute.OpGetData, "/watches", true), znode.OK)
		a.do(set("/watches", "own"), znode.OK)
		if len(a.events) != 1 {
			t.Errorf("got events %v, want one", a.events)
		}
	})
	t.Run("23 79 82 88 persistent and recursive watches trigger until they are removed", func(t *testing.T) {
		add := func(mode int32) {
			if r := a.call(jute.Request{Operation: jute.Operation{Op: jute.OpAddWatch, Path: "/watches"}, Mode: mode}); r.Code != znode.OK {
				t.Fatalf("addWatch returned %+v", r)
			}
		}
		add(1)
		a.do(get(jute.OpGetChildren, "/watches", true), znode.OK)
		b.do(create("/watches/p", 0), znode.OK)
		b.do(create("/watches/p/deep", 0), znode.OK)
		b.do(set("/watches/p/deep", "x"), znode.OK)
		a.expectEvents(event(watch.NodeCreated, "/watches/p"), event(watch.NodeChildrenChanged, "/watches"),
			event(watch.NodeCreated, "/watches/p/deep"), event(watch.NodeDataChanged, "/watches/p/deep"))
		for _, step := range []struct {
			op   jute.Op
			kind int32
			want znode.Code
		}{
			{jute.OpCheckWatches, 4, znode.ErrNoWatcher},
			{jute.OpCheckWatches, 5, znode.OK},
			{jute.OpRemoveWatches, 5, znode.OK},
			{jute.OpRemoveWatches, 5, znode.ErrNoWatcher},
			{jute.OpRemoveWatches, 9, znode.ErrMarshalling},
		} {
			r := a.call(jute.Request{Operation: jute.Operation{Op: step.op, Path: "/watches"}, Mode: step.kind})
			if r.Code != step.want {
				t.Errorf("%v of type %d returned %v, want %v", step.op, step.kind, r.Code, step.want)
			}
		}
		add(0)
		b.do(remove("/watches/p/deep"), znode.OK)
		b.do(remove("/watches/p"), znode.OK)
		b.do(set("/watches", "y"), znode.OK)
		a.expectEvents(event(watch.NodeChildrenChanged, "/watches"), event(watch.NodeDataChanged, "/watches"))
	})
	t.Run("58 90 znodes that the client may not read send no events", func(t *testing.T) {
		a.do(get(jute.OpExists, "/watches/secret", true), znode.ErrNoNode)
		o := create("/watches/secret", 0)
		o.ACL = []znode.ACL{{Perms: znode.PermWrite, Scheme: "world", ID: "anyone"}}
		b.do(o, znode.OK)
		a.expectEvents(event(watch.NodeChildrenChanged, "/watches")) // from the persistent watch
		a.do(get(jute.OpExists, "/watches/secret", false), znode.ErrNoAuth)
	})
}

// TestSetWatches shows statements 91, 92, 94.
func TestSetWatches(t *testing.T) {
	emptyTree(t)
	a := connect(t)
	a.do(create("/again", 0), znode.OK)
	seen := a.do(create("/again/same", 0), znode.OK).Zxid // the later changes count as missed
	a.do(create("/again/child", 0), znode.OK)
	a.do(set("/again", "changed"), znode.OK)
	r := a.call(jute.Request{Operation: jute.Operation{Op: jute.OpSetWatches2}, Since: seen, Watches: watch.Lists{
		Data:       []string{"/again", "/again/gone", "/again/same"},
		Exist:      []string{"/again/child", "/again/later"},
		Children:   []string{"/again", "/again/same"},
		Persistent: []string{"/again/child"},
	}})
	want := []watch.Event{
		event(watch.NodeDataChanged, "/again"), event(watch.NodeDeleted, "/again/gone"),
		event(watch.NodeCreated, "/again/child"), event(watch.NodeChildrenChanged, "/again"),
	}
	if got := a.eventList(); r.Code != znode.OK || !reflect.DeepEqual(got, want) {
		t.Errorf("91, 92: missed events %v, want %v", got, want)
	}
	for _, e := range a.events {
		if e.Zxid != -1 {
			t.Errorf("94: missed event has zxid %d, want -1", e.Zxid)
		}
	}
	for _, o := range []jute.Operation{set("/again/same", "x"), create("/again/later", 0), set("/again/child", "x")} {
		if a.do(o, znode.OK); len(a.events) != 1 || a.events[0].Path != o.Path {
			t.Errorf("%v %s: got events %v, want one", o.Op, o.Path, a.events)
		}
	}
}

func TestWatchOrderAndReconnect(t *testing.T) {
	emptyTree(t)
	a, b := connect(t), connect(t)
	b.do(create("/more", 0), znode.OK)
	add := func(path string, mode int32) {
		t.Helper()
		if r := a.call(jute.Request{Operation: jute.Operation{Op: jute.OpAddWatch, Path: path}, Mode: mode}); r.Code != znode.OK {
			t.Fatalf("addWatch returned %+v", r)
		}
	}
	t.Run("81 two kinds of watches send one event", func(t *testing.T) {
		add("/more", 0)
		a.do(get(jute.OpGetData, "/more", true), znode.OK)
		b.do(set("/more", "1"), znode.OK)
		b.do(set("/more", "2"), znode.OK)
		a.expectEvents(event(watch.NodeDataChanged, "/more"), event(watch.NodeDataChanged, "/more"))
	})
	t.Run("83 setACL sends no event", func(t *testing.T) {
		a.do(get(jute.OpGetChildren, "/more", true), znode.OK)
		b.do(jute.Operation{Op: jute.OpSetACL, Path: "/more", ACL: znode.OpenACL, Version: -1}, znode.OK)
		a.expectEvents()
	})
	t.Run("80 a recursive watch of the root sends every event", func(t *testing.T) {
		c := connect(t)
		if r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpAddWatch, Path: "/"}, Mode: 1}); r.Code != znode.OK {
			t.Fatalf("addWatch returned %+v", r)
		}
		b.do(create("/more/x", 0), znode.OK)
		b.do(create("/zookeeper/made", 0), znode.OK)
		b.do(remove("/zookeeper/made"), znode.OK)
		c.expectEvents(event(watch.NodeCreated, "/more/x"),
			event(watch.NodeCreated, "/zookeeper/made"), event(watch.NodeDeleted, "/zookeeper/made"))
	})
	t.Run("93 95 96 watches are set again after a reconnect", func(t *testing.T) {
		c := connect(t)
		since := c.do(create("/more/again", 0), znode.OK).Zxid
		b.do(remove("/more/again"), znode.OK)
		b.do(create("/more/again", 0), znode.OK)
		// Missed events are found from the tree alone, so even the log's first zxid works.
		for _, since := range []int64{since, 1} {
			r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpSetWatches2}, Since: since, Watches: watch.Lists{
				Data: []string{"/more/again"}, Persistent: []string{"/more/x"}, Recursive: []string{"/more/again"},
			}})
			if got := c.eventList(); r.Code != znode.OK || len(got) != 1 || got[0] != event(watch.NodeDataChanged, "/more/again") {
				t.Errorf("93, 95: setWatches returned %v, events %v", r.Code, got)
			}
		}
		b.do(create("/more/again/deep", 0), znode.OK)
		b.do(set("/more/x", "new"), znode.OK)
		c.expectEvents(event(watch.NodeCreated, "/more/again/deep"), event(watch.NodeDataChanged, "/more/x"))
	})
}
