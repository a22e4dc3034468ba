package quorum_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestStartAloneAndRestart(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	id := m.ID()
	rev := put(t, m, "a", "1")
	quorumtest.Close(t, m)
	select {
	case <-m.Stopped():
	default:
		t.Error("Stopped is not closed after Close")
	}
	if err := m.Err(); err != nil {
		t.Errorf("Err = %v after Close; want nil", err)
	}

	cfg.InitialCluster = map[string]string{"m1": cfg.PeerURL} // the same cluster
	m = quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if m.ID() != id || m.Name() != "m1" || !m.IsLeader() || m.Term() < 2 {
		t.Errorf("after the restart: id %x; want %x; status %+v", m.ID(), id, m.Status())
	}
	got, at, err := contents(t.Context(), m, "", 0)
	if want := []string{"a=1@2"}; err != nil || !cmp.Equal(got, want) || at != rev {
		t.Errorf("contents = %q at %d, %v; want %q at %d", got, at, err, want, rev)
	}
}

// TestSingleMemberRestartsWithALongLog restarts a member whose log is so long that etcd compacts it
// during the start. An election before raft has applied the log would panic.
func TestSingleMemberRestartsWithALongLog(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	for i := range 150 {
		if _, err := m.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{{Key: fmt.Sprintf("k%d", i), Value: []byte("v")}}}); err != nil {
			t.Fatal(err)
		}
	}
	for range 15 { // "make soak" repeats the test
		quorumtest.Close(t, m)
		m = quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
	}
}

// TestOnlyVoterLeadsWithoutElectionTimeout starts a single member, which can win an election at
// once. The member must not wait for an election timeout, and must not request a read index before
// it leads, because etcd logs a warning for that.
// The test is not parallel, because etcd also warns of slow requests.
func TestOnlyVoterLeadsWithoutElectionTimeout(t *testing.T) {
	w := &warnings{}
	cfg := quorumtest.Config(t, "m1")
	cfg.Logger, cfg.Heartbeat, cfg.Election = slog.New(w), time.Second, 50*time.Second // an election timeout takes at least 50 s
	for range 4 {
		m := quorumtest.Start(t, cfg)
		if err := m.ReadIndex(t.Context()); err != nil {
			t.Error(err)
		}
		quorumtest.WaitReady(t, m)
		quorumtest.Close(t, m)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, message := range w.list {
		t.Errorf("logged: %s", message)
	}
}

// warnings is a log handler that keeps the messages of warnings and errors.
type warnings struct {
	mu   sync.Mutex
	list []string
}

func (w *warnings) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }

func (w *warnings) WithAttrs([]slog.Attr) slog.Handler { return w }

func (w *warnings) WithGroup(string) slog.Handler { return w }

func (w *warnings) Handle(_ context.Context, r slog.Record) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list = append(w.list, r.Message)
	return nil
}

// TestTimedCloseIsPrompt closes a member in the states that delay etcd. Etcd alone takes seven seconds if a stream is
// open or the quorum is lost.
func TestTimedCloseIsPrompt(t *testing.T) {
	const limit = 3 * time.Second
	for name, start := range map[string]func(*testing.T) *quorum.Member{
		"the member has had no quorum since its start": startWithoutQuorum,
		"the member leads": func(t *testing.T) *quorum.Member {
			members := quorumtest.StartThree(t)
			return quorumtest.WaitLeader(t, members[:]...)
		},
		"the leader has lost its quorum": func(t *testing.T) *quorum.Member {
			leader, _ := startTxnWithoutQuorum(t)
			return leader
		},
		"a stream is open":                        startWithOpenStream,
		"the leader waits for a member's version": startWithVersionRequest,
	} {
		t.Run(name, func(t *testing.T) {
			m := start(t)
			begun := time.Now()
			quorumtest.Close(t, m)
			if took := time.Since(begun); took > limit {
				t.Errorf("close took %v; want at most %v", took, limit)
			}
		})
	}
}

// startWithVersionRequest returns a leader whose etcd has just asked for a version, and gets no answer.
func startWithVersionRequest(t *testing.T) *quorum.Member {
	t.Helper()
	var silent, asked atomic.Bool
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		c := &configs[i]
		c.AdvertisePeerURL = startPeerProxy(t, c.PeerURL, func(r *http.Request) {
			if silent.Load() && r.URL.Path == "/version" && r.Header["Padding"] == nil { // the member's own pings have that header
				asked.Store(true)
				<-r.Context().Done()
			}
		})
		c.InitialCluster[c.Name] = c.AdvertisePeerURL
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	leader := quorumtest.WaitLeader(t, members...)
	silent.Store(true)
	quorumtest.Eventually(t, "the leader asks for a version", asked.Load)
	return leader
}

// startWithOpenStream starts a single member, and opens a stream on its client listener.
func startWithOpenStream(t *testing.T) *quorum.Member {
	t.Helper()
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	conn, err := grpc.NewClient(strings.TrimPrefix(cfg.ClientURL, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	stream, err := healthpb.NewHealthClient(conn).Watch(t.Context(), &healthpb.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	return m
}

// startWithoutQuorum restarts one member of a stopped cluster of three.
func startWithoutQuorum(t *testing.T) *quorum.Member {
	t.Helper()
	configs := quorumtest.Configs(t, 3)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...) // a member that has saved no state would wait for the others in Start
	for _, m := range members {
		quorumtest.Close(t, m)
	}
	return quorumtest.Start(t, configs[0])
}

// startTxnWithoutQuorum isolates the leader of a new cluster, and starts a transaction there.
func startTxnWithoutQuorum(t *testing.T) (*quorum.Member, <-chan error) {
	t.Helper()
	members := quorumtest.StartThree(t)
	leader := quorumtest.WaitLeader(t, members[:]...)
	partition(leader, members[:])
	result := make(chan error, 1)
	go func() {
		_, err := leader.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{{Key: "a"}}})
		result <- err
	}()
	return leader, result
}

func TestCloseWithoutQuorum(t *testing.T) {
	t.Parallel()
	m := startWithoutQuorum(t)
	select {
	case <-m.Ready():
		t.Error("the member is ready without a quorum")
	default:
	}
	if m.Leader() != 0 || m.IsLeader() {
		t.Errorf("without a quorum, Leader = %x; want none", m.Leader())
	}
	quorumtest.Close(t, m)
}

func TestCloseAfterLosingQuorum(t *testing.T) {
	t.Parallel()
	leader, result := startTxnWithoutQuorum(t)
	quorumtest.Close(t, leader)
	if err := <-result; !errors.Is(err, quorum.ErrUnknown) && !errors.Is(err, quorum.ErrDropped) {
		t.Errorf("running Txn = %v; want ErrUnknown, or ErrDropped if the leadership transfer came first", err)
	}
}

// TestCloseEndsRunningCalls closes a member while all kinds of calls run.
func TestCloseEndsRunningCalls(t *testing.T) { // not parallel: it keeps the processors busy
	cfg := quorumtest.Config(t, "m1")
	cfg.CompactEvery, cfg.KeepRevisions = 5*time.Millisecond, 10
	cfg.ServicePrefix = []string{"lockkeeper.test"}
	cfg.Register = func(s *grpc.Server) { s.RegisterService(&echo, struct{}{}) }
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	value := make([]byte, 1024)
	ended := make(chan string, 4)
	go func() {
		for {
			if _, err := m.Txn(context.Background(), quorum.Txn{Ops: []quorum.Op{{Key: "a", Value: value}, {Key: "b", Value: value}}}); err != nil {
				ended <- "txn"
				return
			}
		}
	}()
	go func() {
		for {
			_, err := m.Range(context.Background(), "", 0, func(string, []byte, int64) error { return nil })
			if err != nil && !errors.Is(err, quorum.ErrCompacted) {
				ended <- "range"
				return
			}
		}
	}()
	go func() {
		for {
			if err := m.ReadIndex(context.Background()); err != nil {
				ended <- "read index"
				return
			}
			m.Status()
			m.Members()
		}
	}()
	go func() {
		_ = m.KeepKey(context.Background(), "key", quorum.NewKeptValue(nil), time.Second)
		ended <- "KeepKey"
	}()
	quorumtest.Eventually(t, "some compactions", func() bool { return m.CompactedRevision() > 500 })
	quorumtest.Close(t, m)
	for range cap(ended) {
		select {
		case <-ended:
		case <-time.After(quorumtest.WaitTimeout):
			t.Fatal("a call still runs after Close")
		}
	}
	if s := m.Status(); s.Revision != 0 || s.SizeInUse != 0 {
		t.Errorf("status after Close: %+v", s)
	}
}
