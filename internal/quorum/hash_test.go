package quorum_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

var hashSeed = flag.Uint64("hash.seed", 1, "seed of the writes in TestViewHasTheHashOfEtcd")

// A wrong hash would stop a sound member for good.
func TestViewHasTheHashOfEtcd(t *testing.T) {
	t.Parallel()
	seed := *hashSeed
	random := rand.New(rand.NewPCG(seed, 0))
	commit := func(m *quorum.Member, ops ...quorum.Op) {
		t.Helper()
		if _, err := m.Txn(t.Context(), quorum.Txn{Ops: ops}); err != nil {
			t.Fatal(err)
		}
	}
	check := func(m *quorum.Member, steps int) {
		t.Helper()
		change := func() {
			if current, compacted := m.Revision(), m.CompactedRevision(); current > compacted+1 && random.IntN(4) == 0 {
				if err := quorum.Compact(t.Context(), m, current-1-random.Int64N(min(current-compacted-1, 5))); err != nil {
					t.Fatal(err)
				}
			}
			var ops []quorum.Op
			for _, key := range random.Perm(4)[:1+random.IntN(3)] { // so few keys that sometimes none exists
				ops = append(ops, quorum.Op{Key: fmt.Sprint(key), Value: fmt.Append(nil, random.Int()), Delete: random.IntN(2) == 0})
			}
			commit(m, ops...)
			if _, _, err := contents(t.Context(), m, "0", 0); err != nil { // a read fills etcd's cache
				t.Fatal(err)
			}
		}
		for step := range steps {
			etcd, view, err := quorum.BothHashes(t.Context(), m, change)
			if err != nil || view != etcd {
				t.Fatalf("seed %d, step %d: the view has %+v, %v; etcd has %+v", seed, step, view, err, etcd)
			}
			asked, err := quorum.AskForHash(t.Context(), m, etcd) // for a revision of the past
			compacted := m.CompactedRevision() > max(etcd.CompactRevision, 0)
			if err != nil || (asked == nil) != compacted || asked != nil && *asked != etcd.Hash {
				t.Fatalf("seed %d, step %d: the member responds with %v, %v; etcd had %+v", seed, step, asked, err, etcd)
			}
		}
	}
	m := quorumtest.StartOne(t)
	check(m, 300)

	restored := quorumtest.Config(t, "restored")
	if _, err := quorum.Restore(t.Context(), restored, quorum.RestoreOptions{Snapshot: saveSnapshot(t, m)}); err != nil {
		t.Fatal(err)
	}
	m = quorumtest.Start(t, restored)
	quorumtest.WaitReady(t, m)
	check(m, 10)
}

func TestUnfinishedCompactionDoesNotChangeTheHash(t *testing.T) {
	t.Parallel()
	m, random := quorumtest.StartOne(t), rand.New(rand.NewPCG(*hashSeed, 0))
	for step := range 30 {
		for range 6 {
			op := quorum.Op{Key: fmt.Sprint(random.IntN(5)), Value: fmt.Append(nil, step), Delete: random.IntN(3) == 0}
			if _, err := m.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{op, {Key: "guard"}}}); err != nil {
				t.Fatal(err)
			}
		}
		revision := m.Revision() - 1 - random.Int64N(4)
		during, err := quorum.HashDuringCompaction(t.Context(), m, revision)
		if err := errors.Join(err, quorum.Compact(t.Context(), m, revision)); err != nil {
			t.Fatal(err)
		}
		if after, _, err := quorum.BothHashes(t.Context(), m, func() {}); err != nil || after != during {
			t.Fatalf("step %d: etcd has %+v, %v after the compaction; the view had %+v during it", step, after, err, during)
		}
	}
}

func TestNoRaceHashAllocatesNothingForOldKeys(t *testing.T) {
	m, ops := quorumtest.StartOne(t), make([]quorum.Op, 10_000)
	for i := range ops {
		ops[i].Key = fmt.Sprint("key", i)
	}
	if _, err := m.Txn(t.Context(), quorum.Txn{Ops: ops}); err != nil {
		t.Fatal(err)
	}
	asked := mvcc.KeyValueHash{CompactRevision: put(t, m, "a", "1"), Revision: put(t, m, "a", "2")}
	if err := quorum.Compact(t.Context(), m, asked.CompactRevision); err != nil {
		t.Fatal(err)
	}
	allocations := testing.AllocsPerRun(5, func() {
		if hash, err := quorum.AskForHash(t.Context(), m, asked); hash == nil || err != nil {
			t.Fatalf("the member responds with %v, %v; want a hash", hash, err)
		}
	})
	if int(allocations) > len(ops)/4 {
		t.Errorf("the hash of %d keys needs %.0f allocations", len(ops), allocations)
	}
}

// Equal data has another hash after each compaction, so a comparison would stop a sound member.
func TestHashesOfDifferentCompactionsAreNotCompared(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartThree(t)[0]
	for _, ofEtcd := range []bool{false, true} {
		quorumtest.Eventually(t, "the others have hashes of the same compaction", func() bool {
			n, err := quorum.ComparableHashes(m, 0, ofEtcd)
			return n == 2 && err == nil
		})
		if n, err := quorum.ComparableHashes(m, 1, ofEtcd); n != 0 || err != nil {
			t.Errorf("%d hashes of another compaction are compared, error %v; want none", n, err)
		}
	}
}

// A writingContext commits a write whenever the hash checks whether it should stop.
type writingContext struct {
	context.Context
	write func()
}

func (c writingContext) Err() error {
	c.write()
	return c.Context.Err()
}

func TestMemberCommitsWhileItHashesAView(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	before := put(t, m, "a", "1")
	ctx := writingContext{t.Context(), func() {
		put(t, m, "a", "2")
		quorum.Commit(m)
	}}
	if etcd, view, err := quorum.BothHashes(ctx, m, func() {}); err != nil || view != etcd || m.Revision() == before {
		t.Errorf("after %d writes, the view has %+v, %v; want some writes, and %+v", m.Revision()-before, view, err, etcd)
	}
}

func TestHashEndsWithItsCallAndClosesItsView(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	asked := mvcc.KeyValueHash{Revision: put(t, m, "a", "1"), CompactRevision: -1}
	ctx, leave := context.WithCancel(t.Context())
	leave()
	if _, err := quorum.AskForHash(ctx, m, asked); !errors.Is(err, context.Canceled) {
		t.Errorf("the hash ends with %v; want context.Canceled", err)
	}
	if _, _, err := m.Defrag(t.Context()); err != nil {
		t.Errorf("Defrag = %v; want that the view is closed", err)
	}
}

func TestRunningHashStopsWhenItIsCanceled(t *testing.T) {
	t.Parallel()
	const keys, cancelAt = 50, 10
	m := quorumtest.StartOne(t)
	for i := range keys {
		put(t, m, fmt.Sprint(i), "1")
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	checks := 0 // the hash checks its context before each key
	_, _, err := quorum.BothHashes(writingContext{ctx, func() {
		if checks++; checks == cancelAt {
			cancel()
		}
	}}, m, func() {})
	if !errors.Is(err, context.Canceled) || checks >= keys {
		t.Errorf("the hash ends with %v after %d checks; want context.Canceled after about %d", err, checks, cancelAt)
	}
}

func TestDamagedKeyDoesNotCrashTheAskedMember(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	asked := mvcc.KeyValueHash{Revision: put(t, m, "a", "1"), CompactRevision: -1}
	quorum.AddMalformedKey(m)
	if _, err := quorum.AskForHash(t.Context(), m, asked); err == nil {
		t.Error("the member has hashed a malformed key")
	}
}

// Etcd's request would stall the member. The first request to each fails, as after a pause.
func TestComparisonSendsNoRequestOfEtcdToAMemberThatServes(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	var fail [3]atomic.Bool
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		c := &configs[i]
		c.AdvertisePeerURL = startPeerProxy(t, c.PeerURL, func(r *http.Request) {
			if r.URL.Path == etcdserver.PeerHashKVPath {
				requests.Add(1)
			}
		})
		c.InitialCluster[c.Name] = c.AdvertisePeerURL
		c.AdvertiseClientURL = "http://" + relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
			if fail[i].Swap(false) {
				return nil, net.ErrClosed
			}
			return new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(c.ClientURL, "http://"))
		}).Address
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	closeMembers(t, members[2])
	put(t, quorumtest.WaitLeader(t, members[:2]...), "a", "1")
	requests.Store(0)
	for i := range fail {
		fail[i].Store(true)
	}
	members[2] = quorumtest.Start(t, configs[2])
	quorumtest.WaitReady(t, members[2])
	for _, m := range members {
		if err := m.CompareData(t.Context()); err != nil || requests.Load() > 0 {
			t.Fatalf("CompareData at %s = %v, after %d of etcd's requests; want none", m.Name(), err, requests.Load())
		}
	}
}

// Members up to 0.6.0 do not know the request for a hash. Their answer must not count as a sign of damage.
func TestMemberNamesAPeerThatIsTooOldToCompare(t *testing.T) {
	t.Parallel()
	old := httptest.NewUnstartedServer(http.NotFoundHandler()) // gRPC reads 404 as Unimplemented
	old.Config.Protocols = new(http.Protocols)
	old.Config.Protocols.SetUnencryptedHTTP2(true)
	old.Start()
	t.Cleanup(old.Close)
	var log quorumtest.LogBuffer
	configs := quorumtest.Configs(t, 2)
	configs[0].AdvertiseClientURL, configs[1].Logger = old.URL, slog.New(slog.NewTextHandler(&log, nil))
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitLeader(t, members...)
	put(t, members[1], "a", "1")
	closeMembers(t, members[1])

	m := quorumtest.Start(t, configs[1])
	quorumtest.Eventually(t, "the member logs why it waits", func() bool { return strings.Contains(log.String(), "compare the data") })
	if name := m.OldPeer(); name != configs[0].Name || strings.Contains(log.String(), "member remove") {
		t.Errorf("OldPeer = %q; want %q, and no advice to remove this member:\n%s", name, configs[0].Name, log.String())
	}
}

// startClientProxy is startPeerProxy for a client listener.
func startClientProxy(t *testing.T, target string, onRequest func(*http.Request)) string {
	t.Helper()
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	server := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport: &http.Transport{Protocols: &protocols, DisableKeepAlives: true},
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		Rewrite: func(r *httputil.ProxyRequest) {
			onRequest(r.In)
			r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(target, "://")
		},
	})
	server.Config.Protocols = &protocols
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func TestComparisonAsksOneOfThreeMembersAtATime(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	var overlapped atomic.Bool
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		c := &configs[i]
		c.AdvertiseClientURL = startClientProxy(t, c.ClientURL, func(r *http.Request) {
			if r.URL.Path != quorum.HashPath {
				return
			}
			if asked.Add(1) > 1 {
				overlapped.Store(true)
			}
			defer asked.Add(-1)
			select { // as long as hashing might take
			case <-time.After(100 * time.Millisecond):
			case <-r.Context().Done():
			}
		})
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Eventually(t, "the comparisons of the start are over", func() bool { return asked.Load() == 0 })
	overlapped.Store(false)
	for _, m := range members {
		if err := m.CompareData(t.Context()); err != nil || overlapped.Load() {
			t.Fatalf("CompareData at %s = %v; two members were asked at once: %t", m.Name(), err, overlapped.Load())
		}
	}
}
