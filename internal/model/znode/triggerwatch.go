package znode

// Fire notifies the watchers of a change. e is the result of [Tree.Apply] for it. Fire must be called
// for each change in order, before the next one is applied, because the current ACLs decide who may see
// an event. A watcher gets each event only once, even if several of its modes match.
func (ws *Watches) Fire(c *Change, e *Effect) {
	if len(ws.byPath) == 0 || e.Err != nil {
		return
	}
	switch c.Kind {
	case Created:
		ws.fireNode(Event{NodeCreated, c.Path, c.Zxid}, e.Node.acl, WatchData)
		ws.fireChildren(c, e.Parent)
	case Deleted:
		// ZooKeeper sends NodeDeleted only once to a watcher that has both a data watch and a child watch.
		// Here one WatchMode holds both, so one call has the same effect.
		ws.fireNode(Event{NodeDeleted, c.Path, c.Zxid}, e.Node.acl, WatchData|WatchChildren)
		ws.fireStandIns(c, e)
		ws.fireChildren(c, e.Parent)
	case DataSet, DelayStarted:
		// The start of a lock-delay changes the mzxid too, so MissedEvents reports it as NodeDataChanged to a client
		// that reconnects. Connected clients get the same event.
		ws.fireNode(Event{NodeDataChanged, c.Path, c.Zxid}, e.Node.acl, WatchData)
	}
}

// fireNode notifies the watchers of the znode itself and the recursive watchers of its ancestors. oneShot
// has the one-shot modes that the event matches. fireNode removes the znode's watches in these modes.
func (ws *Watches) fireNode(event Event, acl []ACL, oneShot WatchMode) {
	if ws.recursive == 0 {
		ws.firePath(event, acl, nodeEventModes|oneShot, oneShot)
		return
	}
	clear(ws.notified)
	if watchers := ws.byPath[event.Path]; watchers != nil {
		for w, m := range watchers.all() {
			if m&(nodeEventModes|oneShot) != 0 {
				ws.notified[w] = struct{}{}
				ws.notify(event, acl, w)
				ws.set(event.Path, watchers, w, m, m&^oneShot)
			}
		}
	}
	for path := event.Path; path != rootPath; {
		path, _ = Split(path)
		watchers := ws.byPath[path]
		if watchers == nil {
			continue
		}
		for w, m := range watchers.all() {
			if m&WatchRecursive == 0 {
				continue
			}
			if _, done := ws.notified[w]; !done {
				ws.notified[w] = struct{}{}
				ws.notify(event, acl, w)
			}
		}
	}
	clear(ws.notified)
}

// fireChildren notifies the watchers of the parent's list of children.
func (ws *Watches) fireChildren(c *Change, parent *Node) {
	ws.firePath(Event{NodeChildrenChanged, parent.path, c.Zxid}, parent.acl, childEventModes, WatchChildren)
}

// firePath notifies the watchers of exactly the event's path that have one of the modes. It removes
// their watches in the modes oneShot.
func (ws *Watches) firePath(event Event, acl []ACL, modes, oneShot WatchMode) {
	watchers := ws.byPath[event.Path]
	if watchers == nil {
		return
	}
	for w, m := range watchers.all() {
		if m&modes != 0 {
			ws.notify(event, acl, w)
			ws.set(event.Path, watchers, w, m, m&^oneShot)
		}
	}
}

// notify sends the event, unless the ACL forbids the watcher to read the znode. A one-shot watch is
// removed in both cases.
func (ws *Watches) notify(event Event, acl []ACL, w Watcher) {
	if w.MayRead(acl) {
		w.Notify(event)
	}
}
