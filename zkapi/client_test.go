package zkapi_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// testTimeout is how long a test waits for anything. It only ends tests that hang: it is no requirement on
// speed.
const testTimeout = poll.Timeout

// longTimeout is the longest session timeout, in milliseconds. These clients send no pings, so sessions
// need it to survive pauses of the machine.
const longTimeout = 40_000

// A client is a minimal client of the protocol.
type client struct {
	t       *testing.T
	nc      net.Conn
	session jute.ConnectResponse
	xid     int32
	events  []jute.Reply // events received before the last reply
}

// dial connects without opening a session.
func dial(t *testing.T) *client {
	t.Helper()
	return dialAt(t, member.ZooKeeper)
}

func dialAt(t *testing.T, address string) *client {
	t.Helper()
	nc, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	return &client{t: t, nc: nc}
}

// connect opens a session with the longest timeout.
func connect(t *testing.T) *client {
	t.Helper()
	c, _ := openSession(t, jute.ConnectRequest{Timeout: longTimeout, HasReadOnly: true})
	return c
}

// openSession opens a session and returns the frame of the reply. A member that needs more than a third of
// the timeout closes the connection, so that the client can try another member. There is only one here, so
// openSession tries it again.
func openSession(t *testing.T, q jute.ConnectRequest) (*client, []byte) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); time.Now().Before(deadline); {
		c := dial(t)
		if frame := c.handshake(q); frame != nil {
			return c, frame
		}
	}
	t.Fatal("could not open a session")
	return nil, nil
}

// handshake sends a connect request and returns the frame of the reply, or nil if the connection was
// closed.
func (c *client) handshake(q jute.ConnectRequest) []byte {
	c.t.Helper()
	c.write(q.Append(nil))
	frame := c.readFrame()
	if frame != nil {
		if err := c.session.Decode(frame); err != nil {
			c.t.Fatal(err)
		}
	}
	return frame
}

func (c *client) write(b []byte) {
	c.t.Helper()
	_ = c.nc.SetWriteDeadline(time.Now().Add(testTimeout)) // if this fails, so does Write
	if _, err := c.nc.Write(b); err != nil {
		c.t.Fatal(err)
	}
}

// readFrame reads one frame. It returns nil at the end of the connection.
func (c *client) readFrame() []byte {
	c.t.Helper()
	_ = c.nc.SetReadDeadline(time.Now().Add(testTimeout)) // if this fails, so does ReadFull
	var head [4]byte
	if _, err := io.ReadFull(c.nc, head[:]); err != nil {
		if t, ok := errors.AsType[net.Error](err); ok && t.Timeout() {
			c.t.Fatal("no reply in time")
		}
		return nil
	}
	b := make([]byte, binary.BigEndian.Uint32(head[:]))
	if _, err := io.ReadFull(c.nc, b); err != nil {
		c.t.Fatal(err)
	}
	return b
}

// readAll reads until the end of the connection.
func (c *client) readAll() ([]byte, error) {
	_ = c.nc.SetReadDeadline(time.Now().Add(testTimeout)) // if this fails, so does ReadAll
	return io.ReadAll(c.nc)
}

// expectClosed fails the test unless the server closes the connection without sending anything more.
func (c *client) expectClosed() {
	c.t.Helper()
	if frame := c.readFrame(); frame != nil {
		c.t.Fatalf("received frame %x, want a closed connection", frame)
	}
}

// send sends a request and returns its xid. If the request has none, it gets the next one.
func (c *client) send(q jute.Request) int32 {
	c.t.Helper()
	if q.Xid == 0 {
		c.xid++
		q.Xid = c.xid
	}
	c.write(q.Append(nil))
	return q.Xid
}

// nextReply reads the next reply or event. The reply must be to a request of type op.
func (c *client) nextReply(op jute.Op) jute.Reply {
	c.t.Helper()
	r, ok := c.readReply(op)
	if !ok {
		c.t.Fatalf("connection closed before the reply to %v", op)
	}
	return r
}

// readReply is like nextReply, but returns false at the end of the connection.
func (c *client) readReply(op jute.Op) (r jute.Reply, ok bool) {
	c.t.Helper()
	frame := c.readFrame()
	if frame == nil {
		return r, false
	}
	body, err := r.DecodeHeader(frame)
	if err != nil {
		c.t.Fatal(err)
	}
	if r.Code != znode.OK && len(frame) != 16 && op != jute.OpSASL {
		c.t.Fatalf("an error reply has %d bytes, want 16", len(frame))
	}
	if err := r.DecodeBody(op, body); err != nil {
		c.t.Fatalf("cannot decode the reply to %v: %v: %x", op, err, frame)
	}
	return r, true
}

// call sends a request and returns the reply. It stores the events received before the reply in c.events.
func (c *client) call(q jute.Request) jute.Reply {
	c.t.Helper()
	xid := c.send(q)
	c.events = nil
	for {
		r := c.nextReply(q.Op)
		if r.Xid == jute.XidEvent {
			c.events = append(c.events, r)
			continue
		}
		if q.Op != jute.OpPing && r.Xid != xid {
			c.t.Fatalf("reply has xid %d, want %d", r.Xid, xid)
		}
		return r
	}
}

// do calls an operation, and fails the test unless the reply has the wanted code.
func (c *client) do(o jute.Operation, want znode.Code) jute.Reply {
	c.t.Helper()
	r := c.call(jute.Request{Operation: o})
	if r.Code != want {
		c.t.Fatalf("%v %q returned code %d (%v), want %d", o.Op, o.Path, r.Code, r.Code, want)
	}
	return r
}

func create(path string, flags int32) jute.Operation {
	return jute.Operation{Op: jute.OpCreate2, Path: path, Data: []byte("data"), ACL: znode.OpenACL, Flags: flags}
}

func remove(path string) jute.Operation {
	return jute.Operation{Op: jute.OpDelete, Path: path, Version: -1}
}

func set(path, data string) jute.Operation {
	return jute.Operation{Op: jute.OpSetData, Path: path, Data: []byte(data), Version: -1}
}

func get(op jute.Op, path string, watched bool) jute.Operation {
	return jute.Operation{Op: op, Path: path, Watch: watched}
}

// eventList returns the type and the path of each event in c.events.
func (c *client) eventList() (list []watch.Event) {
	for _, r := range c.events {
		list = append(list, watch.Event{Type: r.Event, Path: r.Path})
	}
	return list
}

// emptyTree deletes the znodes that earlier tests have left. There may be ten thousand, so it sends many
// deletes before it reads their replies.
func emptyTree(t *testing.T) {
	t.Helper()
	const window = 500
	c := connect(t)
	c.auth("super:test") // some tests leave znodes that their ACLs protect
	var clear func(dir string)
	clear = func(dir string) {
		paths := c.call(jute.Request{Operation: get(jute.OpGetChildren, dir, false)}).Children
		for i, name := range paths {
			paths[i] = znode.Join(dir, name)
		}
		paths = slices.DeleteFunc(paths, func(path string) bool { return path == "/zookeeper" })
		for batch := range slices.Chunk(paths, window) {
			for _, path := range batch {
				clear(path)
			}
			for _, path := range batch {
				c.send(jute.Request{Operation: remove(path)})
			}
			for range batch {
				c.nextReply(jute.OpDelete)
			}
		}
	}
	clear("/")
}
