package zkapi

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A conn is a client's connection. Two goroutines serve it: the reader (readLoop) and the writer (writeLoop).
type conn struct {
	server *Server
	nc     net.Conn // the TCP connection
	ip     string

	// Set by startTLS, before the first frame. Use stream for data, and nc for everything else.
	stream io.ReadWriter     // nc, or a tlsStream
	tls    *tls.Conn         // nil: plain text
	peer   *x509.Certificate // the client's certificate, which is verified; nil: none

	ctx     context.Context // done when the connection is closed
	cancel  context.CancelCauseFunc
	removed chan struct{} // closed after Server.removeConn

	// The session; set by the handshake.
	session lease.ID
	owner   znode.Owner   // identifies this connection; the leader rejects late writes of the session's earlier connections
	timeout time.Duration // of the session, as granted

	identities []string // the names in the client's certificate; guarded by Server.mu

	// The next three are points in time by clock.Boot, in nanoseconds.
	lastMessageAt    atomic.Int64 // when the client last sent something
	confirmedSentAt  atomic.Int64 // when the member sent the last keepalive that the leader has confirmed
	unconfirmedSince atomic.Int64 // since when the member has waited for a confirmation; 0: it is not waiting

	auth           atomic.Pointer[[]znode.Credential] // what the client has proven so far; see addCredential
	client         atomic.Pointer[access.Client]      // the first account that the client has proven, for the audit log; nil: none
	role           atomic.Uint32                      // the client's highest role for any name, on a listener that asks for accounts
	closeRequested atomic.Bool                        // the client has asked to close the session
	sessionClosed  atomic.Bool                        // the session is closed at the client's request
	draining       atomic.Bool                        // no more requests are accepted
	everWatched    atomic.Bool                        // the client has used watches, so removeConn must remove them
	counters       counters

	// Guarded by the lock of the store's watches.
	watchBytes   int64  // memory for the client's watches
	watchAccount string // the account whose share they use

	// Used by the reader only.
	secrets         map[string]*access.Client // the accounts to which the client has logged in with a secret, by name
	secretsChecked  time.Time                 // when checkSecrets last looked at them
	in              []byte                    // data received; frames are decoded in place
	inPos           int                       // the next frame starts at in[inPos]
	immediate       call                      // reused for each request that the reader answers at once; never in calls
	keepAliveSentAt time.Duration             // when the reader last sent a keepalive to the leader, by clock.Boot

	wakeWriter chan struct{} // signals the writer that there is work
	wakeReader chan struct{} // signals the reader that there may be capacity for more requests

	// mu guards the fields below. The store's apply loop, which applies the log to the tree, locks it, too, so do not
	// block while holding it.
	mu             sync.Mutex
	calls          []*call // unanswered requests, in order
	pendingReads   int     // number of calls that read this member's tree
	deferredWrites int     // number of writes in calls that wait for earlier reads; see deferWrite
	out            []byte  // replies and events to be written
	spareOut       []byte  // a buffer to reuse for out
	callBytes      int     // total frame size of calls, in bytes
	lastZxid       int64   // the highest zxid written or in out
	reservedBytes  int64   // bytes of largeFrameMemory that this connection uses
	closeAfterOut  bool    // close the connection once out is written
	writing        bool    // the reader or the writer is writing to nc
}

func newConn(srv *Server, nc net.Conn, ip string) *conn {
	c := &conn{server: srv, nc: nc, stream: nc, ip: ip, wakeWriter: make(chan struct{}, 1), wakeReader: make(chan struct{}, 1), removed: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancelCause(srv.ctx)
	c.auth.Store(&[]znode.Credential{{Scheme: "ip", ID: ip}})
	return c
}

// serve serves the connection until it is closed.
func (c *conn) serve() {
	var writer sync.WaitGroup
	writer.Go(func() {
		err := c.writeLoop()
		if errors.Is(err, errLastReply) && c.tls != nil {
			_ = c.tls.CloseWrite() // otherwise some clients report that the last reply is incomplete
		}
		if errors.Is(err, errLastReply) && c.draining.Load() {
			c.lingeringClose()
		}
		c.disconnect(err)
	})
	if err := c.readLoop(); err != nil {
		c.disconnect(err)
	}
	<-c.ctx.Done() // if readLoop returned nil, the writer closes the connection after the last reply
	writer.Wait()
	cause := context.Cause(c.ctx)
	if e := limitOf(cause); e != nil {
		c.server.reportLimited(c.ip, e)
	}
	if !errors.Is(cause, io.EOF) && !errors.Is(cause, ErrClosed) {
		c.server.log.Debug("connection ended", "remote", c.nc.RemoteAddr(), "session", lease.FormatID(c.session), "cause", cause)
	}
}

// disconnect closes the connection at once. It does not block, and may be called inside the store's apply
// loop.
func (c *conn) disconnect(cause error) {
	c.cancel(cause)
	if tcp, ok := c.nc.(*net.TCPConn); ok && clientNotReading(cause) {
		_ = tcp.SetLinger(0) // otherwise the kernel keeps the unread data for minutes
	}
	_ = c.nc.Close()
}

// clientNotReading reports whether a connection is closed because its client does not read.
func clientNotReading(cause error) bool {
	e := limitOf(cause)
	return e != nil && e.limit == limitUnsent
}

// errLastReply ends a connection normally, for example after the client has closed its session. handleFrame
// returns it if the request is the last one: the reader stops, and the writer sends the remaining replies.
// writeOutput returns it when the last reply is written: the connection can be closed.
var errLastReply = errors.New("last reply sent")

// readLoop reads and handles frames until the connection ends. It returns nil if the writer is to close the
// connection after the last reply.
func (c *conn) readLoop() error {
	if err := c.nc.SetDeadline(time.Now().Add(c.server.cfg.ConnectTimeout)); err != nil {
		return err
	}
	if c.draining.Load() {
		return ErrClosed // SetDeadline may have overwritten drain's deadline
	}
	if err := c.startTLS(); err != nil {
		return err
	}
	c.identify()
	first, err := c.peek(4)
	if err != nil {
		return err
	}
	if c.answerFourLetterWord(first) {
		return nil
	}
	frame, err := c.nextFrame(initialBuffer) // the size limit: a connect request is far smaller than the initial buffer
	if err != nil {
		return err
	}
	if err := c.handshake(frame); err != nil {
		return err
	}
	if c.session == 0 {
		return nil // the session was rejected
	}
	if err := c.nc.SetDeadline(time.Time{}); err != nil {
		return err
	}
	for {
		if c.draining.Load() && !c.hasFullFrame() {
			c.closeAfterCalls()
			return nil
		}
		frame, err := c.nextFrame(c.server.cfg.MaxBuffer)
		if err != nil && c.draining.Load() {
			c.closeAfterCalls()
			return nil
		}
		if err != nil {
			return err
		}
		c.counters.received.Add(1)
		c.server.counters.received.Add(1)
		c.recordClientMessage()
		err = c.handleFrame(frame)
		c.server.cfg.Usage.CountRequest(c.account(), znode.ZooKeeper) // only now, so that a login counts for its account
		if errors.Is(err, errLastReply) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := c.writeReplies(); err != nil { // faster than to wake the writer for each reply
			return err
		}
		if err := c.awaitCapacity(); err != nil {
			return err
		}
	}
}

// drain makes the connection accept no more requests, and close once the accepted ones are answered.
func (c *conn) drain() {
	c.draining.Store(true)
	_ = c.nc.SetReadDeadline(time.Unix(1, 0)) // interrupts the reader
}

// closeAfterCalls closes the connection after the reply to the last accepted request. Only the reader calls
// it, as its last step.
func (c *conn) closeAfterCalls() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(c.calls); n > 0 {
		c.calls[n-1].closeAfter = true
	} else {
		c.closeAfterOut = true
	}
	signal(c.wakeWriter)
}

// lingerTimeout is how long lingeringClose waits for the client.
const lingerTimeout = 500 * time.Millisecond

// lingeringClose ends the sending side, and discards incoming data until the client closes its side. While
// the member drains, the client may still be sending. If the connection were closed at once, the kernel would
// answer with a reset, and the client could lose the last replies.
func (c *conn) lingeringClose() {
	tcp, ok := c.nc.(*net.TCPConn)
	if !ok || tcp.CloseWrite() != nil {
		return
	}
	_ = tcp.SetReadDeadline(time.Now().Add(lingerTimeout))
	_, _ = io.Copy(io.Discard, tcp)
}

// signal wakes the goroutine that receives from ch. It does nothing if a signal is already waiting in ch.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
