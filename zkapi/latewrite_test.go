package zkapi_test

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

func TestConnectionEndsWithItsSessionOrItsStore(t *testing.T) {
	m := membertest.StartOne(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	// The server gets no confirmations, so the timeout must outlast the test.
	srv := zkapi.New(zkapi.Config{Store: m.Store, Sessions: m.Sessions, MinSessionTimeout: time.Hour, MaxSessionTimeout: time.Hour})
	var serving sync.WaitGroup
	serving.Go(func() { _ = srv.Serve(listener) }) // the clients below notice an error
	defer serving.Wait()
	defer srv.Close()
	open := func() *client {
		c := dialAt(t, listener.Addr().String())
		if c.handshake(jute.ConnectRequest{}) == nil {
			t.Fatal("could not open a session")
		}
		return c
	}

	c := open()
	if _, err := m.Sessions.Close(t.Context(), znode.SessionID(c.session.SessionID), znode.Owner{}); err != nil {
		t.Fatal(err)
	}
	c.expectClosed()

	c = open()
	if _, err := m.Sessions.Attach(t.Context(), znode.SessionID(c.session.SessionID), 1, 0, znode.Origin{}); err != nil {
		t.Fatal(err)
	}
	c.expectClosed()

	c = open()
	membertest.MoveUnseen(t, m, znode.SessionID(c.session.SessionID), 2)
	c.send(jute.Request{Operation: create("/late", jute.FlagPersistent)})
	c.expectClosed()
	if err := m.Store.Barrier(membertest.StepContext(t)); err != nil {
		t.Fatal(err)
	}
	c = open()
	c.do(get(jute.OpExists, "/late", false), znode.ErrNoNode) // the write of the earlier connection has had no effect

	m.Close()
	c.send(jute.Request{Operation: jute.Operation{Op: jute.OpSync, Path: "/"}})
	c.expectClosed() // the member's own tree is not enough for a sync
}
