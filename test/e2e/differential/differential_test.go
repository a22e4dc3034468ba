package differential

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

var (
	seedFlag   = flag.Uint64("seed", 0, "seed of the first random script; 0: always the same scripts")
	numScripts = flag.Int("scripts", 64, "number of random scripts on standalone servers; other tests play a share of it")
	longRun    = flag.Duration("long", 0, "play new random scripts for this long, and log their seeds")
)

// The sizes of the random tests.
const (
	followerPercent = 30 // of -scripts, the share played on followers too
	apachePercent   = 6  // of -scripts, the share that compares Apache ZooKeeper with itself
	scriptLength    = 200
	concurrency     = 12 // scripts played at the same time
	shrinkTime      = 20 * time.Second
)

// A pair has the addresses of an Apache ZooKeeper server and of a Lockkeeper member in the same role.
type pair struct{ apache, lockkeeper string }

// The servers of all tests: standalone ones, and ensembles of three.
var (
	standalone = &zktest.Shared[pair]{Start: func(tb testing.TB) pair {
		apache := zktest.Apache(tb, 1)
		c := clustertest.Start(tb, 1, clustertest.Options{Flags: flags(tb)})
		return pair{apache[0], c.Members[0].ZooKeeper}
	}}
	ensembles = &zktest.Shared[ensemblePair]{Start: func(tb testing.TB) (e ensemblePair) {
		apache := zktest.Apache(tb, 3)
		i := slices.IndexFunc(apache, zktest.IsFollower)
		if i < 0 {
			tb.Fatal("the Apache ensemble has no follower")
		}
		j := slices.IndexFunc(apache, func(address string) bool { return !zktest.IsFollower(address) })
		c := clustertest.Start(tb, 3, clustertest.Options{Flags: flags(tb)})
		leader := c.WaitLeader(tb)
		return ensemblePair{
			leader:   pair{apache[j], leader.ZooKeeper},
			follower: pair{apache[i], c.Others(leader)[0].ZooKeeper},
		}
	}}
)

// An ensemblePair has the addresses of two ensembles.
type ensemblePair struct{ leader, follower pair }

func flags(tb testing.TB) []string {
	file := filepath.Join(tb.TempDir(), "super")
	if err := os.WriteFile(file, []byte(zktest.SuperDigest+"\n"), 0o600); err != nil {
		tb.Fatal(err)
	}
	return []string{"--zookeeper-super-digest-file", file, "--zookeeper-max-client-cnxns", "0", "--zookeeper-enforce-quota", "--zookeeper-4lw-whitelist", "*"}
}

var scriptCount atomic.Int64 // gives each script a znode of its own

// compare plays a script on both servers, and returns where they differ.
func (p pair) compare(s script) (step int, diff string, err error) {
	n := scriptCount.Add(1)
	a, err := play(p.apache, fmt.Sprintf("/a%d", n), s)
	if err != nil {
		return 0, "", fmt.Errorf("ZooKeeper: %w", err)
	}
	b, err := play(p.lockkeeper, fmt.Sprintf("/b%d", n), s)
	if err != nil {
		return 0, "", fmt.Errorf("Lockkeeper: %w", err)
	}
	step, diff = compare(a, b)
	return step, diff, nil
}

// check plays a script. If the servers differ, it shortens the script while they still do, and fails the
// test with the result.
func (p pair) check(t *testing.T, name string, s script) {
	t.Helper()
	last, diff, err := p.compare(s)
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	if last < 0 {
		return
	}
	s = s[:min(last+1, len(s))]
	end := time.Now().Add(shrinkTime)
	for i := len(s) - 2; i >= 0 && time.Now().Before(end); i-- {
		shorter := append(slices.Clone(s[:i]), s[i+1:]...)
		if !shorter.valid() {
			continue
		}
		if last, shorterDiff, err := p.compare(shorter); err == nil && last >= 0 {
			s, diff = shorter[:min(last+1, len(shorter))], shorterDiff
			i = min(i, len(s)-1)
		}
	}
	t.Errorf("%s: the servers differ:\n%v%s", name, s, diff)
}

// valid reports whether only connected clients act, and only disconnected ones reconnect.
func (s script) valid() bool {
	var disconnected [numClients]bool
	for i := range s {
		c := s[i].client
		if disconnected[c] != (s[i].action == reconnect) {
			return false
		}
		disconnected[c] = s[i].action == disconnect
	}
	return true
}

// random plays n random scripts, with consecutive seeds.
func (p pair) random(t *testing.T, first uint64, n int) {
	t.Helper()
	var next atomic.Int64
	var wg sync.WaitGroup
	for range concurrency {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(n) && !t.Failed(); i = next.Add(1) - 1 {
				seed := first + uint64(i)
				p.check(t, fmt.Sprintf("seed %d", seed), generate(seed, scriptLength))
			}
		})
	}
	wg.Wait()
}

// shareOfScripts returns a percentage of -scripts, rounded up.
func shareOfScripts(percent int) int { return (*numScripts*percent + 99) / 100 }

func firstSeed() uint64 {
	if *seedFlag != 0 {
		return *seedFlag
	}
	return 1
}

func TestRandomScriptsOnStandaloneServer(t *testing.T) {
	p := standalone.Use(t)
	t.Parallel()
	p.random(t, firstSeed(), *numScripts)
}

func TestRandomScriptsOnFollower(t *testing.T) {
	e := ensembles.Use(t)
	t.Parallel()
	e.follower.random(t, firstSeed(), shareOfScripts(followerPercent))
}

// TestNewRandomScripts plays new scripts for the time given by -long.
func TestNewRandomScripts(t *testing.T) {
	if *longRun == 0 {
		t.Skip("needs -long")
	}
	p := standalone.Use(t)
	for end := time.Now().Add(*longRun); time.Now().Before(end) && !t.Failed(); {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		p.random(t, seed, *numScripts)
	}
}

// TestApacheAgreesWithItself plays both sides of each script on the same Apache ZooKeeper server. A
// difference is a fault of these tests.
func TestApacheAgreesWithItself(t *testing.T) {
	apache := standalone.Use(t).apache
	t.Parallel()
	pair{apache, apache}.random(t, 1_000_000, shareOfScripts(apachePercent))
}
