//go:build linux

package faults

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A rawStream is a stream that can send any bytes, valid or not.
type rawStream struct {
	conn net.Conn
	in   *bufio.Reader
}

// The opcodes of WebSocket frames, and the bit that marks the last frame of a message.
const (
	socketText   = 0x1
	socketBinary = 0x2
	socketLast   = 0x80
)

// dialRawStream connects to a member and upgrades the connection to a WebSocket. The caller must close it.
func dialRawStream(ctx context.Context, m *clustertest.Member) (*rawStream, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", m.HTTP)
	if err != nil {
		return nil, err
	}
	return upgradeRawStream(conn)
}

// upgradeRawStream upgrades a connection to a WebSocket. It closes the connection if that fails.
func upgradeRawStream(conn net.Conn) (*rawStream, error) {
	s := &rawStream{conn: conn, in: bufio.NewReader(conn)}
	_ = conn.SetDeadline(time.Now().Add(clustertest.WaitTimeout))
	_, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: %s\r\n\r\n", wire.Path, wire.Subprotocol)
	if err == nil {
		var response *http.Response
		if response, err = http.ReadResponse(s.in, nil); err == nil && response.StatusCode != http.StatusSwitchingProtocols {
			err = fmt.Errorf("the answer to the upgrade is %s", response.Status)
		}
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return s, nil
}

// openRawSession opens a stream and a session with the given TTL. It returns when the member has answered
// HELLO and OPEN.
func openRawSession(ctx context.Context, m *clustertest.Member, ttl time.Duration) (s *rawStream, session uint64, err error) {
	if s, err = dialRawStream(ctx, m); err != nil {
		return nil, 0, err
	}
	if err = s.send(encodeFrames(wire.Frame{Kind: wire.Hello, ID: 1}, wire.Frame{Kind: wire.Open, ID: 2, TTLMS: ttl.Milliseconds()})); err == nil {
		err = s.receive(func(f *wire.Frame) bool {
			session = f.Session
			return f.ID == 2
		})
	}
	if err == nil && session == 0 {
		err = errors.New("the member opened no session")
	}
	if err != nil {
		s.conn.Close()
		return nil, 0, err
	}
	return s, session, nil
}

// encodeFrames encodes frames as one batch.
func encodeFrames(frames ...wire.Frame) (b []byte) {
	for i := range frames {
		b = wire.AppendFrame(b, &frames[i])
	}
	return b
}

// frameHeader returns the header of a WebSocket frame with an opcode and a payload length. The mask is zero,
// so the payload is sent unchanged.
func frameHeader(opcode byte, length int) []byte {
	const masked, long = 0x80, 127
	b := binary.BigEndian.AppendUint64([]byte{opcode, masked | long}, uint64(length))
	return append(b, 0, 0, 0, 0)
}

// wholeMessage returns a WebSocket message in a single frame.
func wholeMessage(opcode byte, payload []byte) []byte {
	return append(frameHeader(socketLast|opcode, len(payload)), payload...)
}

// send sends a batch as one message.
func (s *rawStream) send(batch []byte) error {
	_, err := s.conn.Write(wholeMessage(socketBinary, batch))
	return err
}

// receive calls handle with each frame that the member sends, until handle returns true.
func (s *rawStream) receive(handle func(*wire.Frame) bool) error {
	var f wire.Frame
	for {
		payload, err := s.read()
		if err != nil {
			return err
		}
		d := wire.NewDecoder(payload)
		for {
			err := d.Next(&f)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				return err
			}
			if handle(&f) {
				return nil
			}
		}
	}
}

// read returns the next message. Members send each message in a single frame.
func (s *rawStream) read() ([]byte, error) {
	var head [2]byte
	if _, err := io.ReadFull(s.in, head[:]); err != nil {
		return nil, err
	}
	size := uint64(head[1])
	var more int
	switch size {
	case 126:
		more = 2
	case 127:
		more = 8
	}
	if more > 0 {
		var length [8]byte
		if _, err := io.ReadFull(s.in, length[8-more:]); err != nil {
			return nil, err
		}
		size = binary.BigEndian.Uint64(length[:])
	}
	payload := make([]byte, min(size, 1<<24))
	if _, err := io.ReadFull(s.in, payload); err != nil {
		return nil, err
	}
	if head[0] != socketLast|socketBinary {
		return nil, fmt.Errorf("the member sent a frame that begins with %#x: %q", head[0], payload)
	}
	return payload, nil
}

// waitClosed waits until the member has closed the connection.
func (s *rawStream) waitClosed() error {
	_ = s.conn.SetReadDeadline(time.Now().Add(clustertest.WaitTimeout))
	_, err := io.Copy(io.Discard, s.in)
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return fmt.Errorf("the member has not closed an invalid stream after %v", clustertest.WaitTimeout)
	}
	return nil // closed, with or without a reset
}

// waitLockFree waits until a lock has no holder and no waiters.
func waitLockFree(t *testing.T, c *clustertest.Cluster, name string) {
	t.Helper()
	reader := c.Client(clustertest.ClientOptions{})
	defer reader.Close()
	clustertest.Eventually(t, clustertest.WaitTimeout, name+" is free", func() bool {
		q, err := reader.Queue(t.Context(), name)
		return err == nil && q.Contenders == 0
	})
}
