//go:build linux

package faults

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	fewFiles    = 1024 // the crowded member's hard limit
	spareFiles  = 100  // must always remain of fewFiles
	crowdSize   = 2000
	crowdBatch  = 250 // at most so many connections wait for a listener to accept them
	stillServed = 600 // so many waiters, streams or ZooKeeper sessions fit into fewFiles

	crowdPoll       = 100 * time.Millisecond
	fewFilesWarning = "the limit of open files allows fewer connections"
)

// patientFlags keep a member from ending a crowd by a timeout, or by the limit for one address.
var patientFlags = []string{
	"--header-timeout=1h", "--read-timeout=2h", "--idle-timeout=1h", "--stream-silence=1h",
	"--zookeeper-connect-timeout=1h", "--zookeeper-max-session-timeout=1h", "--zookeeper-max-client-cnxns=0",
}

// A crowd is one kind of client in large numbers.
type crowd struct {
	name    string
	address string
	tls     *tls.Config          // nil: the client begins no TLS handshake
	begin   func(net.Conn) error // an error means that the member has refused the client
	metric  string               // counts the clients that the member serves; empty: none
}

func staySilent(net.Conn) error { return nil }

func beginHandshake(conn net.Conn) error {
	_, err := conn.Write([]byte{tlsHandshakeRecord})
	return err
}

func beginWait(conn net.Conn) error {
	_, err := io.WriteString(conn, "POST /v1/locks/rest/acquire?ttl=10m&wait=10m HTTP/1.1\r\nHost: x\r\n\r\n")
	return err
}

func beginStream(conn net.Conn) error {
	s, err := upgradeRawStream(conn)
	if err != nil {
		return err
	}
	if err := s.send(encodeFrames(wire.Frame{Kind: wire.Hello, ID: 1})); err != nil {
		return err
	}
	return s.receive(func(f *wire.Frame) bool { return f.ID == 1 })
}

func beginZooKeeperSession(conn net.Conn) error {
	request := jute.ConnectRequest{Timeout: int32(time.Hour.Milliseconds()), Password: make([]byte, jute.PasswordLen)}
	if _, err := conn.Write(request.Append(nil)); err != nil {
		return err
	}
	_, err := conn.Read(make([]byte, 64))
	return err
}

// gather connects size clients of each crowd, in turns. A connection stays open until the member closes it, or the test
// ends. So the test needs few more files than the member. The listeners have accepted all connections when gather returns.
func gather(t *testing.T, size int, crowds ...crowd) {
	t.Helper()
	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	for left := size * len(crowds); left > 0; left -= crowdBatch {
		forEach(t, min(left, crowdBatch), 32, func(ctx context.Context, i int) error {
			c := crowds[(left-i)%len(crowds)]
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
			if err == nil {
				context.AfterFunc(t.Context(), func() { conn.Close() })
				c.join(conn, &readers)
			}
			return err
		})
		for _, c := range crowds {
			requireAccepting(t, c.address)
		}
	}
}

// join makes conn a client of the crowd. It closes conn if the member refuses the client, and starts a reader that closes
// conn after the member has.
func (c crowd) join(conn net.Conn, readers *sync.WaitGroup) {
	_ = conn.(*net.TCPConn).SetLinger(0) // otherwise the closed connections would occupy most local ports for a minute
	_ = conn.SetDeadline(time.Now().Add(clustertest.WaitTimeout))
	client := conn
	if c.tls != nil {
		client = tls.Client(conn, c.tls)
	}
	if c.begin(client) != nil {
		conn.Close()
		return
	}
	_ = conn.SetDeadline(time.Time{})
	readers.Go(func() {
		defer conn.Close()
		_, _ = io.Copy(io.Discard, conn)
	})
}

func openFilesOf(m *clustertest.Member) int {
	list, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", m.PID())) // a member that has exited fails other checks
	return len(list)
}

// requireSpareFiles fails the test if a member comes close to fewFiles before the test ends.
func requireSpareFiles(t *testing.T, m *clustertest.Member) {
	t.Helper()
	var peak atomic.Int64
	var watcher sync.WaitGroup
	watcher.Go(func() {
		clustertest.PollEvery(t.Context(), crowdPoll, func() bool {
			peak.Store(max(peak.Load(), int64(openFilesOf(m))))
			return false
		})
	})
	t.Cleanup(func() {
		watcher.Wait()
		t.Logf("the member had up to %d open files", peak.Load())
		if peak.Load() > fewFiles-spareFiles {
			t.Errorf("fewer than %d of %d files remained", spareFiles, fewFiles)
		}
	})
}

// requireOK repeats a request, each time on a new connection, until it succeeds. A member refuses new connections in the
// first second of a crowd.
func requireOK(t *testing.T, config *tls.Config, method, url string) {
	t.Helper()
	via := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	clustertest.EventuallyEvery(t, crowdPoll, clustertest.WaitTimeout, method+" "+url+" succeeds", func() bool {
		resp, err := httpcall.Send(t.Context(), httpcall.Request{Method: method, URL: url, Via: via.RoundTrip})
		if err == nil && resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusServiceUnavailable {
			t.Fatalf("%s %s: %s", method, url, resp.Body)
		}
		return err == nil && resp.StatusCode == http.StatusOK
	})
}

// holdByREST acquires the lock for which beginWait waits, and returns the URL of its keepalives.
func holdByREST(t *testing.T, config *tls.Config, m *clustertest.Member) string {
	t.Helper()
	client := clustertest.NewClient(clustertest.ClientOptions{
		Endpoints: []string{m.URL()}, HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: config}},
	})
	defer client.Close()
	hold, err := client.Acquire(t.Context(), "rest", clustertest.Acquire{TTL: 10 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%s/v1/locks/rest/keepalive?session=%s&token=%d", m.URL(), hold.Session, hold.Token)
}

func dialStream(ctx context.Context, config *tls.Config, m *clustertest.Member) (*sdk.Client, error) {
	return sdk.Dial(ctx, []string{m.URL()}, sdk.WithTTL(10*time.Minute),
		sdk.WithHTTPClient(&http.Client{Transport: &http.Transport{TLSClientConfig: config}}))
}

// requireWorkingStreams fails the test unless stillServed clients, each with its own stream, hold a lock at the same time.
func requireWorkingStreams(t *testing.T, config *tls.Config, m *clustertest.Member) {
	t.Helper()
	clients := make([]*sdk.Client, stillServed)
	holds := make([]*sdk.Hold, stillServed)
	defer forEach(t, stillServed, 32, func(ctx context.Context, i int) error {
		if clients[i] == nil {
			return nil
		}
		return clients[i].Close(ctx)
	})
	forEach(t, stillServed, 32, func(ctx context.Context, i int) (err error) {
		ctx, cancel := context.WithTimeout(ctx, clustertest.WaitTimeout)
		defer cancel()
		if clients[i], err = dialStream(ctx, config, m); err == nil {
			holds[i], err = clients[i].Mutex(fmt.Sprint("own/", i)).Lock(ctx)
		}
		return err
	})
	forEach(t, stillServed, 32, func(ctx context.Context, i int) error { return holds[i].Unlock(ctx) })
}

func TestCrowdsStopNoMemberWithFewFiles(t *testing.T) {
	t.Parallel()
	withAndWithoutTLS(t, heavyLoad, testCrowds)
}

func testCrowds(t *testing.T, protected bool) {
	options := clustertest.Options{Protected: protected, Flags: patientFlags}
	if protected {
		options.Flags = append([]string{"--anonymous=user"}, patientFlags...)
	}
	c := clustertest.Start(t, 1, options)
	var config *tls.Config
	if protected {
		config = &tls.Config{RootCAs: c.Roots(t), ServerName: "127.0.0.1", CurvePreferences: []tls.CurveID{tls.X25519}}
	}
	m, status := c.Members[0], freeAddress(t)
	m.Stop(t)
	m.LimitOpenFiles(fewFiles)
	m.AddFlags("--status-listen", status)
	m.Restart(t)
	c.WaitReady(t, m)

	keepalive := holdByREST(t, config, m)
	stream, err := dialStream(t.Context(), config, m)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close(t.Context())
	hold, err := stream.Mutex("stream").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	requireService := func(t *testing.T) {
		t.Helper()
		requireOK(t, config, http.MethodPost, keepalive)
		requireOK(t, config, http.MethodGet, m.URL()+"/healthz")
		requireOK(t, nil, http.MethodGet, "http://"+status+"/healthz")
		c.MustRun(t, "status", "--endpoints", memberhttp.SocketPrefix+filepath.Join(m.DataDir, "admin.sock"))
	}

	crowds := []crowd{
		{"silent connections to the status listener", status, nil, staySilent, ""},
		{"silent connections", m.HTTP, nil, staySilent, ""},
		{"waiters", m.HTTP, config, beginWait, "lockkeeper_http_waiting"},
		{"streams", m.HTTP, config, beginStream, "lockkeeper_stream_open"},
		{"ZooKeeper sessions", m.ZooKeeper, config, beginZooKeeperSession, "lockkeeper_zookeeper_connections"},
	}
	if protected {
		crowds[0] = crowd{"unfinished handshakes", m.HTTP, nil, beginHandshake, ""} // the status listener has no TLS
	}
	requireSpareFiles(t, m)
	awaitCalm := func() {
		clustertest.EventuallyEvery(t, crowdPoll, clustertest.WaitTimeout, "the crowd has left", func() bool {
			return openFilesOf(m) < spareFiles
		})
	}
	for _, crowd := range crowds { // the last ones show that the earlier ones have returned their part of the budget
		t.Run(crowd.name, func(t *testing.T) {
			gather(t, crowdSize, crowd)
			clustertest.EventuallyEvery(t, crowdPoll, clustertest.WaitTimeout, "the member serves a part of the crowd", func() bool {
				return crowd.metric == "" || c.Metric(t, m, crowd.metric) >= stillServed
			})
			requireService(t)
		})
		awaitCalm()
	}
	added := clustertest.NewMember(t, "m2", "--join", m.Client)
	t.Run("all at once", func(t *testing.T) {
		gather(t, crowdSize, crowds...)
		requireService(t)
		requireAccepting(t, m.Client)
		requireAccepting(t, m.Peer)
		if !protected { // the cluster has no certificate for a second member
			added.Restart(t)
			c.WaitReady(t, added)
			requireService(t)
		}
	})
	awaitCalm()

	if err := hold.Unlock(t.Context()); err != nil {
		t.Errorf("the holder with a stream: %v", err)
	}
	requireWorkingStreams(t, config, m)
}

func TestCrowdLeavesFilesToAMemberThatWaitsForOtherFounders(t *testing.T) {
	runParallel(t, lightLoad)
	m := clustertest.NewMember(t, "m1")
	m.LimitOpenFiles(fewFiles)
	startLoneFounder(t, m)
	requireSpareFiles(t, m)
	gather(t, crowdSize, crowd{address: m.HTTP, begin: staySilent})
	requireOK(t, nil, http.MethodGet, m.URL()+"/healthz")
}

func TestWaitersLeaveATenthOfMaxConnsToKeepalives(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{Flags: append([]string{"--max-conns=50", "--max-waiting=50"}, patientFlags...)})
	m := c.Members[0]
	keepalive := holdByREST(t, nil, m)
	clustertest.Eventually(t, clustertest.WaitTimeout, "45 requests wait", func() bool {
		gather(t, 60, crowd{address: m.HTTP, begin: beginWait})
		return c.Metric(t, m, "lockkeeper_http_waiting") >= 45
	})
	requireOK(t, nil, http.MethodPost, keepalive)
	clustertest.Eventually(t, clustertest.WaitTimeout, "a further waiter is rejected", func() bool {
		request := httpcall.Request{Method: http.MethodPost, URL: m.URL() + "/v1/locks/rest/acquire?wait=1s"}
		resp, err := httpcall.Send(t.Context(), request)
		text := string(resp.Body)
		return err == nil && resp.Close && strings.Contains(text, "too_many_waits") && strings.Contains(text, "--max-conns")
	})
	requireOK(t, nil, http.MethodPost, m.URL()+"/v1/locks/free/acquire?wait=1s")
}

func TestMemberWarnsOnlyOfAHardLimitThatIsTooLowForItsFlags(t *testing.T) {
	runParallel(t, lightLoad)
	m := clustertest.NewMember(t, "m1")
	m.LimitOpenFiles(fewFiles)
	for _, flags := range [][]string{nil, {"--max-conns=512", "--max-streams=256"}} {
		m.AddFlags(flags...)
		m.Restart(t)
		clustertest.NewCluster(m).WaitReady(t, m)
		m.Stop(t)
	}
	log := m.Log(t)
	if strings.Count(log, fewFilesWarning) != 1 || !strings.Contains(log, "limit=1024 needed=14352 connections=768") {
		t.Errorf("want one warning in two starts, for the default flags with %d files", fewFiles)
	}
}
