package server

import (
	"context"
	"io"
	"log"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// openStream returns a stream whose HELLO is answered.
func openStream(t *testing.T, m *member) (*websocket.Conn, error) {
	stream, _, err := websocket.Dial(t.Context(), "http://"+m.cfg.HTTPListen+"/v1/stream",
		&websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = stream.CloseNow() })
	if err := stream.Write(t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})); err != nil {
		return nil, err
	}
	_, _, err = stream.Read(t.Context())
	return stream, err
}

// idleClients connects a stream without a session and a ZooKeeper client, which would not leave by themselves. The channel
// receives the name of each when it is disconnected.
func idleClients(t *testing.T, m *member) <-chan string {
	t.Helper()
	stream, err := openStream(t, m)
	if err != nil {
		t.Fatal(err)
	}
	conn, events, err := zk.Connect([]string{m.addresses.ZooKeeper}, 10*time.Minute, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	for (<-events).State != zk.StateHasSession {
	}
	ended := make(chan string, 2)
	go func() {
		_, _, _ = stream.Read(context.WithoutCancel(t.Context())) // the member sends nothing
		ended <- "the stream"
	}()
	go func() {
		<-events
		ended <- "ZooKeeper's client"
	}()
	return ended
}

func TestClientsDoNotStayAtAMemberWithoutAQuorum(t *testing.T) {
	t.Parallel()
	leader, followers := startThree(t)
	alone := followers[0]
	ended := idleClients(t, alone)
	for _, m := range []*member{leader, followers[1]} {
		alone.quorum.PausePeer(m.quorum.ID())
		m.quorum.PausePeer(alone.quorum.ID())
	}
	for range cap(ended) {
		membertest.Receive(t, "the end of a client", ended)
	}

	// A client without another member can still connect and read, but late, and is not left there either.
	var stream *websocket.Conn
	quorumtest.Eventually(t, "a new stream is answered", func() bool {
		began := time.Now()
		var err error
		if stream, err = openStream(t, alone); err == nil && time.Since(began) < time.Second {
			t.Fatalf("HELLO is answered after %v, before an attempt at another member could win", time.Since(began))
		}
		return err == nil
	})
	waitForAnswer(t, alone, "GET /v1/locks", "200 ")
	ctx := membertest.Context(t, quorumtest.WaitTimeout)
	if _, _, err := stream.Read(ctx); err == nil || ctx.Err() != nil {
		t.Errorf("read of the new stream = %v; want a broken connection", err)
	}
}

func TestElectionDisconnectsNoClient(t *testing.T) {
	t.Parallel()
	leader, followers := startThree(t)
	ended, atLeader := idleClients(t, followers[0]), idleClients(t, leader)
	for _, m := range followers {
		leader.quorum.PausePeer(m.quorum.ID())
		m.quorum.PausePeer(leader.quorum.ID())
	}
	began := time.Now()
	waitForAnswer(t, followers[0], "POST /v1/locks/a/acquire?ttl=1m&request_id=0123456789abcdef", "200 ")
	took := time.Since(began)
	membertest.Receive(t, "the end of a client of the former leader", atLeader) // so the limit has passed
	select {
	case client := <-ended:
		if took < leader.cfg.stallLimit() { // several split votes are no ordinary election
			t.Errorf("%s was disconnected by an election of %v", client, took)
		}
	default:
	}
}

// The client's watches are lost with the old tree, so it would never learn of a change.
func TestReloadOfTheTreeDisconnectsZooKeeperClients(t *testing.T) {
	t.Parallel()
	m, _ := startCluster(t, 1)
	ended := idleClients(t, m)
	m.storeParts().OnReload()
	if client := membertest.Receive(t, "the end of a client", ended); client != "ZooKeeper's client" {
		t.Errorf("%s is disconnected; want ZooKeeper's client", client)
	}
}
