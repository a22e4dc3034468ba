//go:build linux

// Package holds checks that a program and the cluster agree on the program's holds. It runs random sequences of SDK
// calls or requests to a sidecar, requests of other clients and faults against three members. See README.md.
package holds

import (
	"context"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// The environment variables that configure a run.
const (
	durationVariable = "HOLDS_DURATION" // how long new sequences start, such as "30m"; empty: a minute
	seedVariable     = "HOLDS_SEED"     // a number; empty: 1
	sequenceVariable = "HOLDS_SEQUENCE" // the number of the only sequence, which then runs again and again; empty: all
	stopVariable     = "HOLDS_STOP_AT"  // the run ends at the first failure with this text
	sidecarVariable  = "HOLDS_SIDECAR"  // "true": only the sequences of applications behind a sidecar run
)

const (
	activeSequences = 8   // run at once, without those that wait in a long comparison
	maxSequences    = 64  // run at once, with them
	minSequences    = 400 // a run with fewer misses known kinds of faults
	maxFailures     = 20  // no sequence starts after these
	killInterval    = 8 * time.Second
)

// A run is a cluster, and the sequences that use it at the same time.
type run struct {
	t         *testing.T
	seed      uint64
	began     time.Time
	sidecars  bool // see sidecarVariable
	binary    string
	dir       string // for the applications' heartbeats
	cluster   *clustertest.Cluster
	peers     peerLinks
	readers   []*clustertest.Client // one for each member, without retries
	zooKeeper *zk.Conn

	disputes atomic.Int32 // comparisons that have found a difference for some time
	restarts atomic.Int32 // grows before a kill, and again when the member is ready
	failures atomic.Int32
	compared atomic.Int64
	found    atomic.Bool // a failure has the text of stopVariable

	mu    sync.Mutex
	taken map[string]int // the number of steps of each action
}

func TestProgramAndClusterAgree(t *testing.T) {
	duration := setting(t, durationVariable, time.Minute, time.ParseDuration)
	only := setting(t, sequenceVariable, 0, strconv.Atoi)
	r := startRun(t, setting(t, seedVariable, 1, func(text string) (uint64, error) { return strconv.ParseUint(text, 10, 64) }))
	r.sidecars = setting(t, sidecarVariable, false, strconv.ParseBool)
	t.Logf("seed %d", r.seed)

	ctx, finish := context.WithCancel(context.Background())
	go func() {
		defer finish()
		r.runSequences(duration, only)
	}()
	defer func() { <-ctx.Done() }()
	r.killMembers(ctx)
}

func setting[T any](t *testing.T, variable string, value T, parse func(string) (T, error)) T {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return value
	}
	value, err := parse(text)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return value
}

func startRun(t *testing.T, seed uint64) *run {
	t.Helper()
	r := &run{t: t, seed: seed, dir: t.TempDir(), taken: map[string]int{}}
	r.cluster = clustertest.Start(t, 3, clustertest.Options{AdvertisePeer: func(address string) string { return r.peers.relay(t, address) }})
	r.binary = clustertest.Binary(t)
	var addresses []string
	for _, m := range r.cluster.Members {
		reader := r.cluster.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}, NoRetry: true})
		t.Cleanup(reader.Close)
		r.readers = append(r.readers, reader)
		addresses = append(addresses, m.ZooKeeper)
	}
	var err error
	if r.zooKeeper, _, err = zk.Connect(addresses, 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.zooKeeper.Close)
	r.began = time.Now()
	return r
}

// runSequences starts sequences for the duration, and waits for their end. On a slow machine it continues for up to
// two minutes to reach minSequences, and until each action has been taken.
func (r *run) runSequences(duration time.Duration, only int) {
	active, running := make(chan struct{}, activeSequences), make(chan struct{}, maxSequences)
	if r.sidecars {
		running = make(chan struct{}, activeSequences) // each has a process, and most of them wait
	}
	var wg sync.WaitGroup
	started := 0
	for stopAt := os.Getenv(stopVariable); r.failures.Load() < maxFailures && !r.found.Load(); {
		over := time.Since(r.began) - duration
		enough := over > 0 && started >= minSequences || over > 2*time.Minute
		if enough && (only != 0 || r.sidecars || r.t.Failed() || len(r.untaken()) == 0) {
			break
		}
		if over > 5*time.Minute {
			r.t.Errorf("no sequence has taken the actions %q", r.untaken())
			break
		}
		running <- struct{}{}
		active <- struct{}{}
		started++
		s := newSequence(r, started, only, sync.OnceFunc(func() { <-active }))
		wg.Go(func() {
			defer func() { <-running }()
			defer s.yield()
			if err := s.play(); err != nil {
				r.failures.Add(1)
				r.found.CompareAndSwap(false, stopAt != "" && strings.Contains(err.Error(), stopAt))
				r.t.Errorf("%s\n%v\n\n%s", s, err, s.trace)
			}
		})
	}
	wg.Wait()
	steps := 0
	for _, n := range r.taken {
		steps += n
	}
	r.t.Logf("%d sequences, %d steps, %d comparisons, %d failures", started, steps, r.compared.Load(), r.failures.Load())
}

func (r *run) untaken() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range actions {
		if r.taken[a.name] == 0 {
			names = append(names, a.name)
		}
	}
	return names
}

// killMembers kills and restarts one member after another, until ctx ends. It waits while there is a dispute. A client
// checks its holds when it connects again, which would hide a difference, and a new leader starts each TTL again.
func (r *run) killMembers(ctx context.Context) {
	random := rand.New(rand.NewPCG(r.seed, 0))
	for kills := 0; ; kills++ {
		due := time.Now().Add(killInterval)
		if !clustertest.Poll(ctx, func() bool { return time.Now().After(due) && r.disputes.Load() == 0 }) {
			r.t.Logf("%d members killed", kills)
			return
		}
		m := r.cluster.Members[random.IntN(len(r.cluster.Members))]
		r.restarts.Add(1)
		m.Kill(r.t)
		m.Restart(r.t)
		r.cluster.WaitReady(r.t, m)
		r.restarts.Add(1)
	}
}
