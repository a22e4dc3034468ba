package znode

import (
	"math"
	"slices"
	"strings"
)

// The leader adds aliases by itself when a ZooKeeper client joins a queue behind native entries that its recipe would
// ignore. They are the aliases of compat=all, so they are deleted, moved and downgraded with their entry.
//
// The client waits as long as it sees one znode ahead. So in a long queue, only the nearest entries get aliases, and an
// entry that leaves passes them on to the entries ahead of it, in the same request. docs/adr/0032 has the reasons.

// aliasBytes is how much a request may add to the batch's size with aliases that no client needs yet.
const aliasBytes = 128 << 10

// maxRechecked is how many entries a search reads ahead of a client with the same need. They got their aliases when that
// client joined, unless they are from a data directory of version 0.3.0 or earlier.
const maxRechecked = 256

// An aliasNeed says which native entries a ZooKeeper client sees only by their aliases.
type aliasNeed uint8

const (
	needsNoAliases        aliasNeed = iota // it sees them without aliases, or aliases do not help
	needsReadWriteAliases                  // readers and writers; it looks for "lock-", as Curator's mutex does
	needsAllAliases                        // kazoo
)

// aliasNeedOf returns the need of the ZooKeeper client whose queue entry is at path.
func aliasNeedOf(path string) aliasNeed {
	_, name := Split(path)
	stem, _ := cutSequence(name)
	switch {
	case strings.HasSuffix(stem, "lock__"):
		return needsAllAliases
	case strings.HasPrefix(stem, protectedPrefix) && len(stem) == len(protectedPrefix)+hexIDLength+len("-lock-"):
		return needsNoAliases // go-zookeeper waits for all entries
	case strings.HasSuffix(stem, "lock-"):
		return needsReadWriteAliases
	}
	return needsNoAliases
}

// isNative reports whether a queue entry with this kind and session belongs to a Lockkeeper client. s is nil if the entry
// has no session.
func isNative(kind Kind, s *Session) bool { return kind == TTL || s != nil && !s.FromZooKeeper() }

// addAliasesAhead adds the aliases that a ZooKeeper client needs before op creates its entry at the end of a queue. It
// returns the entry's path, whose number is greater than those of all aliases.
func (b *Batch) addAliasesAhead(dir *batchNode, path string, op *Op) string {
	if dir.numNative == 0 || !op.Sequential {
		return path
	}
	if s, ok := b.Session(b.sessionID); !ok || !s.FromZooKeeper() {
		return path
	}
	_, name := Split(path)
	key := queueKeyOf(name)
	key.applyKind(name, op.Node)
	need := aliasNeedOf(path)
	if !key.inQueue || need == needsNoAliases {
		return path
	}
	b.needsUndo = true // a znode may exist at the new path
	b.addAliases(dir, b.entriesToAlias(dir, math.MaxInt64, need, true, aliasBytes-(b.size-b.firstSize)))
	return appendSequence(op.Path, dir.creates)
}

// passAliasesOn replaces the aliases that the current request has deleted by aliases of the nearest entries ahead, which a
// ZooKeeper client behind would otherwise overtake.
func (b *Batch) passAliasesOn() {
	for _, alias := range b.deletedAliases {
		path, name := Split(alias.path)
		dir := b.find(path)
		group, index, _ := findNameGroup(name)
		if dir != nil && dir.numNative > 0 && index > 0 {
			b.addAliases(dir, b.entriesToAlias(dir, alias.seq-int64(index), needsAllAliases, group != readerGroup, 0))
		}
	}
}

// entriesToAlias returns native entries whose numbers are below seq, and which need asks for. It returns the nearest of them
// and, with toExclusive, the nearest exclusive one, because some clients do not wait for readers. It returns further
// entries as long as their aliases fit into spare bytes.
func (b *Batch) entriesToAlias(dir *batchNode, seq int64, need aliasNeed, toExclusive bool, spare int) (list []*batchNode) {
	needsExclusive := toExclusive && dir.queueLen > dir.numShared
	toRead := dir.queueLen
	for path, key := range b.queueBefore(dir, seq) {
		toRead--
		if toRead < 0 {
			break
		}
		if !key.native {
			if aliasNeedOf(path) >= need {
				spare, toRead = 0, min(toRead, maxRechecked)
			}
			continue
		}
		_, name := Split(path)
		group, _, ok := findNameGroup(name)
		if !ok || group == mutexGroup && need != needsAllAliases || key.shared && len(list) > 0 && spare <= 0 {
			continue
		}
		n := b.find(path)
		if b.sessionIsClosing(n) && !b.awaitsLockDelay(dir, n) {
			continue // its session's close deletes it soon, and the session accepts no new znodes
		}
		list = append(list, n)
		spare -= (len(nameGroups[group]) - 1) * (entrySize + keySize + 2*len(path) + len(n.Data) + aclSize(n.ACL))
		needsExclusive = needsExclusive && key.shared
		if spare <= 0 && !needsExclusive {
			break
		}
	}
	return list
}

// awaitsLockDelay reports whether n is a holder whose lock-delay starts when the close of its session reaches it.
func (b *Batch) awaitsLockDelay(dir, n *batchNode) bool {
	s, _ := b.Session(n.Owner)
	_, expired := s.Closing()
	return expired && n.TTL != 0 && b.holds(dir, n)
}

// addAliases creates the missing aliases of queue entries, which are in reverse order. The aliases have their entry's
// czxid, and count for its account. No limit applies.
func (b *Batch) addAliases(dir *batchNode, entries []*batchNode) {
	auth := b.auth
	b.auth = nil // see charge
	for _, n := range slices.Backward(entries) {
		content := n.Content
		content.Version, content.Aversion, content.Attempts = 0, 0, nil
		if b.sessionIsClosing(n) {
			content.Kind, content.Owner = TTL, 0 // for the lock-delay
		}
		group, _, _ := findNameGroup(n.name())
		stem, _ := cutSequence(n.name())
		id, _ := nameGroups[group][0].id(stem)
		for i, format := range nameGroups[group][1:] {
			path := Join(dir.path, appendSequence(format.stem(id), n.seq+int64(i)+1))
			if b.find(path) != nil {
				continue
			}
			alias := b.insertNode(dir, path, content)
			alias.Czxid, alias.pzxid = n.Czxid, n.Czxid
			c := b.lastChange()
			c.Token, c.SideEffect = n.Czxid, true
		}
	}
	b.auth = auth
}

// findNameGroup returns the row and the column of a name's format in nameGroups. Column 0 has the main names.
func findNameGroup(name string) (group, index int, ok bool) {
	stem, _ := cutSequence(name)
	for group, g := range nameGroups {
		for index, format := range g {
			if _, ok := format.id(stem); ok {
				return group, index, true
			}
		}
	}
	return 0, 0, false
}
