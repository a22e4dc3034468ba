package znode

import (
	"slices"
	"strings"
)

// A lock acquired with the parameter compat=all also blocks unmodified ZooKeeper clients of every library; see
// docs/reference/zookeeper-znodes.md. The acquire creates several children of the lock, with consecutive numbers.
// The first is the queue entry. It has the main name, which is the one that Curator uses. The others are its aliases,
// for clients that do not look for the main name: kazoo, and clients of plain mutexes if the entry is a reader or
// writer. Each row of nameGroups has the format of a main name, followed by those of its aliases.
//
// Curator orders a queue by comparing text: the sequence number of a name that it knows, and the whole of any other
// name. The names for kazoo begin with "k", so Curator sorts them after all numbers and does not wait for them.
//
// If a client deletes the entry or an alias, the quorum's leader deletes all of them. So no client ever waits for an
// alias of a lock that was released.
//
// Without compat=all, the leader adds the aliases once a ZooKeeper client needs them; see autoaliases.go.
var nameGroups = [...][]nameFormat{
	{{protectedPrefix, "-lock-"}, {kazooPrefix, "__lock__"}},
	{{protectedPrefix, "-__WRIT__"}, {kazooPrefix, "__lock__"}, {protectedPrefix, "-wr-lock-"}},
	{{protectedPrefix, "-__READ__"}, {kazooPrefix, "__rlock__"}, {protectedPrefix, "-rd-lock-"}},
}

// The indexes of mutexes, write locks and read locks in nameGroups.
const mutexGroup, writerGroup, readerGroup = 0, 1, 2

// maxAliases is the most aliases that one entry has.
const maxAliases = 2

// A nameFormat is the text around the UUID in a name of nameGroups. For kazoo, the UUID has no hyphens.
type nameFormat struct{ prefix, suffix string }

const (
	kazooPrefix = "k"
	idLength    = 36 // of a UUID
	hexIDLength = 32 // of a UUID without its hyphens
)

// stem returns the name for the given id, without a sequence number.
func (p nameFormat) stem(id string) string {
	if p.prefix == kazooPrefix {
		id = id[:8] + id[9:13] + id[14:18] + id[19:23] + id[24:]
	}
	return p.prefix + id + p.suffix
}

// id returns the id in stem, a name without its sequence number. It returns false if stem does not have this
// format.
func (p nameFormat) id(stem string) (string, bool) {
	rest, ok := strings.CutPrefix(stem, p.prefix)
	if !ok {
		return "", false
	}
	id, ok := strings.CutSuffix(rest, p.suffix)
	if ok && p.prefix == kazooPrefix {
		if len(id) != hexIDLength {
			return "", false
		}
		id = id[:8] + "-" + id[8:12] + "-" + id[12:16] + "-" + id[16:20] + "-" + id[20:]
	}
	return id, ok && isID(id)
}

// isID reports whether id is a UUID in lower case.
func isID(id string) bool {
	if len(id) != idLength {
		return false
	}
	for i := range len(id) {
		switch c := id[i]; i {
		case 8, 13, 18, 23:
			if c != '-' {
				return false
			}
		default:
			if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
				return false
			}
		}
	}
	return true
}

// isAliasName reports whether stem, a name without its sequence number, is an alias. No client
// library creates such names.
func isAliasName(stem string) bool {
	for _, g := range nameGroups {
		for _, p := range g[1:] {
			if _, ok := p.id(stem); ok {
				return true
			}
		}
	}
	return false
}

func (n *Node) isAlias() bool {
	stem, _ := cutSequence(n.Name())
	return !n.inQueue && isAliasName(stem)
}

func isMainName(name string) bool {
	stem, _ := cutSequence(name)
	for _, g := range nameGroups {
		if _, ok := g[0].id(stem); ok {
			return true
		}
	}
	return false
}

// aliasStems returns the paths of the aliases of a queue entry. stem is the entry's path. Neither stem nor the
// results have sequence numbers. It returns false if stem is not a main name with this id.
func aliasStems(stem, dir, id string) ([]string, bool) {
	if !isID(id) {
		return nil, false
	}
	for _, g := range nameGroups {
		if stem != Join(dir, g[0].stem(id)) {
			continue
		}
		var stems []string
		for _, p := range g[1:] {
			stems = append(stems, Join(dir, p.stem(id)))
		}
		return stems, true
	}
	return nil, false
}

// aliasesOf returns the aliases of the queue entry n. If n is itself an alias, it returns the entry and the
// other aliases. They all have one czxid and one session. While that session is expiring, some of them
// may already be detached from it; see startLockDelay.
func (b *Batch) aliasesOf(parent, n *batchNode) (list []*batchNode) {
	if parent.children == parent.queueLen {
		return nil // all children are queue entries, so none is an alias; the usual case
	}
	stem, digits := cutSequence(n.name())
	if digits == "" {
		return nil
	}
	seq := parseSequence(digits)
	for _, g := range nameGroups {
		for i, p := range g {
			id, ok := p.id(stem)
			if !ok {
				continue
			}
			for j, q := range g {
				if first := seq - int64(i); j != i && first >= 0 {
					o := b.find(Join(parent.path, appendSequence(q.stem(id), first+int64(j))))
					if o != nil && o.Czxid == n.Czxid && (o.Owner == n.Owner || o.mayBeInLockDelay() || n.mayBeInLockDelay()) && (o.Owner != 0 || o.mayBeInLockDelay()) {
						list = append(list, o)
					}
				}
			}
		}
	}
	return list
}

// mayBeInLockDelay reports whether n may belong to an expired holder, which still keeps the lock from others
// for the lock-delay. Such znodes have a time to live and no session.
func (n *batchNode) mayBeInLockDelay() bool { return n.Kind == TTL }

// removeRelated deletes the znodes related to one that the current operation has deleted: its aliases, or
// the other permits that were granted together with it. note is the operation's Note.
func (b *Batch) removeRelated(parent *batchNode, related []*batchNode, note string) {
	for _, o := range related {
		b.removeNode(parent, o, note).SideEffect = true
		o.relatedDeleteAt = b.zxid
	}
}

func (b *Batch) anyExists(paths []string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return b.find(path) != nil })
}

// deletedAsRelated reports whether removeRelated has deleted path in the current request.
func (b *Batch) deletedAsRelated(path string) bool {
	n := b.nodes[path]
	return n != nil && n.relatedDeleteAt == b.zxid
}

// createAliases creates the aliases of n at paths. The current operation has just created n.
func (b *Batch) createAliases(parent, n *batchNode, paths []string) {
	content := n.Content
	content.Attempts = nil
	for _, path := range paths {
		b.insertNode(parent, path, content)
		b.lastChange().SideEffect = true
	}
}
