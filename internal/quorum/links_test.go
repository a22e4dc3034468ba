package quorum_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// The old connections stay open and silent for ever, so only new ones can carry a write.
func TestMembersReplaceSilentLinks(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	var relays []*relaytest.Relay
	for i := range configs {
		cfg := &configs[i]
		relay := relaytest.Start(t, strings.TrimPrefix(cfg.PeerURL, "http://"))
		cfg.AdvertisePeerURL = "http://" + relay.Address
		cfg.InitialCluster[cfg.Name] = cfg.AdvertisePeerURL
		relays = append(relays, relay)
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	for _, relay := range relays {
		relay.SilenceCurrent()
	}
	for _, m := range members {
		quorumtest.Eventually(t, m.Name()+" writes", func() bool {
			_, err := m.Txn(membertest.Context(t, time.Second), quorum.Txn{Ops: []quorum.Op{{Key: "k", Value: []byte("v")}}})
			return err == nil
		})
	}
}

func TestFirstStreamsTimeOutToo(t *testing.T) {
	t.Parallel()
	var closed atomic.Int64
	silent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, rafthttp.RaftStreamPrefix) {
			http.NotFound(w, r)
			return
		}
		<-r.Context().Done()
		closed.Add(1)
	}))
	defer silent.Close()
	cfg := quorumtest.Configs(t, 2)[0]
	cfg.InitialCluster["m2"] = silent.URL
	m, err := quorum.StartWithLateTakeOver(t.Context(), cfg, func() { clock.Sleep(t.Context(), 200*time.Millisecond) })
	if err != nil {
		t.Fatal(err)
	}
	defer quorumtest.Close(t, m)
	quorumtest.Eventually(t, "the member closes its silent streams", func() bool { return closed.Load() >= 2 })
}

// fetch returns the body of the response to a request.
func fetch(ctx context.Context, via http.RoundTripper, url, body string) (string, error) {
	resp, err := httpcall.Send(ctx, httpcall.Request{Method: http.MethodPost, URL: url, Body: body, Via: via.RoundTrip})
	return string(resp.Body), err
}

func TestOnlyATransferOutlastsTheTimeoutOfLinks(t *testing.T) {
	t.Parallel()
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != rafthttp.RaftSnapshotPrefix {
			<-r.Context().Done()
		}
		clock.Sleep(r.Context(), rafthttp.ConnReadTimeout+time.Second) // it syncs the database
		w.WriteHeader(http.StatusNoContent)
	}))
	defer peer.Close()
	cfg := quorumtest.Config(t, "m1")
	cfg.Election = rafthttp.ConnReadTimeout // a transfer may stall for ten of these
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	ctx, transports := membertest.Context(t, poll.Timeout), quorum.EtcdTransports(m)
	var wg sync.WaitGroup
	for name, via := range transports {
		wg.Go(func() {
			if _, err := fetch(ctx, via, peer.URL, ""); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s to a silent member: %v; want the connection's timeout", name, err)
			}
		})
	}
	if _, err := fetch(ctx, transports["pipeline"], peer.URL+rafthttp.RaftSnapshotPrefix, "data"); err != nil {
		t.Errorf("transfer: %v", err)
	}
	wg.Wait()
}

func TestLinkWithProgressDoesNotTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const parts, partBytes, timeout = 100, 64 << 10, rafthttp.DefaultConnReadTimeout
		near, far := net.Pipe()
		go func() { // reads a large entry slowly, and then sends only heartbeats
			defer far.Close()
			for range parts {
				time.Sleep(timeout / 3)
				io.CopyN(io.Discard, far, partBytes)
			}
			go io.Copy(io.Discard, far)
			io.WriteString(far, "HTTP/1.1 200 OK\r\n\r\n")
			for range parts {
				time.Sleep(timeout / 3)
				io.WriteString(far, ".")
			}
		}()
		via := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			return quorum.WithTimeout(near, timeout), nil
		}}
		got, err := fetch(t.Context(), via, "http://example.com", string(make([]byte, parts*partBytes)))
		if err != nil || len(got) != parts {
			t.Errorf("got %d heartbeats, %v; want %d", len(got), err, parts)
		}
	})
}

// A follower that has got the leader's former address rejects each renewal of a lease.
func TestRejectedRequestIsRepeatedOnANewConnection(t *testing.T) {
	t.Parallel()
	var connections atomic.Int64
	peer := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "not a primary lessor", http.StatusBadRequest)
	}))
	peer.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		connections.Add(1)
		return ctx
	}
	peer.Start()
	defer peer.Close()
	via := quorum.EtcdTransports(quorumtest.StartOne(t))["requests"]
	for range 2 {
		if _, err := fetch(t.Context(), via, peer.URL, ""); err != nil {
			t.Fatal(err)
		}
	}
	if got := connections.Load(); got != 2 {
		t.Errorf("two requests have used %d connections; want 2", got)
	}
}
