package quorum_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A laggingCluster is a cluster whose last member is closed, and needs the whole database when it returns.
type laggingCluster struct {
	configs   []quorum.Config
	members   []*quorum.Member // without the last one
	log       quorumtest.LogBuffer
	transfers atomic.Int64 // that have reached the proxy in front of the last member
}

// startLagging starts n members, and writes the key "a" and that many MiB. The proxy calls onTransfer, unless it is nil,
// before it forwards a transfer of the database.
func startLagging(t *testing.T, n, mib int, onTransfer func(*http.Request), tweaks ...func(*quorum.Config)) *laggingCluster {
	t.Helper()
	c := &laggingCluster{configs: quorumtest.Configs(t, n)}
	last := &c.configs[n-1]
	last.AdvertisePeerURL = startPeerProxy(t, last.PeerURL, func(r *http.Request) {
		if r.URL.Path != "/raft/snapshot" {
			return
		}
		c.transfers.Add(1)
		if onTransfer != nil {
			onTransfer(r)
		}
	})
	last.InitialCluster[last.Name] = last.AdvertisePeerURL // all members share the map
	for i := range c.configs {
		c.configs[i].Logger = slog.New(slog.NewTextHandler(&c.log, nil))
		quorum.KeepEntries(&c.configs[i], 200)
		for _, tweak := range tweaks {
			tweak(&c.configs[i])
		}
	}
	members := quorumtest.StartAll(t, c.configs...)
	quorumtest.WaitReady(t, members...)
	closeMembers(t, members[n-1])
	c.members = members[:n-1]
	quorumtest.WaitLeader(t, c.members...)
	c.write(t, "a", 1)
	for range mib {
		c.write(t, "large", 1<<20)
	}
	c.replaceRaftLog(t)
	return c
}

// startPeerProxy returns the URL of a proxy for the peer listener at target. It calls onRequest before it forwards a request.
func startPeerProxy(t *testing.T, target string, onRequest func(*http.Request)) string {
	t.Helper()
	u, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(u)
	proxy.FlushInterval, proxy.ErrorLog = -1, slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { // no answer, like a closed port
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.Close()
		}
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		onRequest(r)
		proxy.ServeHTTP(w, r)
	}))
	server.Config.ConnState = func(conn net.Conn, state http.ConnState) {
		if tcp, ok := conn.(*net.TCPConn); ok && state == http.StateNew {
			_ = tcp.SetReadBuffer(256 << 10) // so that the kernel does not take most of the database
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// write commits a value of that size, and repeats it if an election intervenes.
func (c *laggingCluster) write(t *testing.T, key string, size int) {
	t.Helper()
	put(t, c.members[0], key, string(make([]byte, size)))
}

// replaceRaftLog writes until no running member has any of its present entries in memory.
func (c *laggingCluster) replaceRaftLog(t *testing.T) {
	t.Helper()
	_, end := quorum.RaftLog(quorumtest.WaitLeader(t, c.members...))
	txn := quorum.Txn{Ops: []quorum.Op{{Key: "filler"}}}
	for _, m := range c.members {
		quorumtest.Eventually(t, "raft drops its old entries", func() bool {
			var wg sync.WaitGroup
			for range 50 {
				wg.Go(func() { _, _ = m.Txn(t.Context(), txn) })
			}
			wg.Wait()
			first, _ := quorum.RaftLog(m)
			return first > end+1
		})
	}
	c.write(t, "filler", 0)
	for _, m := range c.members {
		quorumtest.Eventually(t, "the member has all writes", func() bool { return m.Revision() >= c.members[0].Revision() })
	}
}

func (c *laggingCluster) startLast(t *testing.T) *quorum.Member {
	t.Helper()
	return quorumtest.Start(t, c.configs[len(c.configs)-1])
}

func (c *laggingCluster) awaitLog(t *testing.T, message, receiver string) {
	t.Helper()
	quorumtest.Eventually(t, "a member logs: "+message, func() bool {
		for line := range strings.Lines(c.log.String()) {
			if strings.Contains(line, message) && strings.Contains(line, "receiver="+receiver) {
				return true
			}
		}
		return false
	})
}

// The receiver still answers heartbeats, like one with a frozen disk, so raft begins one transfer after the other.
func TestStalledTransferEndsAndTheMemberCatchesUpLater(t *testing.T) { // not parallel: it keeps the processors busy
	for name, mib := range map[string]int{"in the middle of the database": 12, "before the answer": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			resumed := make(chan struct{})
			c := startLagging(t, 3, mib, func(*http.Request) {
				select {
				case <-resumed:
				case <-t.Context().Done():
				}
			})
			last := c.startLast(t)
			quorumtest.Eventually(t, "the transfer begins", func() bool { return c.transfers.Load() > 0 })
			for size := c.members[0].Size(); c.members[0].Size() == size; { // the file must be able to grow
				c.write(t, "large", 1<<20)
			}
			c.replaceRaftLog(t)
			c.awaitLog(t, "the transfer made no progress", "m3")
			close(resumed)
			quorumtest.WaitReady(t, last)
		})
	}
}

// A slowReader reads at most 1.6 MB per second until its deadline.
type slowReader struct {
	io.ReadCloser
	until time.Time
}

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if time.Now().Before(r.until) {
		time.Sleep(time.Duration(n) * 600 * time.Nanosecond)
	}
	return n, err
}

func TestSlowTransferContinues(t *testing.T) { // not parallel: it keeps the processors busy
	c := startLagging(t, 3, 20, func(r *http.Request) {
		r.Body = slowReader{r.Body, time.Now().Add(8 * time.Second)} // the limit is five seconds
	})
	quorumtest.WaitReady(t, c.startLast(t))
	if log := c.log.String(); strings.Contains(log, "made no progress") || c.transfers.Load() == 0 {
		t.Errorf("%d transfers; want one that is not ended. Log:\n%s", c.transfers.Load(), log)
	}
}

// lead makes m the leader, also if it is not ready.
func lead(t *testing.T, m *quorum.Member) {
	t.Helper()
	quorumtest.Eventually(t, m.Name()+" leads", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return m.IsLeader() || m.MoveLeader(ctx, m.ID()) == nil
	})
}

// A damaged and a sound member start. A third member with a copy of the damaged database would outvote the sound one.
func TestUnconfirmedLeaderDoesNotSendItsDatabase(t *testing.T) {
	t.Parallel()
	for name, n := range map[string]int{"with a quorum": 3, "without a quorum": 5} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startLagging(t, n, 0, nil)
			if err := quorum.CorruptValue(c.members[0], "a"); err != nil {
				t.Fatal(err)
			}
			closeMembers(t, c.members...)
			bad, sound, last := quorumtest.Start(t, c.configs[0]), quorumtest.Start(t, c.configs[1]), c.startLast(t)
			lead(t, bad)
			c.awaitLog(t, "not sending the database", last.Name())
			if n := c.transfers.Load(); n > 0 || bad.Status().Ready {
				t.Fatalf("%d transfers, the damaged member is ready: %v; want neither", n, bad.Status().Ready)
			}

			closeMembers(t, last, sound) // without sound, no member would dispute the database that bad sends to last
			if err := os.WriteFile(filepath.Join(c.configs[1].DataDir, "TRUST"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			sound, last = quorumtest.Start(t, c.configs[1]), c.startLast(t)
			lead(t, sound)
			quorumtest.WaitReady(t, sound, last)
			if n == 3 {
				awaitDiffers(t, bad)
			}
		})
	}
}

// That no member disputes the data is enough only if the cluster has no quorum without the receiver.
func TestLeaderWithAQuorumSendsItsDatabaseOnlyWhenItIsReady(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	cfg.Election = 50 * time.Second // the time in which a quorum must answer
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if err := quorum.MayShareBeforeReady(m); !errors.Is(err, quorum.ErrUnconfirmed) {
		t.Errorf("a leader that is not ready decides %v; want %v", err, quorum.ErrUnconfirmed)
	}
}

func TestLeaderThatIsDamagedWhileItRunsDoesNotSendItsDatabase(t *testing.T) {
	t.Parallel()
	c := startLagging(t, 3, 0, nil, func(cfg *quorum.Config) {
		cfg.CompactEvery, cfg.KeepRevisions, cfg.CompareEvery = 20*time.Millisecond, 1, 50*time.Millisecond
	})
	bad, sound := c.members[0], c.members[1]
	lead(t, bad)
	if err := quorum.CorruptValue(bad, "a"); err != nil {
		t.Fatal(err)
	}
	quorumtest.Eventually(t, "compactions have covered the damage", func() bool {
		c.write(t, "filler", 0)
		return bad.Differences() > 0
	})
	last := c.startLast(t)
	c.awaitLog(t, "not sending the database", last.Name())
	if n := c.transfers.Load(); n > 0 {
		t.Fatalf("%d transfers; want none", n)
	}

	closeMembers(t, bad)
	quorumtest.WaitReady(t, sound, last)
}

func TestMajorityStartsIfOneOfItsMembersNeedsTheDatabase(t *testing.T) {
	t.Parallel()
	c := startLagging(t, 3, 0, nil)
	closeMembers(t, c.members...)
	first, last := quorumtest.Start(t, c.configs[0]), c.startLast(t)
	quorumtest.WaitReady(t, first, last)
	if c.transfers.Load() == 0 {
		t.Error("the member did not need the database")
	}
}

// Etcd rejects a member's proposals while it counts more than 5,000 entries as not applied.
func TestMemberFarBehindAnIdleClusterBecomesReady(t *testing.T) { // not parallel: it keeps the processors busy
	var failed atomic.Bool
	c := startLagging(t, 3, 0, func(r *http.Request) {
		if !failed.Swap(true) { // the second transfer includes the entry that the member has proposed at its start
			r.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
		}
	}, func(cfg *quorum.Config) { quorum.KeepEntries(cfg, 0) })
	c.replaceRaftLog(t)
	c.replaceRaftLog(t)
	c.configs[2].Logger = nil // a failure would log without a pause
	quorumtest.WaitReady(t, c.startLast(t))
}

func TestNewMemberReceivesTheDatabaseOverTLS(t *testing.T) {
	t.Parallel()
	files := certificate(t)
	configs := []quorum.Config{quorumtest.Config(t, "m1"), quorumtest.Config(t, "m2")}
	for i := range configs {
		quorum.KeepEntries(&configs[i], 200)
		configs[i].PeerTLS = files
		configs[i].PeerURL = strings.Replace(configs[i].PeerURL, "http:", "https:", 1)
	}
	c := &laggingCluster{configs: configs, members: []*quorum.Member{quorumtest.Start(t, configs[0])}}
	quorumtest.WaitReady(t, c.members...)
	c.replaceRaftLog(t)
	configs[1].Join = configs[0].ClientURL
	quorumtest.WaitReady(t, c.startLast(t))
}
