package zkapi_test

import (
	"fmt"
	"math"
	"net"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// serve serves srv on a free port until the test ends.
func serve(t *testing.T, srv *zkapi.Server) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(l) }()
	t.Cleanup(func() {
		srv.Close()
		if err := <-served; err != nil {
			t.Errorf("Serve returned %v", err)
		}
	})
	return l.Addr().String()
}

// Drain answers the accepted requests, executes no others, and closes the connections, even if a client
// keeps sending: as many writes are answered as executed. Idle connections and those without a session are
// closed at once, and new ones are rejected.
func TestDrainAnswersAcceptedRequestsOnly(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	srv := zkapi.New(zkapi.Config{
		Store: m.Store, Sessions: m.Sessions,
		ConnectTimeout: 2 * testTimeout, MaxSessionTimeout: 2 * testTimeout, // no connection may time out in this test
	})
	address := serve(t, srv)
	busy, idle, noSession := dialAt(t, address), dialAt(t, address), dialAt(t, address)
	busy.handshake(jute.ConnectRequest{Timeout: math.MaxInt32})
	idle.handshake(jute.ConnectRequest{Timeout: math.MaxInt32})
	busy.do(create("/drain", jute.FlagPersistent), znode.OK)

	stop, sent := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(sent)
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
			}
			q := jute.Request{Xid: int32(i + 2), Operation: create(fmt.Sprint("/drain/", i), jute.FlagPersistent)}
			if _, err := busy.nc.Write(q.Append(nil)); err != nil {
				return
			}
		}
	}()
	answered := 0
	for ; answered < 100; answered++ {
		busy.nextReply(jute.OpCreate2)
	}
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		srv.Drain(t.Context())
	}()
	for {
		frame := busy.readFrame()
		if frame == nil {
			break
		}
		answered++
	}
	close(stop)
	<-sent
	_ = busy.nc.Close()
	idle.expectClosed()
	noSession.expectClosed()
	<-drained
	var executed int
	m.Store.View(func(tree *znode.Tree, _ int64) {
		n, _ := tree.Get("/drain")
		executed = len(n.ChildNames())
	})
	if executed != answered {
		t.Errorf("%d creates were executed, but %d answered", executed, answered)
	}
	if nc, err := net.Dial("tcp", address); err == nil {
		_ = nc.Close()
		t.Error("the server still accepts connections after Drain")
	}
	if _, _, ok := m.Sessions.GetLocal(lease.ID(idle.session.SessionID)); !ok {
		t.Error("the session has ended")
	}
}
