package quorum_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestOnlyAnAcceptedStreamClosesTheConnectionOfTheFormer(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) {
		t.Parallel()
		testReplacedStream(t, quorumtest.Configs(t, 2))
	})
	t.Run("TLS", func(t *testing.T) {
		t.Parallel()
		configs, files := quorumtest.Configs(t, 2), certificate(t)
		for i := range configs {
			cfg := &configs[i]
			cfg.PeerTLS, cfg.PeerURL = files, strings.Replace(cfg.PeerURL, "http:", "https:", 1)
			cfg.InitialCluster[cfg.Name] = cfg.PeerURL
		}
		testReplacedStream(t, configs)
	})
}

func testReplacedStream(t *testing.T, configs []quorum.Config) {
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	self, other := members[0].ID(), members[1].ID()
	quorumtest.Close(t, members[1]) // the test opens its streams

	conf, err := configs[0].PeerTLS.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	via := &http.Transport{TLSClientConfig: conf}
	defer via.CloseIdleConnections()
	open := func(kind string, to uint64, want int) io.ReadCloser {
		t.Helper()
		url := fmt.Sprintf("%s%s/%s/%x", configs[0].PeerURL, rafthttp.RaftStreamPrefix, kind, other)
		req, err := http.NewRequestWithContext(membertest.Context(t, poll.Timeout), http.MethodGet, url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Server-Version", version.Version)
		req.Header.Set("X-Etcd-Cluster-ID", fmt.Sprintf("%x", members[0].ClusterID()))
		req.Header.Set("X-Raft-To", fmt.Sprintf("%x", to))
		resp, err := via.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != want {
			t.Fatalf("stream %s to %x: %s; want %d", kind, to, resp.Status, want)
		}
		return resp.Body
	}

	first := open("msgapp", self, http.StatusOK)
	defer first.Close()
	defer open("msgapp", self+1, http.StatusPreconditionFailed).Close()
	defer open("message", self, http.StatusOK).Close()
	if _, err := io.CopyN(io.Discard, first, 2); err != nil { // a heartbeat has one byte
		t.Fatalf("after a rejected stream and one of the other kind: %v; want heartbeats", err)
	}
	second := open("msgapp", self, http.StatusOK)
	defer second.Close()
	if _, err := io.Copy(io.Discard, first); !errors.Is(err, io.ErrUnexpectedEOF) { // etcd would write the response's end
		t.Errorf("the former stream ends with %v; want a closed connection", err)
	}
	if _, err := io.CopyN(io.Discard, second, 1); err != nil {
		t.Errorf("the new stream: %v; want a heartbeat", err)
	}
}
