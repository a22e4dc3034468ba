package quorum_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// lendAddresses makes owner advertise addresses that lead to heir once inherit has been called.
func lendAddresses(t *testing.T, owner, heir *quorum.Config) (inherit func()) {
	var inherited atomic.Bool
	relay := func(before, after string) string {
		return "http://" + relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
			target := before
			if inherited.Load() {
				target = after
			}
			return new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(target, "http://"))
		}).Address
	}
	owner.AdvertisePeerURL, owner.AdvertiseClientURL = relay(owner.PeerURL, heir.PeerURL), relay(owner.ClientURL, heir.ClientURL)
	owner.InitialCluster[owner.Name] = owner.AdvertisePeerURL
	return func() { inherited.Store(true) }
}

func TestMemberDoesNotAnswerForTheFormerOwnerOfItsAddress(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	ctx, configs := t.Context(), quorumtest.Configs(t, 3)
	configs[0].Logger = slog.New(slog.NewTextHandler(&log, nil))
	inherit := lendAddresses(t, &configs[1], &configs[2])
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	asker, owner, heir := members[0], members[1], members[2]
	questions := map[string]func() error{
		"a ping":         func() error { _, err := asker.Ping(ctx, owner.ID(), 1); return err },
		"a fitness test": func() error { return quorum.AskForFitness(ctx, asker, configs[1].AdvertiseClientURL) },
		"a stream":       func() error { return openStream(ctx, asker, owner.ID()) },
	}
	for name, ask := range questions {
		quorumtest.Eventually(t, "the owner answers "+name, func() bool { return ask() == nil })
	}
	quorumtest.Eventually(t, "the owner's peer listener answers", func() bool { return asker.CheckPeerLink(ctx, owner.ID()) == nil })

	inherit()
	quorumtest.Close(t, owner)
	quorumtest.WaitLeader(t, asker, heir)
	for name, ask := range questions {
		if err := ask(); status.Code(err) != codes.Unavailable {
			t.Errorf("%s to the stopped member: %v; want Unavailable", name, err)
		}
	}
	quorumtest.Eventually(t, "the heir's hash arrives", func() bool {
		n, _ := quorum.ComparableHashes(asker, 0, false)
		if n > 1 {
			t.Errorf("one member's hash counts %d times", n)
		}
		return n > 0
	})
	if err := asker.RemoveMember(ctx, heir.ID(), false); !errors.Is(err, quorum.ErrLosesQuorum) {
		t.Fatalf("remove the heir: %v; want ErrLosesQuorum", err)
	}
	quorumtest.Eventually(t, "the check of the link names the cause", func() bool {
		return errors.Is(asker.CheckPeerLink(ctx, owner.ID()), quorum.ErrOtherMember)
	})
	quorumtest.Eventually(t, "the log reports the stopped member", func() bool {
		return strings.Contains(log.String(), "another member has stopped") || strings.Contains(log.String(), "another member does not answer")
	})
	if err := errors.Join(asker.Err(), heir.Err()); err != nil {
		t.Errorf("misdirected messages have stopped a member: %v", err)
	}
}

// openStream returns nil if a member answers on a gRPC stream, such as the one for forwarded requests.
func openStream(ctx context.Context, from *quorum.Member, to uint64) error {
	conn, err := from.Dial(to)
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := healthpb.NewHealthClient(conn).Watch(ctx, &healthpb.HealthCheckRequest{})
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

// Etcd means to answer 403, on which the sender exits as removed. It answers 500 only because its HTTPError does not implement
// rafthttp's writerToResponse. If etcd corrects that, databaseSender must hide this 403, and do so one release earlier.
func TestMisdirectedRaftMessageRemovesNoMember(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	for to, want := range map[uint64]int{m.ID(): http.StatusNoContent, m.ID() + 1: http.StatusInternalServerError} {
		req, err := quorum.RaftPing(t.Context(), m, to, m.Members()[0].PeerURLs[0])
		if err != nil {
			t.Fatal(err)
		}
		resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("member %x answers a message to %x with %s; want %d", m.ID(), to, resp.Status, want)
		}
	}
}

// The absent founder may have the data of an existing cluster.
func TestFounderDoesNotAnswerForAnother(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	configs := quorumtest.Configs(t, 3)
	configs[0].Logger = slog.New(slog.NewTextHandler(&log, nil))
	lendAddresses(t, &configs[1], &configs[2])()
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	for _, cfg := range []quorum.Config{configs[0], configs[2]} {
		wg.Go(func() {
			if m, err := quorum.Start(t.Context(), cfg); err == nil {
				t.Errorf("%s has founded a cluster without an answer from m2", cfg.Name)
				quorumtest.Close(t, m)
			}
		})
	}
	quorumtest.Eventually(t, "m1 reports the cause", func() bool {
		return t.Failed() || strings.Contains(log.String(), "the member m3 answers at its address")
	})
}

func TestOnlyTheListeningMemberIsFitIfTwoAdvertiseItsAddress(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	configs[1].AdvertiseClientURL = configs[2].ClientURL
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Eventually(t, "all addresses are known", func() bool {
		return !slices.ContainsFunc(members[0].Members(), func(info quorum.MemberInfo) bool { return len(info.ClientURLs) == 0 })
	})
	quorumtest.Eventually(t, "the listening member is fit", func() bool {
		fit := strings.Join(quorum.FitVoters(t.Context(), members[0]), ",")
		if fit != "" && fit != configs[2].Name {
			t.Fatalf("%s passed the fitness test; want only %s", fit, configs[2].Name)
		}
		return fit != ""
	})
}

// The connection breaks between the ping and the request, and the member's name then leads to another address.
func TestResponseFromAnotherAddressIsRejected(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Configs(t, 1)[0]
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	for next, want := range map[string]error{cfg.PeerURL: nil, other.URL: quorum.ErrOtherMember} {
		var dials atomic.Int32
		via := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if dials.Add(1) > 1 {
				address = strings.TrimPrefix(next, "http://")
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}}
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, cfg.PeerURL+"/version", nil)
		resp, err := quorum.LinkTo(m, cfg.PeerURL, via).RoundTrip(req)
		if err == nil {
			resp.Body.Close()
		}
		if !errors.Is(err, want) {
			t.Errorf("a request that %s has answered = %v; want %v", next, err, want)
		}
	}
}
