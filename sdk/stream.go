package sdk

import (
	"container/list"
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A stream is the connection to one member, from the member's answer to HELLO until the connection fails.
// Its times are those of the client's clock.
type stream struct {
	transport       transport
	endpoint        string
	maxMessageBytes int // size of the largest message that the member accepts; 0: no limit

	wakeWriter  chan struct{} // makes writeLoop look for new messages
	startSearch chan struct{} // makes replaceIfSlow look for another member
	broken      chan struct{} // closed by fail
	once        sync.Once
	err         error // why the stream failed; valid after broken is closed

	cluster      string        // the id of the member's cluster; empty: the member did not know it
	alone        bool          // the member knew no other member that was online
	maxLockDelay time.Duration // the member's limit of lock-delays; 0: it has reported none

	// Guarded by Client.mu.
	flow
	outgoing         [][]byte      // messages to write; each contains one or more frames
	outgoingFirst    [][]byte      // the same for renewals; written before outgoing
	hasWriter        bool          // writeLoop or a caller of submit is responsible for writing outgoing
	unsentBytes      int           // size of all messages to write, and of the one that is being written
	uploads          []*call       // forwarded requests whose long bodies are not sent yet
	unackedBytes     int           // of such bodies, which the member has not acknowledged
	spareBuffer      []byte        // reused for the next message
	pendingRenewals  int           // unanswered keepalives, OPENs and ATTACHes; see call.renewal
	lastProgress     time.Duration // when pendingRenewals last rose from 0, or a renewal last got an answer that was no temporary error
	pendingAttaches  int           // unfinished ATTACHes
	attachProgress   time.Duration // when pendingAttaches last rose from 0, or one of them finished
	hasAttached      bool          // an OPEN or ATTACH has succeeded
	keepAliveSent    time.Duration // when the last keepalive was sent; before the first one, when the client connected
	keepAlivePending bool          // the last keepalive has no answer yet
	callsChecked     time.Duration // when checkCallsLocked last ran
	removed          bool          // the client no longer uses the stream
	draining         bool          // the member has sent GOING, because it is stopping or no longer accepts the credentials; no new requests are sent
	drainDeadline    time.Duration // when the client stops waiting for the answers of a stopping member

	// stepFrame is where call.queueOn builds a request. A frame has about 1 kB, and on the stack it would make the stacks of
	// the program's goroutines grow again after each garbage collection. Guarded by Client.mu.
	stepFrame wire.Frame

	overflows map[queueKey]*overflow // guarded by Client.mu
	starved   list.List              // the overflows that need a slot, oldest first; guarded by Client.mu

	// Also guarded by Client.mu; see checkOverdueLocked.
	overdue     bool               // an answer is overdue
	lastOverdue time.Duration      // when that was last true
	oldestTest  *call              // the oldest call that tests the member, as checkCallsLocked has found it; may be nil
	endSearch   context.CancelFunc // ends the search for another member, if there is one
}

func newStream(t transport, endpoint string, hello *wire.Frame) *stream {
	return &stream{
		transport: t, endpoint: endpoint, flow: newFlow(int(hello.MaxInFlight)), maxMessageBytes: int(hello.MaxFrame),
		wakeWriter: make(chan struct{}, 1), startSearch: make(chan struct{}, 1), broken: make(chan struct{}), endSearch: func() {},
		overflows: map[queueKey]*overflow{}, cluster: hello.Cluster, alone: len(hello.Endpoints) <= 1,
		maxLockDelay: time.Duration(hello.MaxLockDelayMS) * time.Millisecond,
	}
}

// fail makes serveStream end the stream. The first error is kept.
func (st *stream) fail(err error) {
	st.once.Do(func() {
		st.err = err
		close(st.broken)
	})
}

// failIfDrained ends the stream of a stopping member when no request is in flight. It does not wait for
// requests in a queue, for example for a lock: the stopping member will not answer them, and the client
// sends them again over the next stream. Client.mu must be held.
func (st *stream) failIfDrained() {
	if st.draining && st.inFlight == 0 {
		st.fail(errMemberGoing)
	}
}

// queueFrame adds a frame to the last message of its queue, or to a new one if the last would become too large. It
// returns the size of the frame, or 0 if the frame alone is larger than a message may be. Client.mu must be held.
func (st *stream) queueFrame(f *wire.Frame) (size int) { return st.queueRanked(f, rankOf(f.Kind)) }

// queueRanked is queueFrame for a frame whose kind does not show its rank.
func (st *stream) queueRanked(f *wire.Frame, r rank) (size int) {
	queue := &st.outgoing
	if r == rankRenewal {
		queue = &st.outgoingFirst
	}
	messages := *queue
	if len(messages) == 0 {
		messages, st.spareBuffer = append(messages, st.spareBuffer[:0]), nil
	}
	n := len(messages) - 1
	before := len(messages[n])
	buffer := wire.AppendFrame(messages[n], f)
	size = len(buffer) - before
	switch {
	case st.maxMessageBytes > 0 && size > st.maxMessageBytes:
		return 0
	case st.maxMessageBytes > 0 && len(buffer) > st.maxMessageBytes:
		messages[n] = buffer[:before]
		messages = append(messages, append([]byte(nil), buffer[before:]...))
	default:
		messages[n] = buffer
	}
	*queue = messages
	st.unsentBytes += size
	st.wakeWriterIfNone()
	return size
}

// wakeWriterIfNone makes writeLoop write what is in outgoing, unless another goroutine is about to do so.
// Client.mu must be held.
func (st *stream) wakeWriterIfNone() {
	if !st.hasWriter {
		st.hasWriter = true
		st.wakeWriter <- struct{}{} // does not block: writeLoop has received the previous signal
	}
}

// becomeWriter lets the caller of submit write its request itself, which saves waking writeLoop. It returns false if
// another goroutine writes, or if requests are in flight: then the connection's buffers may be full, and a write could
// take longer than the caller wants to wait. Client.mu must be held. The caller must then call takeAsCaller.
func (st *stream) becomeWriter() bool {
	if st.hasWriter || st.inFlight > 0 {
		return false
	}
	st.hasWriter = true
	return true
}

// maxCallerWrite is the size in bytes of the largest message that the caller of submit writes itself: such a
// message fits into the empty buffers of every connection.
const maxCallerWrite = 4 << 10

// takeAsCaller returns the message that the caller must pass to writeAsCaller, after becomeWriter has returned true. It
// returns nil if there is none, or if writeLoop writes it because it is large. Client.mu must be held.
func (st *stream) takeAsCaller() []byte {
	if st.unsentBytes <= maxCallerWrite && st.hasMessage() {
		return st.takeMessage()
	}
	st.hasWriter = false
	if st.hasMessage() {
		st.wakeWriterIfNone()
	}
	return nil
}

// writeAsCaller writes the message of takeAsCaller. writeLoop writes what was queued meanwhile.
func (st *stream) writeAsCaller(c *Client, message []byte) {
	if err := st.transport.Write(message); err != nil {
		st.fail(fmt.Errorf("write: %w", err))
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	st.noteWritten(message)
	st.hasWriter = false
	if st.hasMessage() {
		st.wakeWriterIfNone()
	}
}

// nextMessage returns the next message to write. If there is none, it returns nil, and the caller is no longer
// the writer. written is the previous message; nil: there is none.
func (st *stream) nextMessage(c *Client, written []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if written != nil {
		st.noteWritten(written)
	}
	if !st.hasMessage() {
		st.hasWriter = false
		return nil
	}
	return st.takeMessage()
}

// takeMessage removes and returns the next message to write. Client.mu must be held.
func (st *stream) takeMessage() []byte {
	queue := &st.outgoing
	if len(st.outgoingFirst) > 0 {
		queue = &st.outgoingFirst
	}
	next := (*queue)[0]
	(*queue)[0] = nil
	if *queue = (*queue)[1:]; len(*queue) == 0 {
		*queue = nil
	}
	return next
}

// hasMessage reports whether there is something to write. Client.mu must be held.
func (st *stream) hasMessage() bool { return len(st.outgoing) > 0 || len(st.outgoingFirst) > 0 }

// noteWritten subtracts a written message from unsentBytes, and keeps its buffer for the next one. Client.mu must be
// held.
func (st *stream) noteWritten(message []byte) {
	st.unsentBytes -= len(message)
	if cap(message) <= maxKeptBuffer {
		st.spareBuffer = message[:0]
	}
}

// writeLoop writes the queued frames until the stream fails. Everything that is queued while one message is
// written becomes the next message.
func (c *Client) writeLoop(st *stream) {
	for {
		select {
		case <-st.wakeWriter:
		case <-st.broken:
			return
		}
		if st.busy(c) {
			runtime.Gosched() // let other goroutines add their frames: one message instead of many
		}
		for message := st.nextMessage(c, nil); message != nil; message = st.nextMessage(c, message) {
			if err := st.transport.Write(message); err != nil {
				st.fail(fmt.Errorf("write: %w", err))
				return
			}
		}
	}
}

// busy reports whether the client has more than busyCalls pending calls. Calls that wait for a lock count,
// too: one message of the member can end several of them, and their callers then send new requests at the
// same time. It returns false if a renewal is due: the writer would yield to every runnable goroutine.
func (st *stream) busy(c *Client) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.calls) > busyCalls && len(st.outgoingFirst) == 0
}

const busyCalls = 2
