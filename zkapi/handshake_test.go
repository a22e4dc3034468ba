package zkapi_test

import (
	"bytes"
	"math"
	"net"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// In all tests of this package, the numbers at the start of subtests, in comments and in messages refer to the
// statements in zkapi/STATEMENTS.md.

func TestHandshake(t *testing.T) {
	t.Run("1 2 the reply has the last byte only if the request has it", func(t *testing.T) {
		for _, has := range []bool{false, true} {
			c, frame := openSession(t, jute.ConnectRequest{Protocol: 7, Timeout: longTimeout, HasReadOnly: has})
			want := 36
			if has {
				want = 37
			}
			if len(frame) != want || c.session.Protocol != 0 || c.session.SessionID <= 0 {
				t.Errorf("reply of %d bytes: %+v", len(frame), c.session)
			}
		}
	})
	t.Run("3 the timeout is kept within its limits", func(t *testing.T) {
		for asked, granted := range map[int32]int32{1: 2000, 2001: 2001, 39_999: 39_999, 1 << 30: 40_000, -5: 2000} {
			c, _ := openSession(t, jute.ConnectRequest{Timeout: asked})
			if c.session.Timeout != granted {
				t.Errorf("timeout %d: granted %d, want %d", asked, c.session.Timeout, granted)
			}
		}
	})
	t.Run("4 a new session needs no password", func(t *testing.T) {
		for _, password := range [][]byte{nil, {}, make([]byte, 16)} {
			if c, _ := openSession(t, jute.ConnectRequest{Timeout: longTimeout, Password: password}); c.session.SessionID <= 0 {
				t.Errorf("password %v: got session %+v", password, c.session)
			}
		}
	})
	t.Run("9 a client ahead of the cluster is disconnected", func(t *testing.T) {
		c := dial(t)
		if frame := c.handshake(jute.ConnectRequest{Timeout: longTimeout, LastZxidSeen: math.MaxInt64}); frame != nil {
			t.Errorf("got reply %x, want a closed connection", frame)
		}
	})
	t.Run("11 requests in the same segment as the connect request are executed", func(t *testing.T) {
		c := dial(t)
		hello := jute.ConnectRequest{Timeout: longTimeout}
		ping := jute.Request{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}}
		exists := jute.Request{Xid: 5, Operation: get(jute.OpExists, "/", false)}
		c.write(exists.Append(ping.Append(hello.Append(nil))))
		c.readFrame()
		if r := c.nextReply(jute.OpPing); r.Xid != jute.XidPing {
			t.Errorf("ping returned %+v", r)
		}
		if r := c.nextReply(jute.OpExists); r.Xid != 5 || r.Code != znode.OK {
			t.Errorf("exists returned %+v", r)
		}
	})
	t.Run("12 13 frames may arrive byte by byte and have up to the maximum length", func(t *testing.T) {
		c := dial(t)
		for _, b := range (&jute.ConnectRequest{Timeout: longTimeout}).Append(nil) {
			c.write([]byte{b})
		}
		if c.readFrame() == nil {
			t.Fatal("could not open a session")
		}
		big := jute.Request{Xid: 1, Operation: jute.Operation{Op: jute.OpExists}}
		empty := len(big.Append(nil)) - 4
		big.Path = string(bytes.Repeat([]byte("a"), 1_048_575-empty))
		c.write(big.Append(nil))
		if r := c.nextReply(jute.OpExists); r.Code != znode.ErrNoNode {
			t.Errorf("exists with the maximum frame length returned %+v", r)
		}
		c.write([]byte{0, 0x10, 0, 0}) // one byte more than the limit
		c.expectClosed()
		c = connect(t)
		c.write([]byte{0xff, 0xff, 0xff, 0xff})
		c.expectClosed()
	})
}

func TestRenewal(t *testing.T) {
	emptyTree(t)
	parent := t
	a := connect(t)
	a.do(create("/renewal", jute.FlagEphemeral), znode.OK)
	renew := jute.ConnectRequest{Timeout: 20_000, SessionID: a.session.SessionID, Password: a.session.Password[:]}
	expectRejected := func(t *testing.T, q jute.ConnectRequest) {
		t.Helper()
		c := dial(t)
		if c.handshake(q); c.session != (jute.ConnectResponse{}) {
			t.Errorf("got session %+v, want none", c.session)
		}
		c.expectClosed()
	}
	t.Run("7 a wrong password leaves the live connection open", func(t *testing.T) {
		wrong := renew
		wrong.Password = make([]byte, 16)
		expectRejected(t, wrong)
		a.do(get(jute.OpExists, "/renewal", false), znode.OK)
	})
	t.Run("5 14 106 a renewal keeps the session, changes its timeout and closes the older connection", func(t *testing.T) {
		b := dial(parent) // used after this subtest
		b.handshake(renew)
		if b.session.SessionID != a.session.SessionID || b.session.Timeout != 20_000 {
			t.Fatalf("renewal returned %+v", b.session)
		}
		a.expectClosed()
		r := b.do(get(jute.OpExists, "/renewal", false), znode.OK)
		if r.Stat.EphemeralOwner != b.session.SessionID {
			t.Errorf("the ephemeral has owner %x", r.Stat.EphemeralOwner)
		}
		a = b
	})
	t.Run("8 25 a closed session cannot be renewed, and its ephemerals are deleted", func(t *testing.T) {
		if r := a.call(jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}}); r.Code != znode.OK {
			t.Errorf("closeSession returned %+v", r)
		}
		a.expectClosed()
		expectRejected(t, renew)
		connect(t).do(get(jute.OpExists, "/renewal", false), znode.ErrNoNode)
	})
}

func TestConnections(t *testing.T) {
	t.Run("105 session ids are positive and unique", func(t *testing.T) {
		seen := map[int64]bool{}
		for range 50 {
			c := connect(t)
			id := c.session.SessionID
			if id <= 0 || seen[id] {
				t.Errorf("got session id %#x", id)
			}
			seen[id] = true
			_ = c.nc.Close()
		}
	})
	t.Run("16 an address has a maximum number of connections", func(t *testing.T) {
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}}
		const most = 60
		var list []*client
		for range most + 1 {
			nc, err := from.Dial("tcp", member.ZooKeeper)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			list = append(list, &client{t: t, nc: nc})
		}
		list[most].expectClosed()
		if list[most-1].handshake(jute.ConnectRequest{Timeout: 4000}) == nil {
			t.Error("a connection within the limit was closed")
		}
	})
	t.Run("15 a connection without a connect request is closed", func(t *testing.T) {
		const limit = 200 * time.Millisecond
		address := serve(t, zkapi.New(zkapi.Config{Sessions: lease.New(lease.Config{}), ConnectTimeout: limit}))
		start := time.Now()
		dialAt(t, address).expectClosed()
		if after := time.Since(start); after < limit {
			t.Errorf("connection closed after %v, before the limit of %v", after, limit)
		}
	})
}
