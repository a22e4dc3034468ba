package server_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestDrainDelayOfEveryReadyMember stops a member that has just joined, as soon as /readyz reports it as ready. The first
// member's peer address leads to a proxy that rejects its promotion at first: a learner has not compared its data, and is not ready.
func TestDrainDelayOfEveryReadyMember(t *testing.T) {
	t.Parallel()
	first, second := memberConfig(t, "a"), memberConfig(t, "b")
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: first.PeerListen})
	proxy.FlushInterval = -1 // raft's streams send single messages
	var rejections atomic.Int64
	var promote atomic.Bool
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/members/promote/") && !promote.Load() {
			rejections.Add(1)
			http.Error(w, "rejected by the test", http.StatusPreconditionFailed)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		peer.CloseClientConnections()
		peer.Close()
	})
	first.AdvertisePeer = peer.Listener.Addr().String()
	runMember(t, first)
	quorumtest.Eventually(t, "a is ready", func() bool { return readiness(first) == "ready" })

	force := make(chan struct{})
	defer close(force)
	second.Join, second.DrainDelay, second.ForceStop = first.ClientListen, time.Hour, force
	stop, stopped := runMember(t, second)
	quorumtest.Eventually(t, "b asks for its promotion again", func() bool { return rejections.Load() > 2 })
	if readiness(second) == "ready" {
		t.Error("b is ready as a learner")
	}
	promote.Store(true)
	quorumtest.Eventually(t, "b is ready", func() bool { return readiness(second) == "ready" })
	stop()
	quorumtest.Eventually(t, "b reports the shutdown", func() bool {
		select {
		case <-stopped:
			t.Fatal("b stopped without its drain delay")
		default:
		}
		return readiness(second) == "shutting_down"
	})
}

// A client that never finishes its request uses up the drain. The waiter of another client still leaves its queue.
func TestTimedStuckClientLeavesTimeToRemoveWaiters(t *testing.T) {
	cfg := memberConfig(t, "a")
	cfg.DrainTimeout = time.Second
	stop, stopped := runMember(t, cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(cfg) == "ready" })
	const acquire = "POST /v1/locks/a/acquire?ttl=1h&wait=1h&request_id=%d HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n%s\r\n"
	send := func(id, length int, header string) net.Conn {
		conn, err := net.Dial("tcp", cfg.HTTPListen)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		fmt.Fprintf(conn, acquire, id, length, header)
		return conn
	}
	for entries := 1; entries <= 2; entries++ {
		send(entries, 0, "")
		quorumtest.Eventually(t, "the request is in the queue", func() bool { return queueLength(t, cfg, "a") == entries })
	}
	if line, err := bufio.NewReader(send(3, 10, "Expect: 100-continue\r\n")).ReadString('\n'); !strings.Contains(line, "100 Continue") {
		t.Fatalf("the member does not wait for the body: %q, %v", line, err)
	}
	stop()
	<-stopped

	runMember(t, cfg)
	quorumtest.Eventually(t, "the member is ready again", func() bool { return readiness(cfg) == "ready" })
	if n := queueLength(t, cfg, "a"); n != 1 {
		t.Errorf("the queue has %d entries; want only the holder", n)
	}
}

func TestZooKeeperClientsAreServedWhileTheOthersLeave(t *testing.T) {
	t.Parallel()
	cfg := memberConfig(t, "a")
	cfg.DrainTimeout, cfg.ZooKeeperListen = time.Hour, fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	stop, _ := runMember(t, cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(cfg) == "ready" })
	stuck, err := net.Dial("tcp", cfg.HTTPListen)
	if err != nil {
		t.Fatal(err)
	}
	defer stuck.Close()
	fmt.Fprint(stuck, "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\nExpect: 100-continue\r\n\r\n")
	if line, err := bufio.NewReader(stuck).ReadString('\n'); !strings.Contains(line, "100 Continue") {
		t.Fatalf("the member does not wait for the body: %q, %v", line, err)
	}

	stop()
	quorumtest.Eventually(t, "the HTTP listener is closed", func() bool { return readiness(cfg) == "" })
	conn, err := zktest.Dial(cfg.ZooKeeperListen, 10*time.Second, jute.ConnectResponse{}, 0)
	if err != nil {
		t.Fatalf("a ZooKeeper client gets no session: %v", err)
	}
	conn.Close()
}

// queueLength returns the number of a lock's holders and waiters.
func queueLength(t *testing.T, cfg server.Config, name string) int {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + cfg.HTTPListen + "/v1/locks/" + name + "?consistency=linearizable")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var queue struct{ Contenders int }
	if err := json.NewDecoder(resp.Body).Decode(&queue); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("read the queue: %s, %v", resp.Status, err)
	}
	return queue.Contenders
}

// memberConfig returns the settings of a member with free ports on 127.0.0.1 and a temporary data directory.
func memberConfig(t *testing.T, name string) server.Config {
	t.Helper()
	cfg := server.DefaultConfig()
	ports := freeport.Ports(t, 3)
	address := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i]) }
	cfg.Name, cfg.DataDir = name, t.TempDir()
	cfg.HTTPListen, cfg.ClientListen, cfg.PeerListen, cfg.ZooKeeperListen = address(0), address(1), address(2), server.Off
	return cfg
}

// runMember runs a member until stop is called or the test ends. stopped is closed when Run has returned.
func runMember(t *testing.T, cfg server.Config) (stop context.CancelFunc, stopped <-chan struct{}) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // the cleanup waits for it
		defer close(done)
		if err := server.Run(ctx, cfg, nil); err != nil {
			t.Errorf("Run of %s = %v", cfg.Name, err)
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return cancel, done
}

// readiness returns the reason or, without one, the status in the member's answer to GET /readyz. It returns ""
// if there is no answer.
func readiness(cfg server.Config) string {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}
	resp, err := client.Get("http://" + cfg.HTTPListen + "/readyz")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	var answer struct{ Status, Reason string }
	if json.NewDecoder(resp.Body).Decode(&answer) != nil {
		return ""
	}
	if answer.Reason != "" {
		return answer.Reason
	}
	return answer.Status
}
