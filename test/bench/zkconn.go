package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A zkConn is a minimal ZooKeeper client with one session. It sends no pings, and does not reconnect.
type zkConn struct {
	conn net.Conn
	in   *bufio.Reader
}

func openZKConn(ctx context.Context, address string) (*zkConn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := &zkConn{conn: conn, in: bufio.NewReaderSize(conn, 256)}
	hello := jute.ConnectRequest{Timeout: int32(zkTimeout.Milliseconds()), HasReadOnly: true}
	_ = conn.SetDeadline(time.Now().Add(startTimeout))
	if _, err := conn.Write(hello.Append(nil)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	frame, err := c.readFrame()
	var answer jute.ConnectResponse
	if err == nil {
		err = answer.Decode(frame)
	}
	if err == nil && answer.SessionID == 0 {
		err = errors.New("the server refused the session")
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return c, conn.SetDeadline(time.Time{})
}

func (c *zkConn) close() { _ = c.conn.Close() }

// readFrame reads the next frame without its length prefix.
func (c *zkConn) readFrame() ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(c.in, head[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(head[:]))
	_, err := io.ReadFull(c.in, b)
	return b, err
}

// request sends a request and reads its reply.
func (c *zkConn) request(q jute.Request) (r jute.Reply, err error) {
	if _, err := c.conn.Write(q.Append(nil)); err != nil {
		return r, err
	}
	frame, err := c.readFrame()
	if err != nil {
		return r, err
	}
	body, err := r.DecodeHeader(frame)
	if err != nil {
		return r, err
	}
	if r.Code != 0 {
		return r, fmt.Errorf("%v failed: %v", q.Op, r.Code)
	}
	return r, r.DecodeBody(q.Op, body)
}
