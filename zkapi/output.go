package zkapi

import (
	"context"
	"errors"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// Notify is part of [watch.Watcher]. It queues an event, and is called inside the store's apply loop.
func (c *conn) Notify(e watch.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closeAfterOut {
		return
	}
	if len(c.out) > c.server.cfg.MaxUnsent {
		c.disconnect(&limitError{limitUnsent, c.server.cfg.MaxUnsent})
		return
	}
	c.lastZxid = max(c.lastZxid, e.Zxid)
	c.out = jute.AppendEvent(c.out, e)
	signal(c.wakeWriter)
}

// MayRead is part of [watch.Watcher].
func (c *conn) MayRead(acl []znode.ACL) bool {
	return c.permits(acl, *c.auth.Load(), znode.PermRead)
}

// send queues bytes to be written.
func (c *conn) send(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = append(c.out, b...)
	signal(c.wakeWriter)
}

// sendLast queues bytes to be written, and closes the connection after them.
func (c *conn) sendLast(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out, c.closeAfterOut = append(c.out, b...), true
	signal(c.wakeWriter)
}

// outputFull reports whether so much output is waiting that no more reads may be answered. Without this
// check, small requests could queue replies of a thousand times their size. The rest of MaxUnsent is left for
// events, which cannot wait. c.mu must be held.
func (c *conn) outputFull() bool { return len(c.out) > c.server.cfg.MaxUnsent/4 }

// awaitCapacity blocks the reader while too many requests are unanswered, or too much output is unread.
func (c *conn) awaitCapacity() error {
	for {
		c.mu.Lock()
		full := len(c.calls) >= c.server.cfg.MaxOutstanding || c.callBytes > c.server.cfg.MaxBuffer || c.outputFull()
		c.mu.Unlock()
		if !full {
			return nil
		}
		signal(c.wakeWriter) // writeReplies may have left the output for the next request, which is not read now
		select {
		case <-c.wakeReader:
			c.recordClientMessage() // the client accepts output, so it is alive; its pings stay unread while the reader waits here
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// writeLoop writes replies and events until the connection ends, and returns the cause. It also answers queued reads
// and pings, and submits deferred writes when they are due. Its goroutine is called the writer.
func (c *conn) writeLoop() error {
	for {
		select {
		case <-c.wakeWriter:
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
		more := c.answerLocalCalls()
		if err := c.submitDeferred(); err != nil {
			return err
		}
		err := c.writeOutput()
		if errors.Is(err, errHeldBack) {
			err = c.awaitConfirmed() // which wakes the writer again
		}
		if err != nil {
			return err
		}
		if more {
			signal(c.wakeWriter)
		}
	}
}

// writeReplies writes the replies that the reader has produced, which saves a switch to the writer. If another
// request has already arrived, its reply can go out with these, so nothing is written yet.
func (c *conn) writeReplies() error {
	if c.hasFullFrame() {
		return nil
	}
	err := c.writeOutput()
	if errors.Is(err, errHeldBack) {
		signal(c.wakeWriter) // the writer waits for the confirmation
		return nil
	}
	return err
}

// errHeldBack reports that the output stays queued until the leader has confirmed a keepalive.
var errHeldBack = errors.New("output is held back")

// maxSpareOut is the size, in bytes, up to which an output buffer is kept for reuse.
const maxSpareOut = 4 << 10

// writeOutput writes c.out, unless another goroutine is writing; that goroutine then wakes the writer for the rest. If
// a keepalive must be confirmed first, it returns errHeldBack. Any other error ends the connection. After
// the last bytes, the error is errLastReply.
func (c *conn) writeOutput() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writing {
		return nil
	}
	if len(c.out) == 0 {
		if c.closeAfterOut {
			return errLastReply
		}
		return nil
	}
	// This check is under c.mu, so that no reply in c.out is newer than it. It comes last, because it makes a system call.
	if !c.recentlyConfirmed() {
		return errHeldBack
	}
	b, last := c.out, c.closeAfterOut
	c.out, c.spareOut, c.writing = c.spareOut[:0], nil, true
	c.mu.Unlock()
	signal(c.wakeReader)
	_, err := c.stream.Write(b)
	c.mu.Lock()
	c.writing = false
	if cap(b) <= maxSpareOut {
		c.spareOut = b
	}
	if len(c.out) > 0 {
		signal(c.wakeWriter)
	}
	if err == nil && last {
		err = errLastReply
	}
	return err
}
