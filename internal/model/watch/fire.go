package watch

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// Fire notifies the watchers of a change. e is the result of [znode.Tree.Apply] for it. Fire must be called
// for each change in order, before the next one is applied, because the current ACLs decide who may see
// an event. A watcher gets each event only once, even if several of its modes match.
func (t *Table) Fire(c *znode.Change, e *znode.Effect) {
	if len(t.byPath) == 0 || e.Err != nil {
		return
	}
	switch c.Kind {
	case znode.Created:
		t.fireNode(Event{NodeCreated, c.Path, c.Zxid}, e.Node.ACL(), Data)
		t.fireChildren(c, e.Parent)
	case znode.Deleted:
		// ZooKeeper sends NodeDeleted only once to a watcher that has both a data watch and a child watch.
		// Here one Mode holds both, so one call has the same effect.
		t.fireNode(Event{NodeDeleted, c.Path, c.Zxid}, e.Node.ACL(), Data|Children)
		t.fireStandIns(c, e)
		t.fireChildren(c, e.Parent)
	case znode.DataSet, znode.DelayStarted:
		// The start of a lock-delay changes the mzxid too, so MissedEvents reports it as NodeDataChanged to a client
		// that reconnects. Connected clients get the same event.
		t.fireNode(Event{NodeDataChanged, c.Path, c.Zxid}, e.Node.ACL(), Data)
	}
}

// fireNode notifies the watchers of the znode itself and the recursive watchers of its ancestors. oneShot
// has the one-shot modes that the event matches. fireNode removes the znode's watches in these modes.
func (t *Table) fireNode(event Event, acl []znode.ACL, oneShot Mode) {
	if t.recursive == 0 {
		t.firePath(event, acl, nodeEventModes|oneShot, oneShot)
		return
	}
	clear(t.notified)
	if watchers := t.byPath[event.Path]; watchers != nil {
		for w, m := range watchers.all() {
			if m&(nodeEventModes|oneShot) != 0 {
				t.notified[w] = struct{}{}
				t.notify(event, acl, w)
				t.set(event.Path, watchers, w, m, m&^oneShot)
			}
		}
	}
	for path := event.Path; path != "/"; {
		path, _ = znode.Split(path)
		watchers := t.byPath[path]
		if watchers == nil {
			continue
		}
		for w, m := range watchers.all() {
			if m&Recursive == 0 {
				continue
			}
			if _, done := t.notified[w]; !done {
				t.notified[w] = struct{}{}
				t.notify(event, acl, w)
			}
		}
	}
	clear(t.notified)
}

// fireChildren notifies the watchers of the parent's list of children.
func (t *Table) fireChildren(c *znode.Change, parent *znode.Node) {
	t.firePath(Event{NodeChildrenChanged, parent.Path(), c.Zxid}, parent.ACL(), childEventModes, Children)
}

// firePath notifies the watchers of exactly the event's path that have one of the modes. It removes
// their watches in the modes oneShot.
func (t *Table) firePath(event Event, acl []znode.ACL, modes, oneShot Mode) {
	watchers := t.byPath[event.Path]
	if watchers == nil {
		return
	}
	for w, m := range watchers.all() {
		if m&modes != 0 {
			t.notify(event, acl, w)
			t.set(event.Path, watchers, w, m, m&^oneShot)
		}
	}
}

// fireStandIns notifies the watchers of the stand-ins of a deleted queue entry. A client that may list the queue sees them.
func (t *Table) fireStandIns(c *znode.Change, e *znode.Effect) {
	if t.standIns == 0 || !e.Node.InQueue() {
		return
	}
	for path := range e.Parent.StandInPaths(e.Node) {
		t.firePath(Event{NodeDeleted, path, c.Zxid}, e.Parent.ACL(), Data, Data)
	}
}

// notify sends the event, unless the ACL forbids the watcher to read the znode. A one-shot watch is
// removed in both cases.
func (t *Table) notify(event Event, acl []znode.ACL, w Watcher) {
	if w.MayRead(acl) {
		w.Notify(event)
	}
}
