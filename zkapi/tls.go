package zkapi

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// tlsHandshake is the first byte of a TLS connection. A frame begins with its length, so its first byte is less than 5,
// and a four-letter word begins with a letter. So one port serves clients with and without TLS.
const tlsHandshake = 0x16

var errNoTLS = errors.New("client uses TLS, but this member has no --http-cert-file")

// startTLS carries out the TLS handshake if the client begins one. Only the reader calls it, before the first frame.
// The connection's deadline limits the handshake.
func (c *conn) startTLS() error {
	first, err := c.peek(1)
	switch {
	case err != nil:
		return err
	case first[0] != tlsHandshake:
		return nil
	case c.server.cfg.TLS == nil:
		return errNoTLS
	}
	below := &bufferedConn{Conn: c.nc, in: io.MultiReader(bytes.NewReader(c.in[c.inPos:]), c.nc)}
	t := tls.Server(below, c.server.cfg.TLS)
	if err := t.HandshakeContext(c.ctx); err != nil {
		return fmt.Errorf("TLS handshake: %w", err)
	}
	c.in, c.inPos = nil, 0
	c.stream, c.tls = tlsStream{t, below}, t
	if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
		c.peer = chains[0][0]
	}
	return nil
}

// A tlsStream starts a new TLS record for each frame. kazoo and the C client read one frame and then wait until their
// socket is readable, so they would not notice a second frame in the same record.
type tlsStream struct {
	*tls.Conn
	below *bufferedConn
}

// Write writes whole frames, or the answer to a four-letter word. Their records share system calls.
func (s tlsStream) Write(b []byte) (written int, err error) {
	if frameEnd(b) == len(b) {
		return s.Conn.Write(b)
	}
	s.below.hold()
	for written < len(b) && err == nil {
		var n int
		n, err = s.Conn.Write(b[written:][:frameEnd(b[written:])])
		written += n
	}
	return written, errors.Join(err, s.below.flush())
}

// frameEnd returns the length of the first frame in b, or len(b) if b does not begin with a whole frame.
func frameEnd(b []byte) int {
	if len(b) < 4 {
		return len(b)
	}
	return int(min(4+int64(binary.BigEndian.Uint32(b)), int64(len(b))))
}

// maxHeldBytes is the size at which a bufferedConn writes its buffer without waiting for flush.
const maxHeldBytes = 64 << 10

// A bufferedConn is the connection below TLS. It buffers writes between hold and flush.
type bufferedConn struct {
	net.Conn
	in io.Reader // the data that was read before the handshake, and then the rest

	mu      sync.Mutex // package tls also writes during a read, for example an alert
	holding bool
	held    []byte
}

func (c *bufferedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (c *bufferedConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.holding {
		return c.Conn.Write(b)
	}
	if c.held = append(c.held, b...); len(c.held) < maxHeldBytes {
		return len(b), nil
	}
	return len(b), c.writeHeld()
}

func (c *bufferedConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = true
}

func (c *bufferedConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = false
	err := c.writeHeld()
	if cap(c.held) > maxSpareOut {
		c.held = nil
	}
	return err
}

func (c *bufferedConn) writeHeld() error {
	_, err := c.Conn.Write(c.held)
	c.held = c.held[:0]
	return err
}
