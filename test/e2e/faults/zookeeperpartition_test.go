//go:build linux

package faults

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A zkClient is a ZooKeeper client at the level of the protocol. It records when messages arrive.
type zkClient struct {
	nc        net.Conn
	replies   chan jute.Reply // all replies and events; closed when the connection ends
	lastReply time.Time       // time of the last message; read it after replies is closed
	closedAt  time.Time       // time when the connection ended; likewise
}

// dialZooKeeper opens a session and reads its messages until the connection ends.
func dialZooKeeper(ctx context.Context, t *testing.T, dial clustertest.Dial, m *clustertest.Member, timeout time.Duration) *zkClient {
	t.Helper()
	nc, err := dial(ctx, "tcp", m.ZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	hello := jute.ConnectRequest{Timeout: int32(timeout.Milliseconds())}
	if _, err := nc.Write(hello.Append(nil)); err != nil {
		t.Fatal(err)
	}
	var answer jute.ConnectResponse
	frame, err := readZooKeeperFrame(nc)
	if err == nil {
		err = answer.Decode(frame)
	}
	if err != nil || answer.SessionID == 0 {
		t.Fatalf("the member opened no session: %+v, %v", answer, err)
	}
	c := &zkClient{nc: nc, replies: make(chan jute.Reply, 64)}
	go c.read() // ends with the connection, which the test's cleanup closes
	return c
}

func readZooKeeperFrame(r io.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(head[:]))
	_, err := io.ReadFull(r, frame)
	return frame, err
}

func (c *zkClient) read() {
	defer close(c.replies)
	for {
		frame, err := readZooKeeperFrame(c.nc)
		if err != nil {
			c.closedAt = time.Now()
			return
		}
		c.lastReply = time.Now()
		var r jute.Reply
		if body, err := r.DecodeHeader(frame); err != nil || (r.Xid == jute.XidEvent && r.DecodeBody(0, body) != nil) {
			continue
		}
		c.replies <- r
	}
}

// send sends a request without waiting for its reply.
func (c *zkClient) send(t *testing.T, o jute.Operation) {
	t.Helper()
	if _, err := c.nc.Write((&jute.Request{Xid: 1, Operation: o}).Append(nil)); err != nil {
		t.Fatal(err)
	}
}

// call sends a request and waits for its reply.
func (c *zkClient) call(t *testing.T, o jute.Operation) {
	t.Helper()
	c.send(t, o)
	if r, ok := <-c.replies; !ok || r.Code != znode.OK && r.Code != znode.ErrNodeExists {
		t.Fatalf("%v %s: %+v", o.Op, o.Path, r)
	}
}

// TestZooKeeperClientIsDisconnectedBeforeItsEphemeralIsDeleted isolates the member of a ZooKeeper client that
// owns an ephemeral. The client keeps pinging the isolated member. Its connection must end before a client of
// the majority is notified that the ephemeral is deleted. This shows statement 103 of
// zkapi/STATEMENTS.md.
func TestZooKeeperClientIsDisconnectedBeforeItsEphemeralIsDeleted(t *testing.T) {
	runParallel(t, lightLoad)
	network := clustertest.NewNetwork(t, 3)
	c := clustertest.Start(t, 3, clustertest.Options{Network: network})
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
			defer cancel()
			isolated := c.WaitLeader(t)
			if role == "follower" {
				isolated = c.Others(isolated)[0]
			}
			namespace := network.Members[slices.Index(c.Members, isolated)]
			const timeout = 4 * time.Second
			path := "/cut-" + role
			holder := dialZooKeeper(ctx, t, namespace.Dial, isolated, timeout)
			holder.call(t, jute.Operation{Op: jute.OpCreate, Path: path, ACL: znode.OpenACL, Flags: jute.FlagEphemeral})
			watcher := dialZooKeeper(ctx, t, c.Dial, c.Others(isolated)[0], 4*timeout)
			watcher.send(t, jute.Operation{Op: jute.OpSync, Path: path})
			<-watcher.replies
			watcher.call(t, jute.Operation{Op: jute.OpExists, Path: path, Watch: true})

			network.Disconnect(t, namespace)
			start := time.Now()
			deleted := time.Time{}
			pings := time.NewTicker(timeout / 3)
			defer pings.Stop()
			for replies := holder.replies; deleted.IsZero(); {
				select {
				case _, ok := <-replies:
					if !ok {
						replies = nil
					}
				case e, ok := <-watcher.replies:
					if !ok {
						t.Fatal("the majority closed the watcher's connection")
					}
					if e.Xid == jute.XidEvent {
						if e.Event != watch.NodeDeleted || replies != nil {
							t.Errorf("the watcher got %+v; the holder's connection was still open: %v", e, replies != nil)
						}
						deleted = time.Now()
					}
				case <-pings.C:
					ping := (&jute.Request{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}}).Append(nil)
					_, _ = holder.nc.Write(ping) // the member may have closed the connection
					if _, err := watcher.nc.Write(ping); err != nil {
						t.Fatal(err)
					}
				case <-ctx.Done():
					t.Fatal("the ephemeral was not deleted")
				}
			}
			_ = holder.nc.Close()
			for range holder.replies { // until the reading goroutine has ended
			}
			t.Logf("after the cut: last message to the client at %v, end of its connection at %v, ephemeral deleted at %v",
				holder.lastReply.Sub(start), holder.closedAt.Sub(start), deleted.Sub(start))
			network.Reconnect(t, namespace)
			c.WaitReady(t, c.Members...)
		})
	}
}

// TestJavaClientIsDisconnectedBeforeItsEphemeralIsDeleted isolates the member of a Java client that owns an
// ephemeral. The client must report Disconnected before a client of the majority is notified that the
// ephemeral is deleted. A program with a lock stops its work when it gets that event.
func TestJavaClientIsDisconnectedBeforeItsEphemeralIsDeleted(t *testing.T) {
	runParallel(t, lightLoad)
	program := childtest.Java(t, "testdata/SessionEvents.java")
	network := clustertest.NewNetwork(t, 3)
	c := clustertest.Start(t, 3, clustertest.Options{Network: network})
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			isolated := c.WaitLeader(t)
			if role == "follower" {
				isolated = c.Others(isolated)[0]
			}
			namespace := network.Members[slices.Index(c.Members, isolated)]
			const timeout = 4 * time.Second
			holder := startJavaSessions(t, append(namespace.Exec(), program...), timeout, "/java-"+role, isolated.ZooKeeper)
			path := "/java-" + role + "-0"
			watcher := dialZooKeeper(t.Context(), t, c.Dial, c.Others(isolated)[0], 4*timeout)
			watcher.send(t, jute.Operation{Op: jute.OpSync, Path: path})
			<-watcher.replies
			watcher.call(t, jute.Operation{Op: jute.OpExists, Path: path, Watch: true})

			network.Disconnect(t, namespace)
			start := time.Now()
			var disconnected, deleted time.Duration
			timedOut := time.After(clustertest.WaitTimeout)
			pings := time.NewTicker(timeout)
			defer pings.Stop()
			for deleted == 0 {
				select {
				case line, ok := <-holder.Messages:
					if !ok {
						t.Fatal("the Java program has exited")
					}
					holder.record(t, line)
					if disconnected == 0 && holder.count("Disconnected") > 0 {
						disconnected = time.Since(start)
					}
				case e, ok := <-watcher.replies:
					if !ok {
						t.Fatal("the majority closed the watcher's connection")
					}
					if e.Xid != jute.XidEvent {
						continue
					}
					deleted = time.Since(start)
					if e.Event != watch.NodeDeleted || disconnected == 0 {
						t.Errorf("the watcher got %+v, but the holder had only the events %q", e, holder.events)
					}
				case <-pings.C:
					watcher.send(t, jute.Operation{Op: jute.OpExists, Path: "/"})
				case <-timedOut:
					t.Fatal("the ephemeral was not deleted")
				}
			}
			t.Logf("after the cut: the Java client reported Disconnected at %v, ephemeral deleted at %v", disconnected, deleted)
			network.Reconnect(t, namespace)
			c.WaitReady(t, c.Members...)
			holder.waitUntil(t, "its session has expired", func() bool { return holder.count("Expired") == 1 })
		})
	}
}

// javaSessions are sessions of the plain Java client, in one child process that reports their events.
type javaSessions struct {
	*childtest.Child
	events [][]string // of each session, since all were ready
}

// startJavaSessions opens one session for each list of servers. Session i creates the ephemeral PATH-i and
// watches PATH-watched. It returns when all are ready.
func startJavaSessions(t *testing.T, command []string, timeout time.Duration, path string, lists ...string) *javaSessions {
	t.Helper()
	args := append([]string{strconv.FormatInt(timeout.Milliseconds(), 10), path}, lists...)
	w := &javaSessions{startProgram(t, command, args...), make([][]string, len(lists))}
	w.waitUntil(t, "all sessions are ready", func() bool { return w.count("ready") == len(lists) })
	clear(w.events)
	return w
}

// waitUntil records events until done returns true.
func (w *javaSessions) waitUntil(t *testing.T, condition string, done func() bool) {
	t.Helper()
	timeout := time.After(clustertest.WaitTimeout)
	for !done() {
		select {
		case line, ok := <-w.Messages:
			if !ok {
				t.Fatalf("the Java program exited before this happened: %s; events: %q", condition, w.events)
			}
			w.record(t, line)
		case <-timeout:
			t.Fatalf("timed out waiting until %s; events: %q", condition, w.events)
		}
	}
}

// record records an event from a line such as "0 Disconnected".
func (w *javaSessions) record(t *testing.T, line string) {
	t.Helper()
	number, event, _ := strings.Cut(line, " ")
	i, err := strconv.Atoi(number)
	if err != nil || i >= len(w.events) {
		t.Fatalf("the Java program printed %q", line)
	}
	w.events[i] = append(w.events[i], event)
}

// count returns the number of sessions that had an event.
func (w *javaSessions) count(event string) (n int) {
	for _, events := range w.events {
		if slices.Contains(events, event) {
			n++
		}
	}
	return n
}
