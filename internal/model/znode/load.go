package znode

import (
	"fmt"
	"maps"
)

// An OrphanError reports that the loaded keys do not form a tree.
type OrphanError struct {
	Path    string // the incomplete znode
	Missing string // the part that it lacks
}

// Error names the znode and the part that it lacks.
func (e *OrphanError) Error() string {
	return fmt.Sprintf("znode %q has no %s", e.Path, e.Missing)
}

// Reserve makes room for about n znodes. Call it before the Load methods.
func (t *Tree) Reserve(n int) {
	nodes := make(map[string]*Node, n)
	maps.Copy(nodes, t.nodes)
	t.nodes, t.unlinked = nodes, make([]*Node, 0, n)
}

// LoadNode adds a znode from its key in etcd. The Load methods may be called in any order, but only once
// for each key. The tree is complete after [Tree.Finish], and keeps the slices in c.
func (t *Tree) LoadNode(path string, c Content) {
	n := t.nodes[path]
	if n == nil {
		n = t.newNode(path)
		t.unlinked = append(t.unlinked, n)
	} else { // one of the znodes that always exist
		t.countNode(n, -1)
	}
	t.dataSize += int64(len(c.Data) - len(n.data))
	n.setContent(&c)
	t.countNode(n, 1)
	n.dataLength = int32(len(c.Data))
	n.pzxid = c.Czxid // Finish replaces it if the znode has counters
}

// LoadCounters sets a znode's child counters from their key.
func (t *Tree) LoadCounters(path string, c Counters) {
	if t.pendingCounters == nil {
		t.pendingCounters = make(map[string]Counters)
	}
	t.pendingCounters[path] = c
}

// LoadSession adds a session from its key.
func (t *Tree) LoadSession(s Session) { t.setSession(s) }

// LoadFence adds a fence from its key.
func (t *Tree) LoadFence(name string, token int64) { t.setFence(name, token) }

// LoadZxid sets the highest zxid of any change.
func (t *Tree) LoadZxid(zxid int64) { t.zxid = zxid }

// Finish completes the tree after the Load methods. It returns an [*OrphanError] if a znode's parent is
// missing or ephemeral, or if an ephemeral's session or a counter's znode is missing. The tree is then
// unusable.
func (t *Tree) Finish() error {
	for path, c := range t.pendingCounters {
		n := t.nodes[path]
		if n == nil {
			return &OrphanError{path, "own key, only child counters"}
		}
		n.creates, n.pzxid = c.Creates, c.Pzxid
	}
	t.pendingCounters = nil
	for _, n := range t.unlinked {
		dir, _ := Split(n.path)
		parent := t.nodes[dir]
		if parent == nil || parent.kind == Ephemeral {
			return &OrphanError{n.path, "parent"}
		}
		owner, _ := t.sessionRecord(n.owner)
		parent.addChild(n, owner)
		t.countPermitWaiter(parent, n, 1)
		if n.owner != 0 {
			t.addEphemeral(n)
		}
	}
	t.unlinked = nil
	for _, entry := range t.sessionEntries {
		if entry.record == nil {
			return &OrphanError{entry.ephemerals.at(0).path, "session"}
		}
	}
	for n := range t.All() {
		t.trackReapable(n)
		t.setQuota(n)
		t.setAccount(n)
	}
	return nil
}
