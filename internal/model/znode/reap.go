package znode

import "slices"

// byPzxid orders empty containers by how long they have been empty, the longest first.
func byPzxid(a, b *Node) bool {
	if a.pzxid != b.pzxid {
		return a.pzxid < b.pzxid
	}
	return a.path < b.path
}

// byTTLEnd orders TTL znodes by the end of their time to live.
func byTTLEnd(a, b *Node) bool {
	if x, y := a.mtime+a.ttl, b.mtime+b.ttl; x != y {
		return x < y
	}
	return a.path < b.path
}

// ttlOver reports whether the time to live of a TTL znode is over. All times are in milliseconds.
func ttlOver(mtime, ttl, now int64) bool { return now-mtime > ttl }

// Reapable returns the paths of znodes that an [OpReap] would delete, at most limit. First come the empty
// containers that once had children, in the order in which they became empty. Then come the childless TTL znodes
// whose time to live is over at now, in milliseconds since 1970. Among these, the znodes of expired lock holders
// whose lock-delay has ended come first.
func (t *Tree) Reapable(now int64, limit int) []string {
	var paths []string
	if limit <= 0 {
		return nil
	}
	t.emptyContainers.all(func(n *Node) bool {
		paths = append(paths, n.path)
		return len(paths) < limit
	})
	paths = appendTTLOver(&t.lockDelays, now, limit, paths)
	return slices.Clip(appendTTLOver(&t.ttlNodes, now, limit, paths))
}

// EndedDelays is like [Tree.Reapable], but returns only the znodes whose lock-delay has ended. The leader looks for
// them more often, because each one blocks its lock until it is deleted.
func (t *Tree) EndedDelays(now int64, limit int) []string {
	return appendTTLOver(&t.lockDelays, now, limit, nil)
}

// appendTTLOver appends the paths of the znodes in set whose time to live is over, until there are
// limit paths.
func appendTTLOver(set *orderedSet[*Node], now int64, limit int, paths []string) []string {
	if len(paths) >= limit {
		return paths
	}
	set.all(func(n *Node) bool {
		if !ttlOver(n.mtime, n.ttl, now) {
			return false
		}
		paths = append(paths, n.path)
		return len(paths) < limit
	})
	return paths
}

// trackReapable adds a znode to the set of Reapable's candidates that it belongs to, if any.
func (t *Tree) trackReapable(n *Node) {
	if s := t.reapableSet(n); s != nil {
		s.insert(n)
		t.countDelayedReader(s, n, 1)
	}
}

// untrackReapable removes a znode from Reapable's candidates. It must be called before any change that
// affects their order.
func (t *Tree) untrackReapable(n *Node) {
	if s := t.reapableSet(n); s != nil {
		s.remove(n)
		t.countDelayedReader(s, n, -1)
	}
}

// countDelayedReader updates delayedReaders after n was added to the set (sign 1) or removed from it (sign -1).
func (t *Tree) countDelayedReader(set *orderedSet[*Node], n *Node, sign int) {
	if set != &t.lockDelays || !n.shared {
		return
	}
	dir, _ := Split(n.path)
	if t.delayedReaders[dir] += sign; t.delayedReaders[dir] == 0 {
		delete(t.delayedReaders, dir)
	}
}

func (t *Tree) reapableSet(n *Node) *orderedSet[*Node] {
	switch {
	case n.kind == Container && n.creates > 0 && n.NumChildren() == 0 && !n.IsAdopted():
		return &t.emptyContainers
	case n.kind == TTL && n.NumChildren() == 0 && n.inQueue:
		return &t.lockDelays
	case n.kind == TTL && n.NumChildren() == 0:
		return &t.ttlNodes
	}
	return nil
}
