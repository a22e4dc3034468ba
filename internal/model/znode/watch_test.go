package znode

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// A recorder is a watcher that records its events.
type recorder struct {
	auth   []Credential
	events []Event
}

func (e *recorder) Notify(event Event)      { e.events = append(e.events, event) }
func (e *recorder) MayRead(list []ACL) bool { return Permits(list, e.auth, PermRead) }

// takeEvents returns the events since the last call.
func (e *recorder) takeEvents() []Event {
	events := e.events
	e.events = nil
	return events
}

// commitAndFire commits the batch and calls fire for each change.
func (r *replica) commitAndFire(t rapid.TB, fire func(*Change, *Effect)) {
	t.Helper()
	changes := slices.Clone(r.batch.Changes())
	r.writeKeysAndReset(t)
	for i := range changes {
		e := r.tree.Apply(&changes[i])
		if e.Err != nil {
			t.Fatalf("Apply(%+v) = %v", changes[i], e.Err)
		}
		fire(&changes[i], &e)
	}
}

func TestWatchesFire(t *testing.T) {
	type kind struct {
		Type EventType
		Path string
	}
	const made, gone, data, kids = NodeCreated, NodeDeleted, NodeDataChanged, NodeChildrenChanged
	type watch struct {
		path string
		mode WatchMode
	}
	tests := []struct {
		name    string
		watches []watch
		ops     []Op
		want    []kind
	}{
		{"74 data, fires once", []watch{{"/p", WatchData}}, []Op{set("/p", "1"), set("/p", "2")}, []kind{{data, "/p"}}},
		{"75 exists, then created", []watch{{"/new", WatchData}}, []Op{create("/new")}, []kind{{made, "/new"}}},
		{"75 exists, then deleted", []watch{{"/p/c", WatchData}}, []Op{remove("/p/c")}, []kind{{gone, "/p/c"}}},
		{"76 child created", []watch{{"/p", WatchChildren}}, []Op{create("/p/d")}, []kind{{kids, "/p"}}},
		{"76 child deleted", []watch{{"/p", WatchChildren}}, []Op{remove("/p/c")}, []kind{{kids, "/p"}}},
		{"76 deletion of the znode itself", []watch{{"/p/c", WatchChildren}}, []Op{remove("/p/c")}, []kind{{gone, "/p/c"}}},
		{"76 data of a child, create of a grandchild", []watch{{"/p", WatchChildren}}, []Op{set("/p/c", "1"), create("/p/c/d")}, nil},
		{"77 data and children, then deleted", []watch{{"/p/c", WatchData}, {"/p/c", WatchChildren}}, []Op{remove("/p/c")}, []kind{{gone, "/p/c"}}},
		{"78 the same watch twice", []watch{{"/p", WatchData}, {"/p", WatchData}}, []Op{set("/p", "1")}, []kind{{data, "/p"}}},
		{
			"79 persistent",
			[]watch{{"/q", WatchPersistent}},
			[]Op{create("/q"), set("/q", "1"), set("/q", "2"), create("/q/a"), remove("/q/a"), remove("/q"), create("/q")},
			[]kind{{made, "/q"}, {data, "/q"}, {data, "/q"}, {kids, "/q"}, {kids, "/q"}, {gone, "/q"}, {made, "/q"}},
		},
		{
			"79 recursive",
			[]watch{{"/q", WatchRecursive}},
			[]Op{create("/q"), create("/q/a"), create("/q/a/b"), set("/q/a/b", "1"), remove("/q/a/b"), create("/qq")},
			[]kind{{made, "/q"}, {made, "/q/a"}, {made, "/q/a/b"}, {data, "/q/a/b"}, {gone, "/q/a/b"}},
		},
		{"80 recursive at the root", []watch{{"/", WatchRecursive}}, []Op{create("/zookeeper/x"), create("/y")}, []kind{{made, "/zookeeper/x"}, {made, "/y"}}},
		{"81 one-shot and persistent", []watch{{"/p", WatchData}, {"/p", WatchPersistent}}, []Op{set("/p", "1"), set("/p", "2")}, []kind{{data, "/p"}, {data, "/p"}}},
		{"82 recursive and children", []watch{{"/p", WatchRecursive}, {"/p", WatchChildren}}, []Op{create("/p/d")}, []kind{{made, "/p/d"}, {kids, "/p"}}},
		{"recursive at several ancestors", []watch{{"/", WatchRecursive}, {"/p", WatchRecursive}, {"/p/c", WatchPersistent}}, []Op{set("/p/c", "1")}, []kind{{data, "/p/c"}}},
		{"recursive above, children of the deleted znode", []watch{{"/", WatchRecursive}, {"/p/c", WatchChildren}}, []Op{remove("/p/c"), create("/p/c")}, []kind{{gone, "/p/c"}, {made, "/p/c"}}},
		{"83 setACL", []watch{{"/p", WatchAny}}, []Op{setACL("/p", OpenACL...)}, nil},
		{"children of the root", []watch{{"/", WatchChildren}}, []Op{create("/z")}, []kind{{kids, "/"}}},
		{"114 created parents", []watch{{"/", WatchRecursive}}, []Op{{Kind: OpCreate, Path: "/x/y", ACL: OpenACL, Parents: true}}, []kind{{made, "/x"}, {made, "/x/y"}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.must(create("/p"), create("/p/c"))
			ws, e := NewWatches(), &recorder{}
			for _, x := range test.watches {
				ws.Add(x.path, e, x.mode)
			}
			if code := w.evaluate(&Request{Ops: test.ops}); code != OK {
				t.Fatalf("%+v = %v", test.ops, code)
			}
			w.commitAndFire(t, ws.Fire)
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
	ws, e := NewWatches(), &recorder{}
	ws.Add("/", e, WatchAny)
	w.evaluate(&Request{Ops: []Op{create("/q"), check("/no", -1)}})
	w.commitAndFire(t, ws.Fire)
	if len(e.events) > 0 {
		t.Errorf("66 events of a rejected request: %v", e.events)
	}
}

func TestEventsNeedReadPermission(t *testing.T) {
	ann := ACL{PermAll, "digest", "ann:1"}
	w := newTestTree(t)
	w.must(createWithACL("/p", ann))
	ws, stranger, friend := NewWatches(), &recorder{}, &recorder{auth: []Credential{{"digest", "ann:1"}}}
	for _, e := range []*recorder{stranger, friend} {
		ws.Add("/p", e, WatchData|WatchChildren)
	}
	// All of this is in one batch. The ACL at each step counts, not the one that the batch leaves.
	auth := friend.auth
	w.evaluate(&Request{Auth: auth, Ops: []Op{set("/p", "x")}})
	w.evaluate(&Request{Auth: auth, Ops: []Op{create("/p/c")}})
	w.evaluate(&Request{Auth: auth, Ops: []Op{setACL("/p", OpenACL...)}})
	w.commitAndFire(t, ws.Fire)
	if len(stranger.events) > 0 || len(friend.events) != 2 {
		t.Errorf("90 events without permission: %v; with permission: %v", stranger.events, friend.events)
	}
	if ws.Has("/p", stranger, WatchAny) {
		t.Error("90 the one-shot watches still exist")
	}
}

func TestWatchesAreRemovedByMode(t *testing.T) {
	all := map[int32]WatchMode{1: WatchChildren, 2: WatchData, 3: WatchAny, 4: WatchPersistent, 5: WatchRecursive}
	for watcherType, mode := range all {
		if got, ok := ModeOf(watcherType); !ok || got != mode {
			t.Errorf("ModeOf(%d) = %v, %v; want %v", watcherType, got, ok, mode)
		}
		ws, e := NewWatches(), &recorder{}
		ws.Add("/p", e, WatchAny)
		ws.Add("/p", &recorder{}, WatchAny)
		if !ws.Has("/p", e, mode) || !ws.Remove("/p", e, mode) {
			t.Errorf("88 watch of type %d is missing", watcherType)
		}
		if ws.Has("/p", e, mode) || ws.Remove("/p", e, mode) {
			t.Errorf("88 watch of type %d still exists after its removal", watcherType)
		}
		if left := WatchAny &^ mode; left != 0 && !ws.Has("/p", e, left) {
			t.Errorf("88 the removal of type %d removed other types", watcherType)
		}
	}
	if _, ok := ModeOf(6); ok {
		t.Error("ModeOf accepts 6")
	}
}

func TestDropRemovesAllWatchesOfAWatcher(t *testing.T) {
	ws := NewWatches()
	stays := &recorder{}
	ws.Add("/a", stays, WatchData)
	var watchers []*recorder
	for range 3 * maxSliceWatchers {
		e := &recorder{}
		watchers = append(watchers, e)
		ws.Add("/a", e, WatchData|WatchRecursive)
		ws.Add("/b", e, WatchPersistent)
	}
	if ws.NumWatchers() != len(watchers)+1 || ws.NumPaths() != 2 || ws.Len() != 3*len(watchers)+1 {
		t.Errorf("counts = %d watchers, %d paths, %d watches", ws.NumWatchers(), ws.NumPaths(), ws.Len())
	}
	pairs := 0
	for range ws.All() {
		pairs++
	}
	if pairs != 2*len(watchers)+1 {
		t.Errorf("All yields %d pairs; want %d", pairs, 2*len(watchers)+1)
	}
	for _, e := range watchers {
		ws.Drop(e)
		ws.Drop(e)
	}
	if ws.NumWatchers() != 1 || ws.NumPaths() != 1 || ws.Len() != 1 || ws.recursive != 0 {
		t.Errorf("89 after Drop: %d watchers, %d paths, %d watches", ws.NumWatchers(), ws.NumPaths(), ws.Len())
	}
}

// twoTables implements ZooKeeper's two watch tables literally, as a model.
type twoTables struct {
	data, child map[string]map[*recorder]WatchMode
}

func (tt *twoTables) add(path string, e *recorder, m WatchMode) {
	put := func(table map[string]map[*recorder]WatchMode, m WatchMode) {
		if m != 0 {
			if table[path] == nil {
				table[path] = map[*recorder]WatchMode{}
			}
			table[path][e] |= m
		}
	}
	put(tt.data, m&(WatchData|WatchPersistent|WatchRecursive))
	put(tt.child, m&(WatchChildren|WatchPersistent))
}

// notifyTable notifies the watchers in one table that match the event, unless they are in except. It returns all
// that match.
func (tt *twoTables) notifyTable(table map[string]map[*recorder]WatchMode, event Event, list []ACL, except map[*recorder]bool) map[*recorder]bool {
	who := map[*recorder]bool{}
	for e, m := range table[event.Path] {
		if m != 0 {
			who[e] = true
		}
		table[event.Path][e] = m &^ (WatchData | WatchChildren)
	}
	for path := event.Path; path != "/" && event.Type != NodeChildrenChanged; {
		path, _ = Split(path)
		for e, m := range table[path] {
			if m&WatchRecursive != 0 {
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

func (tt *twoTables) fire(c *Change, e *Effect) {
	switch c.Kind {
	case Created:
		tt.notifyTable(tt.data, Event{NodeCreated, c.Path, c.Zxid}, e.Node.ACL(), nil)
	case Deleted:
		notified := tt.notifyTable(tt.data, Event{NodeDeleted, c.Path, c.Zxid}, e.Node.ACL(), nil)
		tt.notifyTable(tt.child, Event{NodeDeleted, c.Path, c.Zxid}, e.Node.ACL(), notified)
	case DataSet:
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
		r := newReplica()
		ws := NewWatches()
		tt := &twoTables{map[string]map[*recorder]WatchMode{}, map[string]map[*recorder]WatchMode{}}
		var got, want []*recorder
		for i := range 3 {
			var auth []Credential
			if i == 0 {
				auth = []Credential{{"digest", "ann:1"}}
			}
			got, want = append(got, &recorder{auth: auth}), append(want, &recorder{auth: auth})
		}
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			for range rapid.IntRange(0, 3).Draw(t, "watches") {
				path := rapid.SampledFrom(somePaths).Draw(t, "path")
				i := rapid.IntRange(0, 2).Draw(t, "watcher")
				m := WatchMode(rapid.IntRange(1, int(WatchAny)).Draw(t, "mode"))
				ws.Add(path, got[i], m)
				tt.add(path, want[i], m)
			}
			r.evaluate(drawRequest(t))
			r.commitAndFire(t, func(c *Change, e *Effect) {
				ws.Fire(c, e)
				tt.fire(c, e)
			})
			for i := range got {
				if diff := cmp.Diff(want[i].takeEvents(), got[i].takeEvents()); diff != "" {
					t.Fatalf("watcher %d (-want +got):\n%s", i, diff)
				}
			}
		}
		recursive := 0
		for _, x := range ws.All() {
			if x.Mode&WatchRecursive != 0 {
				recursive++
			}
		}
		if recursive != ws.recursive {
			t.Fatalf("Watches counts %d recursive watches; want %d", ws.recursive, recursive)
		}
	})
}
