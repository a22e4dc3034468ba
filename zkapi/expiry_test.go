package zkapi_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// Tests of short sessions start again if the machine paused for so long that the session expired.

// shortSession requests a session with the shortest timeout.
var shortSession = jute.ConnectRequest{Timeout: int32(minTimeout / time.Millisecond), HasReadOnly: true}

// TestExpiry lets one client fall silent, while another only sends pings. It shows statements 8, 24, 98, 99,
// 100 of zkapi/STATEMENTS.md.
func TestExpiry(t *testing.T) {
	emptyTree(t)
	t.Parallel()
	watcher := connect(t)
	watcher.do(create("/expiry", 0), znode.OK)
	watcher.call(jute.Request{Operation: jute.Operation{Op: jute.OpAddWatch, Path: "/expiry"}, Mode: 1})
	var silent *client
	var last time.Time
	for created := false; !created; {
		silent, _ = openSession(t, shortSession)
		last = time.Now()
		silent.send(jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{
			create("/expiry/1", jute.FlagEphemeral), create("/expiry/2", jute.FlagEphemeral),
		}})
		r, ok := silent.readReply(jute.OpMulti)
		created = ok && r.Code == znode.OK
	}
	var deleted []jute.Reply
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for ; len(deleted) < 2; <-ticker.C {
		watcher.send(jute.Request{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}})
		for r := watcher.nextReply(jute.OpPing); r.Xid == jute.XidEvent; r = watcher.nextReply(jute.OpPing) {
			if r.Event == watch.NodeDeleted {
				deleted = append(deleted, r)
			}
		}
		if time.Since(last) > testTimeout {
			t.Fatal("the ephemerals of the silent session were not deleted")
		}
	}
	after := time.Since(last)
	t.Logf("98: a session with a timeout of %v ended after %v", minTimeout, after)
	if after < minTimeout || deleted[0].Zxid != deleted[1].Zxid {
		t.Errorf("98, 99: after %v: events %+v; want both at one zxid, after the timeout", after, deleted)
	}
	_, _ = silent.nc.Write((&jute.Request{Xid: 2, Operation: create("/expiry/late", 0)}).Append(nil)) // fails if the connection is closed already
	silent.expectClosed()
	watcher.do(get(jute.OpExists, "/expiry/late", false), znode.ErrNoNode)
	renewal := shortSession
	renewal.SessionID, renewal.Password = silent.session.SessionID, silent.session.Password[:]
	if again, _ := openSession(t, renewal); again.session.SessionID != 0 || again.session.Timeout != 0 {
		t.Errorf("8: renewing an expired session returned %+v", again.session)
	}
}

// TestPingsAndReadsKeepSession sends only reads, or only pings, for longer than the timeout. It shows
// statement 97.
func TestPingsAndReadsKeepSession(t *testing.T) {
	for name, q := range map[string]jute.Request{
		"reads": {Xid: 1, Operation: get(jute.OpExists, "/", false)},
		"pings": {Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for kept := false; !kept; {
				var silent time.Duration
				if kept, silent = survives(t, q, minTimeout/8, 12); !kept && silent < minTimeout/2 {
					t.Fatalf("connection closed %v after the last request; the timeout is %v", silent, minTimeout)
				}
			}
		})
	}
}

// A client that was silent for most of its timeout is still served.
func TestSilentClientKeepsItsConnection(t *testing.T) {
	t.Parallel()
	const tries = 5
	for range tries {
		if kept, _ := survives(t, jute.Request{Xid: 1, Operation: get(jute.OpExists, "/", false)}, 4*minTimeout/5, 1); kept {
			return
		}
	}
	t.Errorf("in %d tries, the connection closed before four fifths of the timeout", tries)
}

// survives opens a short session and sends requests, with a pause before each. It reports whether all were
// answered. If not, it returns how long the client had been silent when the connection closed.
func survives(t *testing.T, q jute.Request, pause time.Duration, requests int) (kept bool, silent time.Duration) {
	t.Helper()
	last := time.Now()
	c, _ := openSession(t, shortSession)
	for range requests {
		<-time.After(pause)
		sent := time.Now()
		_, _ = c.nc.Write(q.Append(nil)) // if this fails, so does readReply
		r, ok := c.readReply(q.Op)
		if !ok {
			return false, time.Since(last)
		}
		if r.Code != znode.OK {
			t.Fatalf("request failed: %+v", r)
		}
		last = sent
	}
	return true, 0
}
