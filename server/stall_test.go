package server

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The leader continues to send heartbeats, so raft alone would keep it for ever.
func TestBlockedLeaderIsReplacedAndNamed(t *testing.T) {
	t.Parallel()
	for name, block := range map[string]func(m *member, wait func()){
		"the mutex of the tree": func(m *member, wait func()) {
			m.store.Watches(func(*znode.Tree, *watch.Table, int64) { wait() })
		},
		"the mutex of the store": func(m *member, wait func()) { blockStore(t, m, wait) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sick, others := startThree(t)
			quorumtest.Eventually(t, "the leader has checked its tree", func() bool { return sick.store.Verdict().Revision > 0 })
			blocked, release := make(chan struct{}), make(chan struct{})
			resume := sync.OnceFunc(func() { close(release) })
			defer resume()
			go block(sick, func() {
				close(blocked)
				<-release
			})
			<-blocked

			for i, m := range others {
				waitForAnswer(t, m, fmt.Sprintf("POST /v1/locks/a%d/acquire?ttl=1m&request_id=0123456789abcdef%[1]d", i), `200 `, `"token"`)
			}
			waitForAnswer(t, sick, "GET /readyz", "503 ", `"reason":"stalled"`, `"member":"`+sick.cfg.Name)
			waitForAnswer(t, sick, "GET /metrics", "200 ", "\nlockkeeper_server_stalled 1\n")
			waitForAnswer(t, sick, "POST /v1/locks/b/acquire?ttl=1m", "503 ", "makes no progress", `"revision":`)
			waitForAnswer(t, sick, "GET /v1/status", "503 ", "makes no progress") // so that "lockkeeper status" asks the next member
			waitForAnswer(t, sick, "DELETE /v1/members/"+sick.cfg.Name, "503 ", "makes no progress")
			for _, m := range others {
				waitForAnswer(t, m, "GET /readyz", "200 ")
				quorumtest.Eventually(t, "a notice names the former leader", func() bool {
					list, _ := m.noticeWatch.notices()
					return slices.ContainsFunc(list, func(n notice.Notice) bool { return n.Kind == notice.LeaderStalled && n.Member == sick.cfg.Name })
				})
			}

			resume()
			waitForAnswer(t, sick, "GET /readyz", "200 ")
			waitForAnswer(t, sick, "GET /metrics", "200 ", "\nlockkeeper_server_stalled 0\n")
			waitForAnswer(t, sick, "POST /v1/locks/a0/acquire?ttl=1m", "423 ")
		})
	}
}

// A client repeats its request at each new leader. Without a growing limit, no leader would ever finish it.
func TestRequestThatKeepsEveryLeaderBusyCompletes(t *testing.T) {
	t.Parallel()
	leader, others := startThree(t)
	members := append(others, leader)
	const mostLeaders = 6 // each member doubles its own limit, and one that was busy has missed a stall
	for i := range mostLeaders {
		waitForAnswer(t, leader, fmt.Sprintf("POST /v1/locks/a%d/acquire?ttl=1m&request_id=0123456789abcdef%[1]d", i), "200 ")
		busy, term := membertest.Context(t, 3*leader.cfg.stallLimit()/2), leader.quorum.Term()
		go blockStore(t, leader, func() { <-busy.Done() })
		next := -1
		quorumtest.Eventually(t, "the request is done, or another member leads", func() bool {
			next = slices.IndexFunc(members, func(m *member) bool { return m.quorum.IsLeader() && m.quorum.Term() > term })
			return next >= 0 || busy.Err() != nil
		})
		if next < 0 {
			return
		}
		leader = members[next]
	}
	t.Errorf("%d leaders were replaced before they had finished the request", mostLeaders)
}

// The timeouts of these clients are so long that they would not leave by themselves.
func TestStalledFollowerDisconnectsItsClients(t *testing.T) {
	t.Parallel()
	leader, followers := startThree(t)
	sick := followers[0]
	waitForAnswer(t, leader, "POST /v1/locks/a/acquire?ttl=10m&request_id=0123456789abcdef", "200 ")
	ended := make(chan string, 3)
	var blocking atomic.Bool
	go func() {
		var answer string
		for !blocking.Load() && t.Context().Err() == nil { // on a starved machine, the first requests can fail
			answer = send(t, sick, "POST /v1/locks/a/acquire?ttl=10m&wait=5m", 0)
		}
		ended <- fmt.Sprint("the wait has ended: ", strings.Contains(answer, `"code":"shutting_down"`) && strings.Contains(answer, "no progress"))
	}()
	waitForAnswer(t, sick, "GET /metrics", "\nlockkeeper_http_waiting 1\n")
	stream, _, err := websocket.Dial(t.Context(), "http://"+sick.cfg.HTTPListen+"/v1/stream",
		&websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err == nil {
		err = stream.Write(t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1}))
	}
	if err == nil {
		_, _, err = stream.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _, err := stream.Read(t.Context())
		ended <- fmt.Sprint("the stream is broken: ", websocket.CloseStatus(err) == -1)
	}()
	conn, events, err := zk.Connect([]string{sick.addresses.ZooKeeper}, 10*time.Minute, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for (<-events).State != zk.StateHasSession {
	}
	go func() {
		ended <- fmt.Sprint("ZooKeeper's client is disconnected: ", (<-events).State == zk.StateDisconnected)
	}()

	release := make(chan struct{})
	defer close(release)
	blocking.Store(true)
	go blockStore(t, sick, func() { <-release })
	for range cap(ended) {
		if result := membertest.Receive(t, "the end of a client", ended); !strings.HasSuffix(result, "true") {
			t.Error(result)
		}
	}
}

// blockStore makes the apply loop call wait with the store's mutex held.
func blockStore(t *testing.T, m *member, wait func()) {
	check := &znode.Request{Ops: []znode.Op{{Kind: znode.OpCheck, Path: "/", Version: -1}}}
	if err := m.store.Start(check, func(znode.Outcome, error) { wait() }); err != nil {
		t.Error(err)
	}
}

// startThree runs a cluster of three members until the test ends.
func startThree(t *testing.T) (leader *member, followers []*member) {
	t.Helper()
	return startCluster(t, 3)
}

// startCluster runs a cluster of n members until the test ends.
func startCluster(t *testing.T, n int) (leader *member, followers []*member) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ports, founders := freeport.Ports(t, 4*n), map[string]string{}
	var members []*member
	for i := range n {
		address := func(k int) string { return fmt.Sprintf("127.0.0.1:%d", ports[4*i+k]) }
		cfg := DefaultConfig()
		cfg.Name, cfg.DataDir, cfg.Logger = fmt.Sprint("m", i), t.TempDir(), slog.New(slog.DiscardHandler)
		cfg.HTTPListen, cfg.ClientListen, cfg.PeerListen, cfg.ZooKeeperListen = address(0), address(1), address(2), address(3)
		cfg.ZooKeeper.MaxSessionTimeout = 10 * time.Minute
		cfg.InitialCluster, founders[cfg.Name] = founders, cfg.AdvertisePeerURL()
		members = append(members, newMember(cfg))
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	ready := make(chan Addresses, len(members))
	for _, m := range members {
		running.Go(func() {
			defer close(m.closed)
			if err := m.run(ctx, func(a Addresses) { ready <- a }); err != nil {
				t.Errorf("run %s: %v", m.cfg.Name, err)
			}
		})
	}
	quorumtest.Eventually(t, "all members have started", func() bool { return len(ready) == len(members) })
	for _, m := range members {
		<-ready
		waitForAnswer(t, m, "GET /readyz", "200 ")
	}
	at := -1
	quorumtest.Eventually(t, "a member leads", func() bool {
		at = slices.IndexFunc(members, func(m *member) bool { return m.quorum.IsLeader() })
		return at >= 0
	})
	leader = members[at]
	return leader, slices.Delete(members, at, at+1)
}

// waitForAnswer repeats a request until its answer contains all parts.
func waitForAnswer(t *testing.T, m *member, request string, parts ...string) {
	t.Helper()
	quorumtest.Eventually(t, fmt.Sprintf("%s answers %s with %q", m.cfg.Name, request, parts), func() bool {
		answer := send(t, m, request, 2*time.Second)
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(answer, part) })
	})
}

// send returns the status of the answer to a request such as "GET /readyz", a space and the body; or "" without an answer.
func send(t *testing.T, m *member, request string, timeout time.Duration) string {
	method, path, _ := strings.Cut(request, " ")
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout}
	resp, err := httpcall.Send(t.Context(), httpcall.Request{Method: method, URL: "http://" + m.cfg.HTTPListen + path, Via: client.Do})
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d %s", resp.StatusCode, resp.Body)
}
