package zkverify

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A Server says how to reach a server that speaks ZooKeeper's protocol.
type Server struct {
	Address       string        // host:port
	TLS           *tls.Config   // nil: no TLS
	Logins        []string      // "user:password" for the scheme digest
	Timeout       time.Duration // for the connection and for each reply
	MaxReplyBytes int
}

// sessionTimeout is the timeout that the client asks for. Its requests keep the session alive.
const sessionTimeout = 30 * time.Second

// A conn is a connection with a session.
type conn struct {
	Server
	nc   net.Conn
	in   *bufio.Reader
	xid  int32
	zxid int64 // the highest in a reply
}

// dial connects to the server. The caller must close nc.
func dial(ctx context.Context, s Server) (*conn, error) {
	dialer := &net.Dialer{Timeout: s.Timeout}
	connect := dialer.DialContext
	if s.TLS != nil {
		connect = (&tls.Dialer{NetDialer: dialer, Config: s.TLS}).DialContext
	}
	nc, err := connect(ctx, "tcp", s.Address)
	if err != nil {
		return nil, err
	}
	return &conn{Server: s, nc: nc, in: bufio.NewReader(nc)}, nil
}

// openSession opens a session, logs in, and waits until the server has all committed changes.
func (c *conn) openSession() error {
	hello := jute.ConnectRequest{Timeout: int32(sessionTimeout.Milliseconds()), Password: make([]byte, jute.PasswordLen), HasReadOnly: true}
	if err := c.write(hello.Append(nil)); err != nil {
		return err
	}
	frame, err := c.readFrame()
	if err != nil {
		return fmt.Errorf("open a session: %w", err)
	}
	var answer jute.ConnectResponse
	if answer.Decode(frame) != nil || answer.SessionID == 0 {
		return errors.New("open a session: the server has refused")
	}
	for _, login := range c.Logins {
		if err := c.require(jute.Request{Operation: jute.Operation{Op: jute.OpAuth, Data: []byte(login)}, Scheme: "digest"}); err != nil {
			return err
		}
	}
	return c.require(request(jute.OpSync, "/"))
}

func request(op jute.Op, path string) jute.Request {
	return jute.Request{Operation: jute.Operation{Op: op, Path: path}}
}

// require sends a request that must succeed.
func (c *conn) require(q jute.Request) error {
	replies, err := c.call([]jute.Request{q})
	if err == nil && replies[0].Code != znode.OK {
		err = replies[0].Code
	}
	if err != nil {
		return fmt.Errorf("%v: %w", q.Op, err)
	}
	return nil
}

// call sends all requests without waiting, and returns their replies.
func (c *conn) call(requests []jute.Request) ([]jute.Reply, error) {
	var out []byte
	for i := range requests {
		c.xid++
		requests[i].Xid = c.xid
		out = requests[i].Append(out)
	}
	if err := c.write(out); err != nil {
		return nil, err
	}
	replies := make([]jute.Reply, len(requests))
	for i := range replies {
		frame, err := c.readFrame()
		if err != nil {
			return nil, err
		}
		r := &replies[i]
		body, err := r.DecodeHeader(frame)
		if err != nil || r.Xid != requests[i].Xid || r.DecodeBody(requests[i].Op, body) != nil {
			return nil, fmt.Errorf("the reply to %v %s is malformed", requests[i].Op, requests[i].Path)
		}
		c.zxid = max(c.zxid, r.Zxid)
	}
	return replies, nil
}

func (c *conn) write(b []byte) error {
	_ = c.nc.SetWriteDeadline(time.Now().Add(c.Timeout)) // fails only if the write fails, too
	_, err := c.nc.Write(b)
	return err
}

func (c *conn) readFrame() ([]byte, error) {
	_ = c.nc.SetReadDeadline(time.Now().Add(c.Timeout)) // fails only if the read fails, too
	var head [4]byte
	if _, err := io.ReadFull(c.in, head[:]); errors.Is(err, io.EOF) {
		return nil, errors.New("the server has closed the connection: it may have no quorum, or need TLS")
	} else if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if int64(size) > int64(c.MaxReplyBytes) {
		return nil, fmt.Errorf("a reply has %d bytes: check that this is a port for ZooKeeper clients, or raise --max-record-bytes", size)
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(c.in, frame)
	return frame, err
}
