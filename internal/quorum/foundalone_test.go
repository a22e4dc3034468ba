package quorum_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

const listeningMessage = "listening for an existing cluster"

// offLoopback returns cfg with advertised addresses that are not loopback addresses, and with a list of only itself.
// It still listens on loopback, and no test dials the advertised ones.
func offLoopback(cfg quorum.Config) quorum.Config {
	cfg.AdvertisePeerURL, cfg.AdvertiseClientURL = "m1.invalid:2380", "m1.invalid:2379"
	cfg.InitialCluster = map[string]string{cfg.Name: cfg.AdvertisePeerURL}
	return cfg
}

// logTo makes cfg log to the returned buffer.
func logTo(cfg *quorum.Config) *quorumtest.LogBuffer {
	log := new(quorumtest.LogBuffer)
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	return log
}

// loseFirstMember grows a single member to two, and then stops the first and deletes its data. The second still dials it.
func loseFirstMember(t *testing.T) (first quorum.Config, second *quorum.Member) {
	t.Helper()
	first, joining := quorumtest.Config(t, "m1"), quorumtest.Config(t, "m2")
	joining.Join = first.ClientURL
	m := quorumtest.Start(t, first)
	second = quorumtest.Start(t, joining)
	quorumtest.WaitReady(t, m, second)
	quorumtest.Close(t, m)
	wipe(t, first)
	return offLoopback(first), second
}

// wantDialed fails the test unless Start refuses cfg because a cluster has dialed it. It returns the message.
func wantDialed(t *testing.T, cfg quorum.Config) string {
	t.Helper()
	m, err := quorum.Start(t.Context(), cfg)
	if m != nil {
		quorumtest.Close(t, m)
	}
	if !errors.Is(err, quorum.ErrDataLost) || !strings.Contains(err.Error(), "a member at 127.0.0.1 has dialed") {
		t.Fatalf("Start with FoundAnyway %v = %v; want ErrDataLost, with the member that has dialed", cfg.FoundAnyway, err)
	}
	return err.Error()
}

func TestDialedMemberFoundsAloneOnlyWithFoundAnywayAndAfterTheClusterHasStopped(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		prepare func(t *testing.T, cfg *quorum.Config)
	}{
		{"its list names only itself", func(*testing.T, *quorum.Config) {}},
		{"an earlier start has tried to join", func(t *testing.T, cfg *quorum.Config) {
			joining := *cfg
			joining.Join, joining.InitialCluster = quorumtest.Config(t, "down").ClientURL, nil
			w, _ := startWaiting(t, joining)
			w.stop(t)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			cfg, other := loseFirstMember(t)
			tt.prepare(t, &cfg)
			anyway := cfg
			anyway.FoundAnyway = true
			message := wantDialed(t, cfg)
			for _, part := range []string{"mount the disk of --data-dir " + cfg.DataDir, "lockkeeper member remove m1", "with --join,", "--found-anyway"} {
				if !strings.Contains(message, part) {
					t.Errorf("the message lacks %q: %s", part, message)
				}
			}
			wantDialed(t, anyway)

			quorumtest.Close(t, other)
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if _, err := quorum.Start(ended, anyway); !errors.Is(err, context.Canceled) {
				t.Fatalf("Start with an ended context = %v; want the context's error", err)
			}
			if again := wantDialed(t, cfg); again != message {
				t.Errorf("a later start says %q; want %q", again, message)
			}
			for _, next := range []quorum.Config{anyway, cfg} { // only the first start needs the flag
				m := quorumtest.Start(t, next)
				quorumtest.WaitReady(t, m)
				quorumtest.Close(t, m)
			}
		})
	}
}

// The list names none of the members that run the cluster now, as after their replacement.
func TestDialedFounderIgnoresFoundAnyway(t *testing.T) {
	t.Parallel()
	cfg, _ := loseFirstMember(t)
	cfg.InitialCluster = map[string]string{cfg.Name: cfg.AdvertisePeerURL, "gone": quorumtest.Config(t, "gone").PeerURL}
	cfg.FoundAnyway = true
	wantDialed(t, cfg)
}

func TestProbesAndPortScannersDoNotRefuseASingleMember(t *testing.T) {
	t.Parallel()
	cfg := offLoopback(quorumtest.Config(t, "m1"))
	log := logTo(&cfg)
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer cancel()
	for _, data := range []string{"", "\x16\x03\x01 no handshake\r\n\r\n", "GET /raft/stream/message/1 HTTP/1.0\r\n\r\n"} {
		callers.Go(func() {
			poll.Until(ctx, 50*time.Millisecond, func() bool {
				if conn, err := net.Dial("tcp", strings.TrimPrefix(cfg.PeerURL, "http://")); err == nil {
					conn.Write([]byte(data))
					conn.Close()
				}
				return false
			})
		})
	}
	probed := make(chan bool, 1)
	callers.Go(func() {
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		probed <- poll.Until(ctx, 10*time.Millisecond, func() bool {
			resp, err := client.Get(cfg.PeerURL + "/version")
			return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusServiceUnavailable
		})
	})
	m := quorumtest.Start(t, cfg)
	cancel()
	quorumtest.WaitReady(t, m)
	if !<-probed || !strings.Contains(log.String(), listeningMessage) {
		t.Errorf("no probe has arrived while the member listened; its log:\n%s", log)
	}
}

func TestOnlyASingleMemberWithoutDataAndOffLoopbackListens(t *testing.T) {
	t.Parallel()
	listens := func(cfg quorum.Config) bool {
		log := logTo(&cfg)
		m := quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
		quorumtest.Close(t, m)
		return strings.Contains(log.String(), listeningMessage)
	}
	single := offLoopback(quorumtest.Config(t, "m1"))
	if !listens(single) {
		t.Error("a new single member off loopback has not listened")
	}
	if listens(single) {
		t.Error("a member with data has listened")
	}
	for _, host := range []string{"127.0.0.1", "127.0.1.1", "[::1]", "localhost"} {
		cfg := quorumtest.Config(t, "m1")
		cfg.AdvertisePeerURL = strings.Replace(cfg.PeerURL, "127.0.0.1", host, 1)
		if listens(cfg) {
			t.Errorf("a new member at %s has listened", host)
		}
	}
}
