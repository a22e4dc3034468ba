package zktest

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A Conn is a connection with a session. It is not safe for concurrent use.
type Conn struct {
	Session  jute.ConnectResponse
	Events   []watch.Event // received events; the caller may clear the list
	LastZxid int64         // the highest zxid that the client has seen, in a reply or before Dial

	nc  net.Conn
	in  *bufio.Reader
	xid int32
}

// ErrClosed reports that the server closed the connection.
var ErrClosed = errors.New("server closed the connection")

// Dial opens a session with the given timeout. If session has an id, Dial connects to that session instead.
// seen is the highest zxid that the client has seen. The caller must close the connection.
func Dial(address string, timeout time.Duration, session jute.ConnectResponse, seen int64) (*Conn, error) {
	return DialFrom(nil, address, timeout, session, seen)
}

// DialFrom is [Dial] from a local address. If source is nil, the system chooses it.
func DialFrom(source net.IP, address string, timeout time.Duration, session jute.ConnectResponse, seen int64) (*Conn, error) {
	nc, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: source}}).Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	c := &Conn{nc: nc, in: bufio.NewReader(nc), LastZxid: seen}
	hello := jute.ConnectRequest{
		Timeout: int32(timeout.Milliseconds()), LastZxidSeen: seen, SessionID: session.SessionID, Password: make([]byte, jute.PasswordLen), HasReadOnly: true,
	}
	copy(hello.Password, session.Password[:])
	_ = nc.SetDeadline(time.Now().Add(ioTimeout))
	frame, err := c.exchange(hello.Append(nil))
	if err == nil {
		err = c.Session.Decode(frame)
	}
	if err == nil && c.Session.SessionID == 0 {
		err = errors.New("server rejected the session")
	}
	if err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	return c, nil
}

// Close closes the connection, but not the session.
func (c *Conn) Close() error { return c.nc.Close() }

func (c *Conn) exchange(b []byte) ([]byte, error) {
	if _, err := c.nc.Write(b); err != nil {
		return nil, err
	}
	return c.readFrame()
}

func (c *Conn) readFrame() ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(c.in, head[:]); err != nil {
		if t, ok := errors.AsType[net.Error](err); ok && t.Timeout() {
			return nil, fmt.Errorf("no reply in time: %w", err)
		}
		return nil, ErrClosed
	}
	b := make([]byte, binary.BigEndian.Uint32(head[:]))
	_, err := io.ReadFull(c.in, b)
	return b, err
}

// Call sends a request and returns the reply. It appends the events that arrive before the reply to Events.
// It returns ErrClosed if the server closes the connection instead.
func (c *Conn) Call(q jute.Request) (jute.Reply, error) {
	if q.Xid == 0 {
		c.xid++
		q.Xid = c.xid
	}
	_ = c.nc.SetDeadline(time.Now().Add(ioTimeout))
	if _, err := c.nc.Write(q.Append(nil)); err != nil {
		return jute.Reply{}, ErrClosed
	}
	for {
		frame, err := c.readFrame()
		if err != nil {
			return jute.Reply{}, err
		}
		var r jute.Reply
		body, err := r.DecodeHeader(frame)
		if err == nil {
			err = r.DecodeBody(q.Op, body)
		}
		switch {
		case err != nil:
			return r, fmt.Errorf("cannot decode the reply to %v: %w: %x", q.Op, err, frame)
		case r.Xid == jute.XidEvent:
			c.Events = append(c.Events, watch.Event{Type: r.Event, Path: r.Path})
			continue
		case r.Xid != q.Xid:
			return r, fmt.Errorf("reply to %v has xid %d, want %d", q.Op, r.Xid, q.Xid)
		}
		c.LastZxid = max(c.LastZxid, r.Zxid)
		return r, nil
	}
}
