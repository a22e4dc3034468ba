package zkapi

import (
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// usesWatches reports whether a request sets, checks or removes watches.
func usesWatches(q *jute.Request) bool {
	switch q.Op {
	case jute.OpExists, jute.OpGetData, jute.OpGetChildren, jute.OpGetChildren2:
		return q.Watch
	case jute.OpSetWatches, jute.OpSetWatches2, jute.OpAddWatch, jute.OpCheckWatches, jute.OpRemoveWatches:
		return true
	}
	return false
}

// The modes of addWatch.
const (
	addPersistent = 0
	addRecursive  = 1
)

// answerWatchCall answers a request that uses watches. The caller has locked the tree and its watches.
func (c *conn) answerWatchCall(p *call, t *znode.Tree, w *watch.Table) {
	q, r := &p.request, &p.reply
	if c.forbids(&q.Operation, p.auth, t) {
		r.Code = znode.ErrNoAuth
		return
	}
	var add watch.Mode
	switch q.Op {
	case jute.OpSetWatches, jute.OpSetWatches2:
		removeForbidden(&q.Watches, p.auth, t)
		c.setWatches(q, t, w)
	case jute.OpAddWatch:
		switch q.Mode {
		case addPersistent:
			add = watch.Persistent
		case addRecursive:
			add = watch.Recursive
		default:
			r.Code = znode.ErrMarshalling
		}
	case jute.OpCheckWatches, jute.OpRemoveWatches:
		mode, ok := watch.ModeOf(q.Mode)
		switch {
		case !ok:
			r.Code = znode.ErrMarshalling
		case !w.Has(q.Path, c, mode):
			r.Code = znode.ErrNoWatcher
		case q.Op == jute.OpRemoveWatches:
			w.Remove(q.Path, c, mode)
		}
	default:
		c.readNode(&q.Operation, p.auth, t, r)
		switch {
		case q.Op == jute.OpExists && (r.Code == znode.OK || r.Code == znode.ErrNoNode),
			q.Op == jute.OpGetData && r.Code == znode.OK:
			add = watch.Data
		case r.Code == znode.OK:
			add = watch.Children
		}
	}
	if add == 0 {
		return
	}
	if e := c.addWatch(w, q.Path, add); e != nil {
		c.reportRejected(e)
		*r = jute.Reply{Code: codeSystemError}
	}
}

// minWatchBytes is the memory for watches that each connection gets even if the watches of others have reached a limit.
// So its recipes can always wait for a lock.
const minWatchBytes = 16 << 10

// addWatch adds a watch, or returns the limit that it would exceed.
func (c *conn) addWatch(w *watch.Table, path string, m watch.Mode) *limitError {
	if client := c.client.Load(); c.watchAccount == "" && client != nil && len(client.Accounts) > 0 {
		c.server.watchShares.Add("", -c.watchBytes) // the watches that the client has set before its login
		c.watchAccount = client.Accounts[0]
		c.server.watchShares.Add(c.watchAccount, c.watchBytes)
	}
	switch srv, size := c.server, watch.Size(path); {
	case w.Has(path, c, watch.Any):
	case c.watchBytes+size > int64(srv.cfg.MaxWatches):
		return &limitError{limitWatches, srv.cfg.MaxWatches}
	case c.watchBytes+size <= minWatchBytes:
	case srv.watchBytes+size > int64(srv.cfg.MaxAllWatches):
		return &limitError{limitAllWatches, srv.cfg.MaxAllWatches}
	case srv.watchShares.Check(c.watchAccount, size) != nil:
		return &limitError{limitShare, srv.cfg.AccountShare}
	}
	w.Add(strings.Clone(path), c, m) // path refers to the request's frame
	return nil
}

// CountWatch is part of [watch.Counter].
func (c *conn) CountWatch(bytes int64) {
	c.watchBytes += bytes
	c.server.watchBytes += bytes
	c.server.watchShares.Add(c.watchAccount, bytes)
}

// setWatches sets a client's watches again after it has reconnected. The events that the client missed are
// sent before the reply. A limit closes the connection, because clients ignore an error in this reply, and would wait
// for events that never come.
func (c *conn) setWatches(q *jute.Request, t *znode.Tree, w *watch.Table) {
	missed, rearm := watch.MissedEvents(t, q.Since, &q.Watches)
	for _, again := range rearm {
		if e := c.addWatch(w, again.Path, again.Mode); e != nil {
			c.disconnect(e)
			return
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range missed {
		c.out = jute.AppendEvent(c.out, e)
	}
}

// watchesPerDrop is the number of watched paths that dropWatches removes while it has locked the tree.
const watchesPerDrop = 1000

// dropWatches removes the connection's watches in steps, so that other clients need not wait for all of them.
func (c *conn) dropWatches() {
	for more := true; more; {
		c.server.cfg.Store.Watches(func(_ *znode.Tree, w *watch.Table, _ int64) { more = w.DropSome(c, watchesPerDrop) })
	}
}
