package server

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/notice"
	"github.com/lockkeeper/lockkeeper/znode"
)

// The leader continues to send heartbeats, so raft alone would keep it for ever.
func TestBlockedLeaderIsReplacedAndNamed(t *testing.T) {
	t.Parallel()
	for name, block := range map[string]func(m *member, wait func()){
		"the mutex of the tree": func(m *member, wait func()) {
			m.store.Watches(func(*znode.Tree, *znode.Watches, int64) { wait() })
		},
		"the mutex of the store": func(m *member, wait func()) {
			check := &znode.Request{Ops: []znode.Op{{Kind: znode.OpCheck, Path: "/", Version: -1}}}
			if err := m.store.Start(check, func(znode.Outcome, error) { wait() }); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sick, others := startThree(t)
			quorumtest.Eventually(t, "the leader has checked its tree", func() bool { return sick.lastRevision.Load() > 0 })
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

// startThree runs a cluster of three members until the test ends.
func startThree(t *testing.T) (leader *member, followers []*member) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ports, founders := freeport.Ports(t, 9), map[string]string{}
	var members []*member
	for i := range 3 {
		address := func(k int) string { return fmt.Sprintf("127.0.0.1:%d", ports[3*i+k]) }
		cfg := DefaultConfig()
		cfg.Name, cfg.DataDir, cfg.Logger = fmt.Sprint("m", i), t.TempDir(), slog.New(slog.DiscardHandler)
		cfg.HTTPListen, cfg.ClientListen, cfg.PeerListen, cfg.ZooKeeperListen = address(0), address(1), address(2), Off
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

// waitForAnswer repeats a request until the answer, as its status, a space and its body, contains all parts.
func waitForAnswer(t *testing.T, m *member, request string, parts ...string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Second}
	quorumtest.Eventually(t, fmt.Sprintf("%s answers %s with %q", m.cfg.Name, request, parts), func() bool {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+m.cfg.HTTPListen+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		answer := fmt.Sprintf("%d %s", resp.StatusCode, body)
		return err == nil && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(answer, part) })
	})
}
