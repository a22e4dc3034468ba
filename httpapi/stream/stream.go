package stream

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/lease"
)

const (
	tickInterval          = time.Second       // between two runs of checkTimeouts
	tickAlignment         = tickInterval / 10 // see untilNextTick; with one group, thousands of streams would delay requests
	closeHandshakeTimeout = 2 * time.Second   // for the client to confirm a close
)

// A stream is one client's connection.
type stream struct {
	server        *Server
	conn          *websocket.Conn
	netConn       net.Conn      // the network connection under conn and under TLS, if any; nil before upgrade
	upgraded      *http.Request // has opened the stream; its context never ends
	started       time.Time
	remoteAddr    string          // the client's address
	clientName    string          // from HELLO; set before the first request runs
	client        *access.Client  // nil: the listener requires no account
	clientContext context.Context // carries client as a value
	noWait        context.Context // clientContext, but ended: with it, a call fails where it would block
	account       string          // the first account of client; empty: none
	lastReceived  atomic.Int64    // when the last message or ping arrived, in nanoseconds since started
	wake          chan struct{}   // wakes the writer, the goroutine of writeLoop
	workDone      chan struct{}   // closed when all workers and subscriptions have returned
	largeSlots    chan struct{}   // limits the answers in progress that may be as large as MaxFrameBytes
	parts         *window         // limits the PART frames on their way to the client
	hasAdmitted   bool            // a request of the current message was admitted; only the reader uses it

	wg sync.WaitGroup // counts workers and subscriptions

	mu               sync.Mutex // guards the fields below; never block under it: the apply loop waits for it
	jobReady         sync.Cond  // on mu; idle workers wait for it
	workers          workerPool
	inFlight         map[uint64]*job            // by request id
	waitCount        int                        // how many jobs in inFlight are waiting
	restWaits        int                        // how many of those are REST requests, which Limits.MaxWaiting does not limit
	renewals         int                        // how many jobs in inFlight have passed the limits as keepalives
	freeJobs         []*job                     // finished ones, for reuse
	committed        []*job                     // wait for the writer; see inlineHandler
	spareCommitted   []*job                     // for reuse as committed
	subs             map[uint64]*subscription   // by request id
	sessions         map[lease.ID]streamSession // those attached to this stream
	reservedSessions int                        // how many sessions are about to be attached
	lostTokens       map[int64]struct{}         // tokens of holds lost while requests were in progress; see maxLostTokens
	paused           map[string]pausedWait      // by request id
	body             restBody                   // the parts that have arrived for the next REST request
	gotHello         bool
	draining         bool         // GOING has asked the client to reconnect: new requests are rejected
	closing          *closeStatus // not nil: the connection is about to be closed
	ended            bool         // nothing more is sent
	out              outbox
	encodeBuf        []byte // used by sendFrameLocked
}

// A closeStatus is the status with which a connection is closed, after the queued messages have been sent.
type closeStatus struct {
	code    int
	reason  string // at most 123 bytes, WebSocket's limit
	flushed bool   // all queued messages were sent, and no more are accepted
}

func newStream(srv *Server, client *access.Client) *stream {
	// Large answers start while at most half of MaxUnsentBytes are unsent (see waitForRoom). The other half has room
	// for largeAnswers of them.
	largeAnswers := max(1, srv.limits.MaxUnsentBytes/2/srv.limits.MaxFrameBytes)
	s := &stream{
		server: srv, started: time.Now(),
		wake: make(chan struct{}, 1), workDone: make(chan struct{}),
		largeSlots: make(chan struct{}, largeAnswers), parts: newWindow(),
		inFlight: map[uint64]*job{}, subs: map[uint64]*subscription{},
		sessions: map[lease.ID]streamSession{}, lostTokens: map[int64]struct{}{}, paused: map[string]pausedWait{},
	}
	s.jobReady.L = &s.mu
	if s.client, s.clientContext = client, context.Background(); client != nil {
		s.clientContext = access.WithClient(s.clientContext, client)
	}
	noWait, cancel := context.WithCancel(s.clientContext)
	cancel()
	s.noWait = noWait
	return s
}

func (s *stream) elapsed() time.Duration { return time.Since(s.started) }

// upgrade accepts the WebSocket, and reports whether there is a stream to serve. If not, it has sent the
// reason to the client.
func (s *stream) upgrade(w http.ResponseWriter, r *http.Request) bool {
	recorder := &hijackRecorder{ResponseWriter: w}
	conn, err := websocket.Accept(recorder, r, &websocket.AcceptOptions{
		Subprotocols:   []string{wire.Subprotocol},
		OnPingReceived: func(context.Context, []byte) bool { s.noteReceived(); return true }, // true: send a pong
	})
	if err != nil {
		s.server.log.Debug("WebSocket upgrade failed", "err", err)
		return false
	}
	conn.SetReadLimit(int64(s.server.limits.MaxFrameBytes))
	s.mu.Lock()
	s.conn, s.netConn = conn, recorder.conn
	s.mu.Unlock()
	if conn.Subprotocol() != wire.Subprotocol { // Accept also succeeds if the client offers no subprotocol, or only others
		s.closeHandshake(&closeStatus{code: wire.CloseRefused, reason: "the subprotocol must be " + wire.Subprotocol})
		return false
	}
	return true
}

// A hijackRecorder remembers the hijacked connection, to which a websocket.Conn gives no access. With TLS, it
// remembers the connection below, which abort can reset.
type hijackRecorder struct {
	http.ResponseWriter
	conn net.Conn
}

func (h *hijackRecorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(h.ResponseWriter).Hijack()
	h.conn = conn
	if t, ok := conn.(*tls.Conn); ok {
		h.conn = t.NetConn()
	}
	return conn, rw, err
}

// WriteHeaderNow forwards the method of gin's ResponseWriter, which package websocket calls before it hijacks
// the connection.
func (h *hijackRecorder) WriteHeaderNow() {
	if w, ok := h.ResponseWriter.(interface{ WriteHeaderNow() }); ok {
		w.WriteHeaderNow()
	}
}

func (s *stream) run() {
	var writer sync.WaitGroup
	writer.Go(s.writeLoop)
	err := s.readLoop()
	sessions := s.stopWork()
	s.wg.Wait()
	s.withdrawTransient(sessions)
	close(s.workDone)
	writer.Wait()
	_ = s.conn.CloseNow()
	s.mu.Lock()
	closing := s.closing
	s.mu.Unlock()
	s.server.metrics.countClosed(closing, err)
	s.server.log.Debug("stream ended", "err", err)
}

// readLoop receives messages until the client or the member closes the connection.
func (s *stream) readLoop() error {
	var buf bytes.Buffer
	for {
		kind, r, err := s.conn.Reader(context.Background()) // closing the connection ends it
		if err != nil {
			return err
		}
		buf.Reset()
		if _, err := buf.ReadFrom(r); err != nil {
			return err
		}
		s.noteReceived()
		s.hasAdmitted = false
		if kind == websocket.MessageBinary {
			s.receive(buf.Bytes())
		} else { // receive ignores all further messages, until the writer has closed the connection
			s.close(wire.CloseNotBinary, "send binary messages, not text")
		}
		if !s.hasAdmitted {
			// No limit slows down a flood of rejected or ignored frames, so its reader never has to wait. Each such reader
			// would delay the member's other work by a whole time slice, again and again.
			runtime.Gosched()
		}
		if buf.Cap() > maxReusedMessage {
			buf = bytes.Buffer{}
		}
	}
}

func (s *stream) noteReceived() { s.lastReceived.Store(int64(s.elapsed())) }

// checkTimeouts closes a stream that is silent or sends no HELLO, and drains one whose client's credentials are no
// longer valid. It also cancels requests that take too long, reports changed queue positions, and ends idle workers.
// The writer calls it about every tickInterval.
func (s *stream) checkTimeouts() {
	now, l := s.elapsed(), &s.server.limits
	var waits []waitSnapshot
	s.mu.Lock()
	switch {
	case now-time.Duration(s.lastReceived.Load()) > l.Silence:
		s.closeLocked(wire.CloseSilent, fmt.Sprintf("no message or ping for %v", l.Silence))
	case !s.gotHello && now > l.HelloTimeout:
		s.closeLocked(wire.CloseRefused, "HELLO did not arrive in time")
	}
	for _, j := range s.inFlight {
		switch {
		case j.request.Kind == wire.REST: // it has the time limits of its route, and no reports of positions
		case now-j.started > jobTimeout(j, l.RequestTimeout):
			j.cancel(context.DeadlineExceeded)
		case j.waiting:
			waits = append(waits, s.snapshotWaitLocked(j))
		}
	}
	s.retireIdleLocked()
	s.mu.Unlock()
	if !s.server.cfg.Service.Accounts.IsValid(s.client) {
		s.startDrain() // the client connects again, with its current credentials
	}
	s.reportPositions(waits)
}

// jobTimeout returns how long j may take, including its wait.
func jobTimeout(j *job, requestTimeout time.Duration) time.Duration {
	if !j.waiting {
		return requestTimeout
	}
	wait := millis(j.request.WaitMS)
	if wait < 0 || wait > maxDuration-requestTimeout {
		return maxDuration
	}
	return wait + requestTimeout
}

// close makes the writer close the connection after it has sent the queued messages. Later calls do nothing.
func (s *stream) close(code int, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeLocked(code, reason)
}

func (s *stream) closeLocked(code int, reason string) {
	if s.closing == nil {
		s.closing = &closeStatus{code: code, reason: reason}
		s.wakeWriterLocked()
	}
}

// closeHandshake sends the status and waits for the client's confirmation. Only the writer may call it, or
// upgrade before the writer runs.
func (s *stream) closeHandshake(c *closeStatus) {
	_ = s.netConn.SetDeadline(time.Now().Add(closeHandshakeTimeout))
	_ = s.conn.Close(websocket.StatusCode(c.code), c.reason)
}

// abortLocked closes the connection at once and drops unsent data. Otherwise the kernel would keep megabytes for
// minutes for a client that does not read, and that client would not notice the close.
func (s *stream) abortLocked() {
	if s.netConn != nil {
		if tcp, ok := s.netConn.(interface{ SetLinger(seconds int) error }); ok {
			_ = tcp.SetLinger(0)
		}
		_ = s.netConn.Close()
	}
}

func (s *stream) abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abortLocked()
}

// startDrain sends GOING to the client, rejects new requests, and ends waits and subscriptions.
func (s *stream) startDrain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining {
		return
	}
	s.draining = true
	s.sendFrameLocked(&wire.Frame{Kind: wire.Going})
	for _, j := range s.inFlight {
		if j.waiting {
			j.cancel(errShuttingDown)
		}
	}
	for _, sub := range s.subs {
		sub.cancel(errShuttingDown)
	}
	s.closeIfDrainedLocked()
}

// closeIfDrainedLocked closes the connection if GOING was sent and the stream has no work left.
func (s *stream) closeIfDrainedLocked() {
	if s.draining && len(s.inFlight) == 0 && len(s.subs) == 0 {
		s.closeLocked(wire.CloseGoingAway, "this member is stopping, or the client's credentials are no longer valid; connect again")
	}
}

// stopWork cancels all requests and subscriptions, because the connection is closed. It detaches the stream's sessions,
// and returns them.
func (s *stream) stopWork() map[lease.ID]streamSession {
	s.mu.Lock()
	s.ended, s.workers.idle = true, 0 // the idle workers exit, so each further job gets a new one
	for _, j := range s.committed {   // the writer may have returned
		s.enqueueJobLocked(j)
	}
	s.committed = nil
	for _, j := range s.inFlight {
		j.cancel(errStreamEnded)
	}
	for _, sub := range s.subs {
		sub.cancel(errStreamEnded)
	}
	s.jobReady.Broadcast()
	s.mu.Unlock()
	return s.detachAll()
}
