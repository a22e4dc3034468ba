package zkapi

import (
	"bytes"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A call is a request that has not been answered yet.
type call struct {
	request    jute.Request
	auth       []znode.Credential // the connection's credentials when the request was read
	receivedAt time.Time          // when the request was read
	size       int                // of the frame, in bytes

	pending    bool           // the store has not reported the outcome yet
	deferred   *znode.Request // a write that is not submitted yet; see deferWrite
	local      bool           // to be answered from the tree or the connection once it is first in conn.calls
	reply      jute.Reply
	closeAfter bool // close the connection after the reply
}

// readsTree reports whether the call will be answered from the tree.
func (p *call) readsTree() bool { return p.local && !needsNoTree(p.request.Op) }

// needsNoTree reports whether a local call is answered without the tree.
func needsNoTree(op jute.Op) bool {
	switch op {
	case jute.OpPing, jute.OpWhoAmI, jute.OpReconfig, jute.OpSASL:
		return true
	}
	return false
}

// outstanding returns the number of unanswered requests.
func (c *conn) outstanding() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.calls)
}

// handleFrame handles one request. An error stops the connection's reader goroutine. If the error is errLastReply, the
// writer goroutine still sends the remaining replies.
func (c *conn) handleFrame(frame []byte) error {
	idle := c.outstanding() == 0
	p := &c.immediate
	*p = call{request: p.request, auth: *c.auth.Load(), receivedAt: time.Now(), size: len(frame)}
	c.checkSecrets(p.receivedAt)
	body, err := p.request.DecodeHeader(frame)
	if err != nil {
		return err
	}
	if p.request.Op == jute.OpSASL {
		c.warnSASL()
	}
	if c.mustLogIn(p.request.Op) {
		malformed := p.request.DecodeBody(body) != nil // the audit log needs the path even then
		if malformed || !c.deletesOwnEphemerals(&p.request) {
			c.server.warnNoAccounts()
			return c.rejectUnauthenticated(p)
		}
	}
	if !idle || kindOf(p.request.Op) != localCall {
		// The call waits in c.calls, but frame is valid only until the next one is read.
		p = &call{auth: p.auth, receivedAt: p.receivedAt, size: p.size}
		if body, err = p.request.DecodeHeader(bytes.Clone(frame)); err != nil {
			return err
		}
	}
	if err := p.request.DecodeBody(body); err != nil {
		return c.reject(p, znode.ErrMarshalling)
	}
	if p == &c.immediate {
		c.answerLocal(p, false)
		return nil
	}
	return c.startCall(p)
}

// A callKind says how a request is processed.
type callKind uint8

const (
	unknownCall callKind = iota // rejected, and the connection closed
	localCall                   // answered by this member alone, from its tree or the connection
	writeCall                   // submitted to the store
	authCall                    // takes effect when it is read
	syncCall                    // answered when this member's tree shows all earlier writes of the cluster
)

func kindOf(op jute.Op) callKind {
	switch op {
	case jute.OpCreate, jute.OpCreate2, jute.OpCreateContainer, jute.OpCreateTTL, jute.OpDelete,
		jute.OpSetData, jute.OpSetACL, jute.OpMulti, jute.OpCloseSession:
		return writeCall
	case jute.OpExists, jute.OpGetData, jute.OpGetChildren, jute.OpGetChildren2, jute.OpGetACL,
		jute.OpGetAllChildrenNumber, jute.OpGetEphemerals, jute.OpMultiRead, jute.OpWhoAmI, jute.OpPing,
		jute.OpSetWatches, jute.OpSetWatches2, jute.OpAddWatch, jute.OpCheckWatches,
		jute.OpRemoveWatches, jute.OpReconfig, jute.OpSASL:
		return localCall
	case jute.OpSync:
		return syncCall
	case jute.OpAuth:
		return authCall
	}
	return unknownCall
}

// startCall queues a call and starts its processing.
func (c *conn) startCall(p *call) error {
	q := &p.request
	switch kindOf(q.Op) {
	case localCall:
		p.local = true
		c.push(p)
		return nil
	case syncCall:
		p.pending = true
		c.push(p)
		c.sync(p)
		return nil
	case authCall:
		if code := c.authenticate(q); code != znode.OK {
			c.server.counters.authFailed.Add(1)
			p.reply.Code, p.closeAfter = code, true
		}
	case writeCall:
		return c.startWrite(p)
	default:
		p.reply.Code, p.closeAfter = znode.ErrUnimplemented, true
	}
	return c.pushCompleted(p)
}

// reject answers a request that is not processed. An auth or sasl request that cannot be decoded also ends the
// connection.
func (c *conn) reject(bad *call, code znode.Code) error {
	q := &bad.request
	p := &call{request: jute.Request{Xid: q.Xid, Operation: jute.Operation{Op: q.Op, Path: strings.Clone(q.Path)}}, receivedAt: bad.receivedAt, size: bad.size}
	p.reply.Code = code
	p.closeAfter = code == znode.ErrMarshalling && (q.Op == jute.OpAuth || q.Op == jute.OpSASL)
	return c.pushCompleted(p)
}

// pushCompleted queues a call whose reply is known.
func (c *conn) pushCompleted(p *call) error {
	c.push(p)
	if p.closeAfter {
		signal(c.wakeWriter) // the reader stops here, so the writer must send the reply
		return errLastReply
	}
	return nil
}

// push queues a call, and moves finished replies to c.out. The reader goroutine later sends them itself or
// wakes the writer goroutine; see writeReplies.
func (c *conn) push(p *call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, p)
	c.callBytes += p.size
	if p.readsTree() {
		c.pendingReads++
	}
	c.queueReplies()
	if p.local {
		signal(c.wakeWriter)
	}
}

// complete sets the reply of a pending call. It does not block, and may be called inside the store's apply
// loop.
func (c *conn) complete(p *call, set func(r *jute.Reply)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	set(&p.reply)
	p.pending = false
	c.queueReplies()
	signal(c.wakeWriter)
}

// queueReplies moves finished replies from the head of c.calls to c.out. c.mu must be held.
func (c *conn) queueReplies() {
	n := 0
	for n < len(c.calls) && !c.closeAfterOut {
		p := c.calls[n]
		if p.pending || p.local {
			break
		}
		if p.reply.Zxid == 0 { // the request has changed nothing
			p.reply.Zxid = c.server.appliedZxid.Load()
		}
		c.queueReply(p)
		n++
	}
	c.pop(n)
}

// queueReply appends a reply to c.out. The zxids of a connection's replies never decrease, and are never
// below that of an event already sent, because a client that reconnects sends the last zxid as the state that
// it has seen. Only replies to auth have zxid 0, as in ZooKeeper, and clients ignore it. c.mu must be held.
func (c *conn) queueReply(p *call) {
	r, q := &p.reply, &p.request
	r.Xid, r.Op = q.Xid, q.Op
	c.lastZxid = max(c.lastZxid, r.Zxid)
	r.Zxid = c.lastZxid
	if q.Op == jute.OpPing {
		r.Xid = jute.XidPing
	}
	if q.Op == jute.OpAuth {
		r.Zxid = 0
	}
	before := len(c.out)
	c.out = r.Append(c.out)
	took, size := time.Since(p.receivedAt), len(c.out)-before
	c.counters.recordReply(q, r, took, size)
	c.server.counters.recordReply(q, r, took, size)
	if p.closeAfter {
		c.closeAfterOut = true
	}
	if r.Code == znode.ErrNoAuth && kindOf(q.Op) != writeCall && !readsConfig(&q.Operation) { // auditWrite reports the writes
		c.auditRefusal(&q.Operation)
	}
}

// maxIdleCalls is the capacity of c.calls that an idle connection keeps.
const maxIdleCalls = 16

// pop removes the first n calls. c.mu must be held.
func (c *conn) pop(n int) {
	if n == 0 {
		return
	}
	for _, p := range c.calls[:n] {
		c.callBytes -= p.size
		c.releaseReserved(reservedFor(p.size))
	}
	left := copy(c.calls, c.calls[n:])
	clear(c.calls[left:])
	c.calls = c.calls[:left]
	if left == 0 && cap(c.calls) > maxIdleCalls {
		c.calls = nil
	}
}

// answerLocalCalls answers the local calls at the head of c.calls. It returns true if it stopped early
// because c.out is full. Only the writer calls it.
func (c *conn) answerLocalCalls() (more bool) {
	for {
		c.mu.Lock()
		var p *call
		if len(c.calls) > 0 && c.calls[0].local && !c.closeAfterOut {
			p = c.calls[0]
		}
		full := c.outputFull()
		c.mu.Unlock()
		if p == nil || full {
			return p != nil
		}
		c.answerLocal(p, true)
	}
}

// answerLocal answers a local call from the tree or the connection. If queued is set, the call is the first
// of c.calls, and no other goroutine removes it. It appends the reply to c.out, which the caller must send.
func (c *conn) answerLocal(p *call, queued bool) {
	finish := func(zxid int64) { // if the call uses the tree, this runs under its lock, to queue replies and events in order
		c.mu.Lock()
		defer c.mu.Unlock()
		p.reply.Zxid = zxid
		c.queueReply(p)
		if queued {
			if p.readsTree() {
				c.pendingReads--
			}
			c.pop(1)
			c.queueReplies()
		} else {
			c.releaseReserved(reservedFor(p.size))
		}
	}
	st := c.server.cfg.Store
	switch {
	case needsNoTree(p.request.Op):
		c.answerWithoutTree(p)
		finish(c.server.appliedZxid.Load())
	case usesWatches(&p.request):
		c.everWatched.Store(true)
		st.Watches(func(t *znode.Tree, w *watch.Table, _ int64) {
			c.answerWatchCall(p, t, w)
			finish(t.Zxid())
		})
	default:
		st.View(func(t *znode.Tree, _ int64) {
			c.answerRead(p, t)
			finish(t.Zxid())
		})
	}
}

// sync answers a sync request once this member's tree shows every change that any member had acknowledged
// before the request was read.
func (c *conn) sync(p *call) {
	c.server.wg.Go(func() {
		if err := c.server.cfg.Store.Sync(c.ctx); err != nil {
			c.disconnect(err)
			return
		}
		c.complete(p, func(r *jute.Reply) { r.Path = p.request.Path })
	})
}
