package zkapi

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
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
	t := tls.Server(&peekedConn{c.nc, io.MultiReader(bytes.NewReader(c.in[c.inPos:]), c.nc)}, c.server.cfg.TLS)
	if err := t.HandshakeContext(c.ctx); err != nil {
		return fmt.Errorf("TLS handshake: %w", err)
	}
	c.in, c.inPos = nil, 0
	c.stream, c.tls = t, t
	if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
		c.peer = chains[0][0]
	}
	return nil
}

// A peekedConn is a connection of which some data has already been read.
type peekedConn struct {
	net.Conn
	all io.Reader // that data, and then the rest
}

func (p *peekedConn) Read(b []byte) (int, error) { return p.all.Read(b) }
