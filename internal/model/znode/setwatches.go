package znode

// WatchLists has the paths that a client watched over its previous connection, by the kind of watch. The
// client sends them after it has reconnected. The paths in Exist had no znode.
type WatchLists struct {
	Data, Exist, Children, Persistent, Recursive []string
}

// A WatchRequest is a watch that must be set again.
type WatchRequest struct {
	Path string
	Mode WatchMode
}

// MissedEvents compares a client's watches with the tree. The client has seen all changes up to the
// zxid since. MissedEvents returns the events that the client has missed and the watches that must be
// set again. It compares only zxids and checks no ACL. The events have the zxid -1. The caller must deliver
// them before all others, and without checking permissions.
func MissedEvents(t *Tree, since int64, lists *WatchLists) (missed []Event, rearm []WatchRequest) {
	miss := func(e EventType, path string) { missed = append(missed, Event{e, path, -1}) }
	arm := func(m WatchMode, path string) { rearm = append(rearm, WatchRequest{path, m}) }
	for _, path := range lists.Data {
		switch n := t.nodes[path]; {
		case n == nil:
			miss(NodeDeleted, path)
		case n.mzxid > since:
			miss(NodeDataChanged, path)
		default:
			arm(WatchData, path)
		}
	}
	for _, path := range lists.Exist {
		if t.nodes[path] != nil {
			miss(NodeCreated, path)
		} else {
			arm(WatchData, path)
		}
	}
	for _, path := range lists.Children {
		switch n := t.nodes[path]; {
		case n == nil:
			miss(NodeDeleted, path)
		case n.pzxid > since:
			miss(NodeChildrenChanged, path)
		default:
			arm(WatchChildren, path)
		}
	}
	for _, path := range lists.Persistent {
		arm(WatchPersistent, path)
	}
	for _, path := range lists.Recursive {
		arm(WatchRecursive, path)
	}
	return missed, rearm
}
