package zkapi

import (
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A client may send many requests without waiting for replies, and they must take effect in order. The connection's
// reader goroutine submits writes to the store at once, so that a session's writes can share a batch. A read is
// answered from the tree when all requests before it are answered. By then, a later write could already be applied. So
// a write is deferred while it would change the reply to an earlier read.

// deferWrite defers a call's write and returns true if an earlier, unanswered read would see it. It also
// defers the write if others are deferred, to keep their order.
func (c *conn) deferWrite(p *call, r *znode.Request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.deferredWrites == 0 && !c.earlierReadConflicts(r, p) {
		return false
	}
	p.deferred = r
	c.deferredWrites++
	return true
}

// earlierReadConflicts reports whether an unanswered read ahead of the call p would see p's write r. c.mu
// must be held.
func (c *conn) earlierReadConflicts(r *znode.Request, p *call) bool {
	for i, left := 0, c.pendingReads; left > 0 && i < len(c.calls) && c.calls[i] != p; i++ {
		if q := c.calls[i]; q.readsTree() {
			if conflicts(&q.request, r) {
				return true
			}
			left--
		}
	}
	return false
}

// maxComparedOps is the length of the longest multi that is compared with each earlier read. A longer one waits for all
// of them, because the apply loop may need the connection's mutex meanwhile.
const maxComparedOps = 16

// conflicts reports whether the read q could return or watch something else if the write r came first.
func conflicts(q *jute.Request, r *znode.Request) bool {
	recursive := false // whether q is about watches that may be recursive
	switch q.Op {
	case jute.OpExists, jute.OpGetData, jute.OpGetACL, jute.OpGetChildren, jute.OpGetChildren2: // checked below
	case jute.OpCheckWatches, jute.OpRemoveWatches:
		recursive = true
	default:
		return true // these may read or watch several znodes
	}
	if q.Path == "" || strings.HasPrefix(q.Path, "/zookeeper") {
		return true // "" means the root; below /zookeeper, a read can return the usage of a quota
	}
	if len(r.Ops) > maxComparedOps {
		return true
	}
	readDir, _ := znode.Split(q.Path)
	for i := range r.Ops {
		o := &r.Ops[i]
		dir, name := znode.Split(o.Path)
		switch {
		case o.Kind == znode.OpCloseSession, o.Path == q.Path, dir == q.Path:
			return true
		case o.Sequential && strings.HasPrefix(q.Path, o.Path): // may create the znode that is read
			return true
		case o.Kind == znode.OpDelete && dir == readDir && znode.IsRecipeName(name): // the leader may delete related siblings of o.Path too, such as the aliases of a queue entry; see package znode
			return true
		case recursive && strings.HasPrefix(o.Path, q.Path):
			return true
		}
	}
	return false
}

// submitDeferred submits the deferred writes in order, up to the first that an earlier read would still see.
// Only the connection's writer goroutine calls it.
func (c *conn) submitDeferred() error {
	var due []*call
	for {
		due = due[:0]
		c.mu.Lock()
		for i := 0; c.deferredWrites > len(due) && i < len(c.calls); i++ {
			p := c.calls[i]
			if p.deferred == nil {
				continue
			}
			if c.earlierReadConflicts(p.deferred, p) {
				break
			}
			due = append(due, p)
		}
		c.mu.Unlock()
		if len(due) == 0 {
			return nil
		}
		for _, p := range due {
			r := p.deferred
			p.deferred = nil // safe without the lock: the reader has set it and does not use it again
			if err := c.submit(p, r); err != nil {
				return err
			}
		}
		c.mu.Lock()
		c.deferredWrites -= len(due) // not earlier, or a new write could overtake these
		c.mu.Unlock()
	}
}
