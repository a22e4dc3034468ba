//go:build linux

package zkclients

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// quietLog discards go-zookeeper's log.
type quietLog struct{}

// Printf is part of zk.Logger.
func (quietLog) Printf(string, ...any) {}

// dial connects go-zookeeper to one member and waits for the session. The connection closes when the test
// ends.
func dial(t *testing.T, m *clustertest.Member) *zk.Conn {
	t.Helper()
	c, events, err := zk.Connect([]string{m.ZooKeeper}, 10*time.Second, zk.WithLogger(quietLog{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	end := time.After(waitTimeout)
	for {
		select {
		case e := <-events:
			if e.State == zk.StateHasSession {
				return c
			}
		case <-end:
			t.Fatalf("no session at %s after %v", m.Name, waitTimeout)
		}
	}
}

// ownLockNode returns the path and the czxid of the lock's child znode that belongs to the connection's
// session.
func ownLockNode(t *testing.T, c *zk.Conn, dir string) (path string, czxid int64) {
	t.Helper()
	names, _, err := c.Children(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		_, s, err := c.Get(dir + "/" + name)
		if err == nil && s.EphemeralOwner == c.SessionID() {
			return dir + "/" + name, s.Czxid
		}
	}
	t.Fatalf("none of the znodes %v belongs to the session", names)
	return "", 0
}

// A goLock is go-zookeeper's Lock, acquired in the background.
type goLock struct {
	*zk.Lock
	result chan error // of Lock
}

// startGoLock starts to acquire go-zookeeper's lock at a path.
func startGoLock(c *zk.Conn, path string) *goLock {
	l := &goLock{zk.NewLock(c, path, zk.WorldACL(zk.PermAll)), make(chan error, 1)}
	go func() { l.result <- l.LockWithData([]byte("go")) }() // returns when the connection closes, at the latest
	return l
}

// checkWaiting fails the test if Lock has returned.
func (l *goLock) checkWaiting(t *testing.T) {
	t.Helper()
	select {
	case err := <-l.result:
		t.Fatalf("go-zookeeper's Lock returns %v; want it to wait", err)
	default:
	}
}

// wait waits until the client has the lock.
func (l *goLock) wait(t *testing.T) {
	t.Helper()
	select {
	case err := <-l.result:
		if err != nil {
			t.Fatalf("go-zookeeper's Lock: %v", err)
		}
	case <-time.After(waitTimeout):
		t.Fatalf("go-zookeeper's Lock does not return in %v", waitTimeout)
	}
}

func (l *goLock) release(t *testing.T) {
	t.Helper()
	if err := l.Unlock(); err != nil {
		t.Fatalf("go-zookeeper's Unlock: %v", err)
	}
}

// checkNoChildren fails the test if a lock's znode has children.
func checkNoChildren(t *testing.T, c *zk.Conn, dir string) {
	t.Helper()
	if names, _, err := c.Children(dir); err != nil && !errors.Is(err, zk.ErrNoNode) || len(names) != 0 {
		t.Errorf("%s has the children %q, %v; want none", dir, names, err)
	}
}

func TestGoZooKeeper(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	a, b := dial(t, cluster.Members[0]), dial(t, cluster.Members[1])
	t.Run("one lock at two members", func(t *testing.T) {
		x, y := zk.NewLock(a, "/go/lock", zk.WorldACL(zk.PermAll)), zk.NewLock(b, "/go/lock", zk.WorldACL(zk.PermAll))
		if err := x.Lock(); err != nil {
			t.Fatal(err)
		}
		result := make(chan error, 1)
		go func() { result <- y.Lock() }()
		clustertest.Eventually(t, waitTimeout, "the second client is in the queue", func() bool {
			names, _, err := a.Children("/go/lock")
			return err == nil && len(names) == 2
		})
		select {
		case err := <-result:
			t.Fatalf("the second client does not wait for the first: %v", err)
		default:
		}
		if err := x.Unlock(); err != nil {
			t.Fatal(err)
		}
		if err := <-result; err != nil {
			t.Fatal(err)
		}
		if err := y.Unlock(); err != nil {
			t.Error(err)
		}
	})
	t.Run("multi, watches, auth", func(t *testing.T) {
		results, err := a.Multi(
			&zk.CreateRequest{Path: "/go/multi", Acl: zk.WorldACL(zk.PermAll)},
			&zk.SetDataRequest{Path: "/go/multi", Data: []byte("x"), Version: 0},
		)
		if err != nil || len(results) != 2 || results[1].Stat.Version != 1 {
			t.Fatalf("multi returns %+v, %v", results, err)
		}
		_, _, changed, err := a.GetW("/go/multi")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Sync("/go/multi"); err != nil {
			t.Fatal(err)
		}
		if _, err := b.Set("/go/multi", []byte("y"), 1); err != nil {
			t.Fatal(err)
		}
		select {
		case e := <-changed:
			if e.Type != zk.EventNodeDataChanged || e.Path != "/go/multi" {
				t.Errorf("the watch reports %+v", e)
			}
		case <-time.After(waitTimeout):
			t.Error("the watch reports no event")
		}
		if err := a.AddAuth("digest", []byte("user:password")); err != nil {
			t.Error(err)
		}
		if _, err := a.Create("/go/secret", nil, 0, zk.DigestACL(zk.PermAll, "user", "password")); err != nil {
			t.Error(err)
		}
		if _, err := b.Sync("/go/secret"); err != nil {
			t.Error(err)
		}
		if _, _, err := b.Get("/go/secret"); !errors.Is(err, zk.ErrNoAuth) {
			t.Errorf("get without the credentials: %v; want ErrNoAuth", err)
		}
	})
	t.Run("four-letter words", func(t *testing.T) {
		stats, ok := zk.FLWSrvr([]string{cluster.Members[0].ZooKeeper}, waitTimeout)
		if !ok || stats[0].Error != nil || stats[0].Mode == zk.ModeUnknown {
			t.Errorf("srvr returns %+v", stats[0])
		}
		// FLWCons also returns false, because it cannot parse the line of its own connection, which has no
		// session.
		if clients, _ := zk.FLWCons([]string{cluster.Members[0].ZooKeeper}, waitTimeout); clients[0].Error != nil || clients[0].Clients[0].SessionID != a.SessionID() {
			t.Errorf("cons returns %+v", clients[0])
		}
		if ruok := zk.FLWRuok([]string{cluster.Members[0].ZooKeeper}, waitTimeout); !ruok[0] {
			t.Error("ruok does not return imok")
		}
	})
	t.Run("a session continues at another member", func(t *testing.T) {
		c, _, err := zk.Connect(strings.Split(connectString(cluster), ","), 10*time.Second, zk.WithLogger(quietLog{}))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Create("/go/ephemeral", nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
		session, at := c.SessionID(), c.Server()
		at = strings.Replace(at, "localhost", "127.0.0.1", 1)
		i := slices.IndexFunc(cluster.Members, func(m *clustertest.Member) bool { return m.ZooKeeper == at })
		if i < 0 {
			t.Fatalf("the client is connected to %q, which is no member", at)
		}
		cluster.Members[i].Kill(t)
		clustertest.Eventually(t, waitTimeout, "the session continues at another member", func() bool {
			_, s, err := c.Exists("/go/ephemeral")
			return err == nil && s.EphemeralOwner == session && c.SessionID() == session && c.Server() != at
		})
	})
}
