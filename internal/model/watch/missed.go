package watch

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// Lists has the paths that a client watched over its previous connection, by the kind of watch. The
// client sends them after it has reconnected. The paths in Exist had no znode.
type Lists struct {
	Data, Exist, Children, Persistent, Recursive []string
}

// A Request is a watch that must be set again.
type Request struct {
	Path string
	Mode Mode
}

// MissedEvents compares a client's watches with the tree. The client has seen all changes up to the
// zxid since. MissedEvents returns the events that the client has missed and the watches that must be
// set again. It compares only zxids and checks no ACL. The events have the zxid -1. The caller must deliver
// them before all others, and without checking permissions.
func MissedEvents(t *znode.Tree, since int64, lists *Lists) (missed []Event, rearm []Request) {
	miss := func(e EventType, path string) { missed = append(missed, Event{e, path, -1}) }
	arm := func(m Mode, path string) { rearm = append(rearm, Request{path, m}) }
	for _, path := range lists.Data {
		switch n, exists := t.Get(path); {
		case !exists:
			miss(NodeDeleted, path)
		case n.Stat().Mzxid > since:
			miss(NodeDataChanged, path)
		default:
			arm(Data, path)
		}
	}
	for _, path := range lists.Exist {
		if _, exists := t.Get(path); exists {
			miss(NodeCreated, path)
		} else {
			arm(Data, path)
		}
	}
	for _, path := range lists.Children {
		switch n, exists := t.Get(path); {
		case !exists:
			miss(NodeDeleted, path)
		case n.Stat().Pzxid > since:
			miss(NodeChildrenChanged, path)
		default:
			arm(Children, path)
		}
	}
	for _, path := range lists.Persistent {
		arm(Persistent, path)
	}
	for _, path := range lists.Recursive {
		arm(Recursive, path)
	}
	return missed, rearm
}
