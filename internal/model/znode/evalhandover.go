package znode

import (
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
)

// MaxMoved is the maximum number of waiters that a lock may have in a hand-over, in which its holder passes it to
// one of them. With more, the [OpHandOver] fails with [ErrTooLarge].
const MaxMoved = 1000

// movableInfixes are the texts between the id and the number in the names of queue entries that a
// hand-over can recreate.
var movableInfixes = [...]string{"-lock-", "-latch-"}

// parseMovable returns the id and the infix in the name of a queue entry that a hand-over can recreate:
// "_c_<uuid>-lock-<number>" or "_c_<uuid>-latch-<number>".
func parseMovable(name string) (id, infix string, ok bool) {
	rest, ok := cutProtected(name)
	if !ok {
		return "", "", false
	}
	for _, infix := range movableInfixes {
		if id, ok := strings.CutSuffix(rest, infix); ok && isID(id) {
			return id, infix, true
		}
	}
	return "", "", false
}

// handOver passes a lock from its holder to one of the waiters, the successor. In one step, it deletes
// the znodes of both, and creates a new znode with the successor's session, id and data. The new znode
// has the holder's sequence number and is thus the first in the queue. So the lock always has a holder.
//
// The token of a queue entry is its czxid, and each holder must have a greater token than the one
// before. The new znode gives the successor a new token. The other waiters would keep smaller ones, so
// handOver recreates them too: each keeps its place and gets a token greater than the successor's. A
// hand-over therefore uses several zxids. All other requests use at most one.
//
// The client of a recreated waiter must find its new znode. ZooKeeper clients look only for the old one,
// and would conclude that they have lost their place. So handOver fails with [ErrImmovable] if a waiter
// is a ZooKeeper client, has no session, or has a name that parseMovable rejects. It also fails so if the holder is a
// ZooKeeper client, which does not watch its own znode and would continue to act as the holder.
func (b *Batch) handOver(op *Op) Code {
	if len(b.request.Ops) > 1 || !validPath(op.Path) || isSystemPath(op.Path) || op.Czxid <= 0 || op.Successor <= 0 || op.Successor == op.Czxid {
		return ErrBadArguments
	}
	dir := b.find(op.Path)
	if dir == nil {
		return ErrNotHolder
	}
	entries := slices.Collect(b.queue(dir))
	if len(entries) == 0 || entries[0].Czxid != op.Czxid || entries[0].Owner == 0 || entries[0].Owner != b.sessionID {
		return ErrNotHolder
	}
	head, waiting := entries[0], entries[1:]
	at := slices.IndexFunc(waiting, func(n *batchNode) bool { return n.Czxid == op.Successor })
	switch {
	case at < 0, b.sessionIsClosing(waiting[at]):
		return ErrNoNode
	case !Permits(dir.ACL, b.auth, PermDelete), !Permits(dir.ACL, b.auth, PermCreate):
		return ErrNoAuth
	case len(waiting) > MaxMoved:
		return ErrTooLarge
	case b.mustKeepZnode(head):
		return ErrImmovable
	}
	for _, n := range waiting {
		if _, _, ok := parseMovable(n.name()); !ok || b.mustKeepZnode(n) {
			return ErrImmovable
		}
	}
	successor := waiting[at]
	paths, ok := b.pathsWithNumber(op.Path, successor, head)
	// A client can create a znode with a number of its choice. If a waiter has the holder's number, the
	// order of their names decides, and the successor might not become the first.
	if !ok || waiting[0].seq == head.seq {
		return ErrBadArguments
	}
	oldToken := successor.Czxid
	content := b.removeEntry(dir, successor, oldToken, "")
	b.removeEntry(dir, head, oldToken, op.Note)
	b.createEntry(dir, paths, content, oldToken)
	b.changes[len(b.changes)-len(paths)].SideEffect = false // the successor's new znode is the request's result
	for i, n := range waiting {
		switch {
		case i == at:
		case b.sessionIsClosing(n): // it must not keep its token, and the session accepts no new znodes
			b.removeRelated(dir, append([]*batchNode{n}, b.aliasesOf(dir, n)...), "")
		default:
			b.zxid++
			b.recreateEntry(dir, n)
		}
	}
	b.deletedAliases = nil // no ZooKeeper client waits for them
	if b.Rules.On(rule.RememberHandOvers) {
		b.rememberRepeated(head.Owner, head.Attempts)
	}
	return OK
}

// mustKeepZnode reports whether a hand-over must not recreate the znode of a queue entry, because the
// entry has no session or belongs to a ZooKeeper client.
func (b *Batch) mustKeepZnode(n *batchNode) bool {
	s, ok := b.Session(n.Owner)
	return !ok || n.Owner == 0 || s.FromZooKeeper()
}

// pathsWithNumber returns the paths that n and its aliases get when n takes the sequence number of other.
// The aliases get the numbers after it; see nameGroups. pathsWithNumber returns false if a znode exists at
// one of the paths, or if the number is negative.
func (b *Batch) pathsWithNumber(dir string, n, other *batchNode) (paths []string, ok bool) {
	id, infix, _ := parseMovable(n.name())
	_, digits := cutSequence(other.name())
	stem := Join(dir, protectedPrefix+id+infix)
	paths = []string{stem + digits}
	if len(b.aliasesOf(b.find(dir), n)) > 0 {
		aliases, _ := aliasStems(stem, dir, id)
		for i, alias := range aliases {
			paths = append(paths, appendSequence(alias, other.seq+int64(i)+1))
		}
	}
	return paths, other.seq >= 0 && !b.anyExists(paths)
}

// removeEntry deletes a queue entry and its aliases as part of a hand-over, and returns the entry's
// content. For oldToken, see markMoved.
func (b *Batch) removeEntry(dir, n *batchNode, oldToken int64, note string) Content {
	content := n.Content
	for _, o := range append([]*batchNode{n}, b.aliasesOf(dir, n)...) {
		b.removeNode(dir, o, note)
		b.markMoved(oldToken)
	}
	return content
}

// createEntry creates a queue entry and its aliases at paths, as part of a hand-over. The new znodes keep
// the version in content, because it shows a member that cleans up whether the client has repeated its create; see
// answerRepeated.
func (b *Batch) createEntry(dir *batchNode, paths []string, content Content, oldToken int64) {
	for _, path := range paths {
		b.insertNode(dir, path, content)
		b.markMoved(oldToken)
		content.Attempts = nil // for the aliases
	}
}

// recreateEntry deletes a queue entry and creates it again at the same path, so that it gets a new
// token.
func (b *Batch) recreateEntry(dir, n *batchNode) {
	oldToken := n.Czxid
	paths := []string{n.path}
	for _, o := range b.aliasesOf(dir, n) {
		paths = append(paths, o.path)
	}
	b.createEntry(dir, paths, b.removeEntry(dir, n, oldToken, ""), oldToken)
}

// markMoved marks the last change as a side effect of a hand-over. oldToken is the token that the
// recreated waiter had before. The deletion of the holder gets the successor's old token, so the change
// list shows which waiter has received the lock.
func (b *Batch) markMoved(oldToken int64) {
	c := b.lastChange()
	c.SideEffect, c.Moved = true, oldToken
	b.size += movedSize
}

// movedSize is the size of [Change].Moved in the log, in bytes.
const movedSize = 8
