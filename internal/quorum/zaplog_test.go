package quorum_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The test is not parallel, because etcd also warns of slow requests.
func TestEtcdInfoIsLoggedAsDebug(t *testing.T) {
	for _, tt := range []struct {
		level slog.Level
		quiet bool // no entries of etcd
	}{
		{slog.LevelInfo, true},
		{slog.LevelDebug, false},
	} {
		var buf quorumtest.LogBuffer
		cfg := quorumtest.Config(t, "m1")
		cfg.Logger = slog.New(slog.NewTextHandler(&buf, &slog.HandlerOptions{Level: tt.level}))
		m := quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
		put(t, m, "a", "1")
		quorumtest.Close(t, m)
		got := buf.String()
		if !strings.Contains(got, "member=m1") || !strings.Contains(got, `msg="member is ready"`) {
			t.Errorf("log at %v lacks our own entries:\n%s", tt.level, got)
		}
		if quiet := !strings.Contains(got, "component=etcd"); quiet != tt.quiet {
			t.Errorf("log at %v: quiet = %t; want %t:\n%s", tt.level, quiet, tt.quiet, got)
		}
	}
}

// TestMembersOfAnotherClusterAreLoggedOnce sends the requests that a member of another cluster
// sends hundreds of times a second.
func TestMembersOfAnotherClusterAreLoggedOnce(t *testing.T) {
	t.Parallel()
	var buf quorumtest.LogBuffer
	cfg := quorumtest.Config(t, "m1")
	cfg.Logger = slog.New(slog.NewTextHandler(&buf, nil))
	quorumtest.WaitReady(t, quorumtest.Start(t, cfg))
	for range 50 {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, cfg.PeerURL+"/raft", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Etcd-Cluster-ID", "cdf818194e3a8c32")
		req.Header.Set("X-Server-Version", "3.7.3")
		req.Header.Set("X-Min-Cluster-Version", "3.0.0")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusPreconditionFailed {
			t.Fatalf("the member answers a request of another cluster with %s", resp.Status)
		}
	}
	got := buf.String()
	if strings.Count(got, "a member of another cluster") != 1 || !strings.Contains(got, "other-cluster=cdf818194e3a8c32") || strings.Contains(got, "mismatch") {
		t.Errorf("want one log entry about the other cluster:\n%s", got)
	}
}

func TestFatalLogEntryIsReportedAsError(t *testing.T) {
	var buf quorumtest.LogBuffer
	err := quorum.LogFatal(slog.New(slog.NewTextHandler(&buf, nil)), "disk is full")
	if err == nil || !strings.Contains(err.Error(), "disk is full") || !strings.Contains(buf.String(), "level=ERROR") {
		t.Errorf("Err = %v; log %q", err, buf.String())
	}
}
