package watch

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A recorder is a watcher that records its events.
type recorder struct {
	auth   []znode.Credential
	events []Event
}

func (e *recorder) Notify(event Event)            { e.events = append(e.events, event) }
func (e *recorder) MayRead(list []znode.ACL) bool { return znode.Permits(list, e.auth, znode.PermRead) }

// takeEvents returns the events since the last call.
func (e *recorder) takeEvents() []Event {
	events := e.events
	e.events = nil
	return events
}

func TestWatchesFire(t *testing.T) {
	type kind struct {
		Type EventType
		Path string
	}
	const made, gone, data, kids = NodeCreated, NodeDeleted, NodeDataChanged, NodeChildrenChanged
	type added struct {
		path string
		mode Mode
	}
	tests := []struct {
		name    string
		watches []added
		ops     []znode.Op
		want    []kind
	}{
		{"74 data, fires once", []added{{"/p", Data}}, []znode.Op{set("/p", "1"), set("/p", "2")}, []kind{{data, "/p"}}},
		{"75 exists, then created", []added{{"/new", Data}}, []znode.Op{create("/new")}, []kind{{made, "/new"}}},
		{"75 exists, then deleted", []added{{"/p/c", Data}}, []znode.Op{remove("/p/c")}, []kind{{gone, "/p/c"}}},
		{"76 child created", []added{{"/p", Children}}, []znode.Op{create("/p/d")}, []kind{{kids, "/p"}}},
		{"76 child deleted", []added{{"/p", Children}}, []znode.Op{remove("/p/c")}, []kind{{kids, "/p"}}},
		{"76 deletion of the znode itself", []added{{"/p/c", Children}}, []znode.Op{remove("/p/c")}, []kind{{gone, "/p/c"}}},
		{"76 data of a child, create of a grandchild", []added{{"/p", Children}}, []znode.Op{set("/p/c", "1"), create("/p/c/d")}, nil},
		{
			"77 data and children, then deleted",
			[]added{{"/p/c", Data}, {"/p/c", Children}},
			[]znode.Op{remove("/p/c")},
			[]kind{{gone, "/p/c"}},
		},
		{"78 the same watch twice", []added{{"/p", Data}, {"/p", Data}}, []znode.Op{set("/p", "1")}, []kind{{data, "/p"}}},
		{
			"79 persistent",
			[]added{{"/q", Persistent}},
			[]znode.Op{create("/q"), set("/q", "1"), set("/q", "2"), create("/q/a"), remove("/q/a"), remove("/q"), create("/q")},
			[]kind{{made, "/q"}, {data, "/q"}, {data, "/q"}, {kids, "/q"}, {kids, "/q"}, {gone, "/q"}, {made, "/q"}},
		},
		{
			"79 recursive",
			[]added{{"/q", Recursive}},
			[]znode.Op{create("/q"), create("/q/a"), create("/q/a/b"), set("/q/a/b", "1"), remove("/q/a/b"), create("/qq")},
			[]kind{{made, "/q"}, {made, "/q/a"}, {made, "/q/a/b"}, {data, "/q/a/b"}, {gone, "/q/a/b"}},
		},
		{
			"80 recursive at the root",
			[]added{{"/", Recursive}},
			[]znode.Op{create("/zookeeper/x"), create("/y")},
			[]kind{{made, "/zookeeper/x"}, {made, "/y"}},
		},
		{
			"81 one-shot and persistent",
			[]added{{"/p", Data}, {"/p", Persistent}},
			[]znode.Op{set("/p", "1"), set("/p", "2")},
			[]kind{{data, "/p"}, {data, "/p"}},
		},
		{
			"82 recursive and children",
			[]added{{"/p", Recursive}, {"/p", Children}},
			[]znode.Op{create("/p/d")},
			[]kind{{made, "/p/d"}, {kids, "/p"}},
		},
		{
			"recursive at several ancestors",
			[]added{{"/", Recursive}, {"/p", Recursive}, {"/p/c", Persistent}},
			[]znode.Op{set("/p/c", "1")},
			[]kind{{data, "/p/c"}},
		},
		{
			"recursive above, children of the deleted znode",
			[]added{{"/", Recursive}, {"/p/c", Children}},
			[]znode.Op{remove("/p/c"), create("/p/c")},
			[]kind{{gone, "/p/c"}, {made, "/p/c"}},
		},
		{"83 setACL", []added{{"/p", Any}}, []znode.Op{setACL("/p", znode.OpenACL)}, nil},
		{"children of the root", []added{{"/", Children}}, []znode.Op{create("/z")}, []kind{{kids, "/"}}},
		{
			"114 created parents",
			[]added{{"/", Recursive}},
			[]znode.Op{{Kind: znode.OpCreate, Path: "/x/y", ACL: znode.OpenACL, Parents: true}},
			[]kind{{made, "/x"}, {made, "/x/y"}},
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.must(create("/p"), create("/p/c"))
			table, e := NewTable(), &recorder{}
			for _, x := range test.watches {
				table.Add(x.path, e, x.mode)
			}
			if code := w.evaluate(&znode.Request{Ops: test.ops}); code != znode.OK {
				t.Fatalf("%+v = %v", test.ops, code)
			}
			w.commitAndFire(table.Fire)
			var got []kind
			for _, event := range e.events {
				got = append(got, kind{event.Type, event.Path})
				if event.Zxid != w.zxid {
					t.Errorf("87 zxid of %v = %d; want %d", event, event.Zxid, w.zxid)
				}
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRejectedRequestsFireNoWatches(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/p"))
	table, e := NewTable(), &recorder{}
	table.Add("/", e, Any)
	w.evaluate(&znode.Request{Ops: []znode.Op{create("/q"), remove("/no")}})
	w.commitAndFire(table.Fire)
	if len(e.events) > 0 {
		t.Errorf("66 events of a rejected request: %v", e.events)
	}
}

func TestEventsNeedReadPermission(t *testing.T) {
	w := newTestTree(t)
	w.must(createWithACL("/p", onlyAnn))
	table, stranger, friend := NewTable(), &recorder{}, &recorder{auth: []znode.Credential{ann}}
	for _, e := range []*recorder{stranger, friend} {
		table.Add("/p", e, Data|Children)
	}
	// All of this is in one batch. The ACL at each step counts, not the one that the batch leaves.
	auth := friend.auth
	w.evaluate(&znode.Request{Auth: auth, Ops: []znode.Op{set("/p", "x")}})
	w.evaluate(&znode.Request{Auth: auth, Ops: []znode.Op{create("/p/c")}})
	w.evaluate(&znode.Request{Auth: auth, Ops: []znode.Op{setACL("/p", znode.OpenACL)}})
	w.commitAndFire(table.Fire)
	if len(stranger.events) > 0 || len(friend.events) != 2 {
		t.Errorf("90 events without permission: %v; with permission: %v", stranger.events, friend.events)
	}
	if table.Has("/p", stranger, Any) {
		t.Error("90 the one-shot watches still exist")
	}
}

func TestWatchOfAStandInFiresOnlyWhenItsEntryLeaves(t *testing.T) {
	const standIn = "/l/~latch-0000000000"
	const prefix = "/l/_c_00000000-0000-4000-8000-000000000001"
	const writer, latch = prefix + "-__WRIT__0000000000", prefix + "-latch-0000000001"
	join := func(stem string, lockDelay int64) znode.Op {
		return znode.Op{
			Kind: znode.OpCreate, Path: prefix + stem, ACL: znode.OpenACL, Node: znode.Ephemeral, Sequential: true, Parents: true,
			LockDelay: lockDelay,
		}
	}
	for name, test := range map[string]struct {
		op    znode.Op // zero: the session expires
		fires bool
	}{
		"a release":             {remove(writer), true},
		"a downgrade":           {znode.Op{Kind: znode.OpDowngrade, Path: writer}, true},
		"new data":              {set(writer, "new"), false},
		"the start of a delay":  {znode.Op{}, false},
		"another entry's leave": {remove(latch), false},
	} {
		t.Run(name, func(t *testing.T) {
			w, watches, watcher := newTestTree(t), NewTable(), &recorder{}
			w.mustAs(1, join("-__WRIT__", 60_000))
			w.mustAs(2, join("-latch-", 0))
			watches.Add(standIn, watcher, Data)
			commit := func(session znode.SessionID, op znode.Op) {
				if op.Path == "" {
					w.zxid++
					w.batch.Expire(session, w.zxid, 0)
				} else if code := w.evaluate(&znode.Request{Session: session, Ops: []znode.Op{op}}); code != znode.OK {
					t.Fatal(code)
				}
				w.commitAndFire(watches.Fire)
			}
			commit(1, test.op)
			if _, stays := w.tree.ResolveStandIn(standIn); stays == test.fires || (len(watcher.events) > 0) != test.fires {
				t.Fatalf("the stand-in stays: %t, with the events %v", stays, watcher.events)
			}
			if !test.fires {
				commit(0, remove(writer))
			}
			if events := watcher.events; len(events) != 1 || events[0].Type != NodeDeleted || watches.Len() != 0 {
				t.Errorf("the events are %v, and %d watches remain; want one NodeDeleted", events, watches.Len())
			}
		})
	}
}

func TestWatchesAreRemovedByMode(t *testing.T) {
	all := map[int32]Mode{1: Children, 2: Data, 3: Any, 4: Persistent, 5: Recursive}
	for watcherType, mode := range all {
		if got, ok := ModeOf(watcherType); !ok || got != mode {
			t.Errorf("ModeOf(%d) = %v, %v; want %v", watcherType, got, ok, mode)
		}
		table, e := NewTable(), &recorder{}
		table.Add("/p", e, Any)
		table.Add("/p", &recorder{}, Any)
		if !table.Has("/p", e, mode) || !table.Remove("/p", e, mode) {
			t.Errorf("88 watch of type %d is missing", watcherType)
		}
		if table.Has("/p", e, mode) || table.Remove("/p", e, mode) {
			t.Errorf("88 watch of type %d still exists after its removal", watcherType)
		}
		if left := Any &^ mode; left != 0 && !table.Has("/p", e, left) {
			t.Errorf("88 the removal of type %d removed other types", watcherType)
		}
	}
	if _, ok := ModeOf(6); ok {
		t.Error("ModeOf accepts 6")
	}
}

func TestDropRemovesAllWatchesOfAWatcher(t *testing.T) {
	table := NewTable()
	stays := &recorder{}
	table.Add("/a", stays, Data)
	var watchers []*recorder
	for range 3 * maxSliceWatchers {
		e := &recorder{}
		watchers = append(watchers, e)
		table.Add("/a", e, Data|Recursive)
		table.Add("/b", e, Persistent)
	}
	if table.NumWatchers() != len(watchers)+1 || table.NumPaths() != 2 || table.Len() != 3*len(watchers)+1 {
		t.Errorf("counts = %d watchers, %d paths, %d watches", table.NumWatchers(), table.NumPaths(), table.Len())
	}
	pairs := 0
	for range table.All() {
		pairs++
	}
	if pairs != 2*len(watchers)+1 {
		t.Errorf("All yields %d pairs; want %d", pairs, 2*len(watchers)+1)
	}
	for _, e := range watchers {
		table.Drop(e)
		table.Drop(e)
	}
	if table.NumWatchers() != 1 || table.NumPaths() != 1 || table.Len() != 1 || table.recursive != 0 {
		t.Errorf("89 after Drop: %d watchers, %d paths, %d watches", table.NumWatchers(), table.NumPaths(), table.Len())
	}
}

// twoTables implements ZooKeeper's two watch tables literally, as a model.
type twoTables struct {
	data, child map[string]map[*recorder]Mode
}

func (tt *twoTables) add(path string, e *recorder, m Mode) {
	put := func(table map[string]map[*recorder]Mode, m Mode) {
		if m != 0 {
			if table[path] == nil {
				table[path] = map[*recorder]Mode{}
			}
			table[path][e] |= m
		}
	}
	put(tt.data, m&(Data|Persistent|Recursive))
	put(tt.child, m&(Children|Persistent))
}

// notifyTable notifies the watchers in one table that match the event, unless they are in except. It returns all
// that match.
func (tt *twoTables) notifyTable(
	table map[string]map[*recorder]Mode, event Event, list []znode.ACL, except map[*recorder]bool,
) map[*recorder]bool {
	who := map[*recorder]bool{}
	for e, m := range table[event.Path] {
		if m != 0 {
			who[e] = true
		}
		table[event.Path][e] = m &^ (Data | Children)
	}
	for path := event.Path; path != "/" && event.Type != NodeChildrenChanged; {
		path, _ = znode.Split(path)
		for e, m := range table[path] {
			if m&Recursive != 0 {
				who[e] = true
			}
		}
	}
	for e := range who {
		if !except[e] && e.MayRead(list) {
			e.Notify(event)
		}
	}
	return who
}

func (tt *twoTables) fire(c *znode.Change, e *znode.Effect) {
	switch c.Kind {
	case znode.Created:
		tt.notifyTable(tt.data, Event{NodeCreated, c.Path, c.Zxid}, e.Node.ACL(), nil)
	case znode.Deleted:
		notified := tt.notifyTable(tt.data, Event{NodeDeleted, c.Path, c.Zxid}, e.Node.ACL(), nil)
		tt.notifyTable(tt.child, Event{NodeDeleted, c.Path, c.Zxid}, e.Node.ACL(), notified)
	case znode.DataSet:
		tt.notifyTable(tt.data, Event{NodeDataChanged, c.Path, c.Zxid}, e.Node.ACL(), nil)
		return
	default:
		return
	}
	tt.notifyTable(tt.child, Event{NodeChildrenChanged, e.Parent.Path(), c.Zxid}, e.Parent.ACL(), nil)
}

// The test uses random requests and watches.
func TestWatchesMatchZooKeeperTables(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newTestTree(t)
		table := NewTable()
		tt := &twoTables{map[string]map[*recorder]Mode{}, map[string]map[*recorder]Mode{}}
		var got, want []*recorder
		for i := range 3 {
			var auth []znode.Credential
			if i == 0 {
				auth = []znode.Credential{ann}
			}
			got, want = append(got, &recorder{auth: auth}), append(want, &recorder{auth: auth})
		}
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			for range rapid.IntRange(0, 3).Draw(t, "watches") {
				path := rapid.SampledFrom(somePaths).Draw(t, "path")
				i := rapid.IntRange(0, 2).Draw(t, "watcher")
				m := Mode(rapid.IntRange(1, int(Any)).Draw(t, "mode"))
				table.Add(path, got[i], m)
				tt.add(path, want[i], m)
			}
			r.evaluate(drawRequest(t))
			r.commitAndFire(func(c *znode.Change, e *znode.Effect) {
				table.Fire(c, e)
				tt.fire(c, e)
			})
			for i := range got {
				if diff := cmp.Diff(want[i].takeEvents(), got[i].takeEvents()); diff != "" {
					t.Fatalf("watcher %d (-want +got):\n%s", i, diff)
				}
			}
		}
		recursive := 0
		for _, x := range table.All() {
			if x.Mode&Recursive != 0 {
				recursive++
			}
		}
		if recursive != table.recursive {
			t.Fatalf("Table counts %d recursive watches; want %d", table.recursive, recursive)
		}
	})
}

// BenchmarkWatchCycle adds one watch among many watched paths, and fires it.
func BenchmarkWatchCycle(b *testing.B) {
	table := NewTable()
	for i := range 100_000 {
		table.Add(fmt.Sprintf("/l/waiter-%d", i), &recorder{}, Data)
	}
	tree := newTestTree(b)
	tree.must(create("/l"), create("/l/waiter"))
	tree.evaluate(&znode.Request{Ops: []znode.Op{remove("/l/waiter")}})
	var c *znode.Change
	var e *znode.Effect
	tree.commitAndFire(func(change *znode.Change, effect *znode.Effect) { c, e = change, effect })
	w := &recorder{events: slices.Grow([]Event(nil), 1)}
	b.ReportAllocs()
	for b.Loop() {
		table.Add("/l/waiter", w, Data)
		table.Fire(c, e)
		w.events = w.events[:0]
	}
}
