package zkapi_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const systemError znode.Code = -1

// awaitWarning waits until a member has logged a warning about a flag.
func awaitWarning(t *testing.T, flag string) {
	t.Helper()
	for end := time.Now().Add(testTimeout); !strings.Contains(memberLog.String(), "flag=--"+flag+" "); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the log does not name --%s", flag)
		}
	}
}

func TestEachFrameHasItsOwnTLSRecord(t *testing.T) {
	c := protectedMember.Use(t).dialTLS(t, "").open()
	const pings = 2000 // their records exceed the member's buffer
	c.write(slices.Repeat((&jute.Request{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}}).Append(nil), pings))
	record := make([]byte, 1<<16)
	for i := range pings {
		n, err := c.nc.Read(record) // returns the data of one record
		if err != nil || n != 4+int(binary.BigEndian.Uint32(record)) {
			t.Fatalf("record %d has %d bytes, %v; want one frame", i, n, err)
		}
	}
}

func TestACLsAreBounded(t *testing.T) {
	emptyTree(t)
	withACL := func(path, scheme string, entries int) jute.Operation {
		o := create(path, 0)
		o.ACL = slices.Clone(znode.OpenACL)
		for i := range entries - 1 {
			o.ACL = append(o.ACL, znode.ACL{Perms: znode.PermAll, Scheme: scheme, ID: fmt.Sprint(i, ":x")})
		}
		return o
	}
	c := connect(t)
	c.do(withACL("/longest", "digest", zkapi.DefaultMaxACLEntries), znode.OK)
	tooLong := withACL("/too-long", "digest", zkapi.DefaultMaxACLEntries+1)
	c.do(tooLong, znode.ErrInvalidACL)
	c.do(jute.Operation{Op: jute.OpSetACL, Path: "/longest", ACL: tooLong.ACL, Version: -1}, znode.ErrInvalidACL)
	awaitWarning(t, "zookeeper-max-acl-entries")

	// An entry of the scheme auth counts once for each identity.
	c.auth("a:x")
	c.auth(strings.Repeat("b", 8000) + ":x")
	c.do(withACL("/expanded", "auth", zkapi.DefaultMaxACLEntries/2+1), znode.ErrInvalidACL)
	c.do(withACL("/expanded", "auth", zkapi.DefaultMaxACLEntries/2), znode.OK)
	var ops []jute.Operation
	for i := range 1000 {
		ops = append(ops, withACL(fmt.Sprint("/grown-", i), "auth", 2))
	}
	r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: ops})
	if !slices.ContainsFunc(r.Results, func(r jute.Reply) bool { return r.Code == znode.ErrInvalidACL }) {
		t.Error("a multi whose ACLs grow to 8 MB is not rejected")
	}

	// No client of a member without accounts could satisfy this ACL.
	c.do(withACL("/account", znode.AccountScheme, 2), znode.ErrInvalidACL)
	protectedMember.Use(t).asSuper(t).do(withACL("/account-acl", znode.AccountScheme, 2), znode.OK)
}

func TestCredentialsAreBounded(t *testing.T) {
	c := connect(t)
	for range 200 {
		c.auth("same:password")
	}
	n := 0
	for c.logIn(fmt.Sprint("user:", n)) == znode.OK {
		if n++; n > zkapi.DefaultMaxAuth/64 {
			t.Fatalf("%d credentials are accepted", n)
		}
	}
	if n < 100 {
		t.Errorf("only %d credentials are accepted", n)
	}
	awaitWarning(t, "zookeeper-max-auth-bytes")
}

func TestWatchesAreBounded(t *testing.T) {
	const perConnection, total = 1500, 2000 // watches; more than a closing connection removes in one step
	path := func(i int) string { return fmt.Sprintf("/%05d", i) }
	size := int(watch.Size(path(0)))
	at, stop, err := startMember(func(cfg *server.Config) {
		cfg.ZooKeeper.MaxWatchBytes, cfg.ZooKeeper.MaxTotalWatchBytes = perConnection*size, total*size
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
	// fill sets watches until one is rejected, and returns their number.
	fill := func(c *client, from int) int {
		for i := from; i <= total; i++ {
			if c.call(jute.Request{Operation: get(jute.OpExists, path(i), true)}).Code == systemError {
				return i
			}
		}
		t.Fatal("no watch is rejected")
		return 0
	}
	a, b, c := dialAt(t, at.ZooKeeper).open(), dialAt(t, at.ZooKeeper).open(), dialAt(t, at.ZooKeeper).open()
	if n := fill(a, 0); n != perConnection {
		t.Fatalf("one connection has %d watches, want %d", n, perConnection)
	}
	awaitWarning(t, "zookeeper-max-watch-bytes")
	a.do(jute.Operation{Op: jute.OpAddWatch, Path: path(total)}, systemError)
	a.do(get(jute.OpExists, path(0), true), znode.ErrNoNode) // the path is watched already
	a.do(create(path(0), 0), znode.OK)
	if len(a.events) != 1 {
		t.Errorf("events: %v; want one", a.events)
	}
	a.do(get(jute.OpExists, path(total), true), znode.ErrNoNode) // the event has made room

	if n := fill(b, 0); n != total-perConnection {
		t.Fatalf("a second connection has %d watches, want %d", n, total-perConnection)
	}
	awaitWarning(t, "zookeeper-max-total-watch-bytes")
	c.do(get(jute.OpGetData, path(0), true), znode.OK) // a few watches always fit

	// Clients ignore an error of setWatches, so the connection must end.
	a.send(jute.Request{
		Xid: jute.XidSetWatches, Operation: jute.Operation{Op: jute.OpSetWatches}, Watches: watch.Lists{Exist: []string{"/more1"}},
	})
	a.expectClosed()
	for n, end := 0, time.Now().Add(testTimeout); n < perConnection; n = fill(b, n) {
		if time.Now().After(end) {
			t.Fatalf("after the first connection has ended, the second has %d watches, want %d", n, perConnection)
		}
	}
}
