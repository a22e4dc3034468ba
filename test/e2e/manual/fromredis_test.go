//go:build linux

package manual

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/postgrestest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const (
	// shortExpiry is the expiry of a key that the test outlasts, by waiting for longWait.
	shortExpiry = 500 * time.Millisecond
	longWait    = 2 * shortExpiry

	// longExpiry is for a copy whose work relies on its key. Redis protects only work that ends before the expiry.
	longExpiry = 10 * time.Minute
)

// A version is a stage of a program's move to Lockkeeper.
type version int

const (
	oldLockOnly version = iota
	bothLocks
	lockkeeperOnly
)

// mixedVersions lists the copies that meet in a rolling update or a rollback. The last rows are the controls.
var mixedVersions = []struct {
	name           string
	holder, waiter version
	overlap        bool
}{
	{"in the first deployment, a new copy waits for an old one", oldLockOnly, bothLocks, false},
	{"in the first deployment, an old copy waits for a new one", bothLocks, oldLockOnly, false},
	{"in the second deployment, a new copy waits for an old one", bothLocks, lockkeeperOnly, false},
	{"in the second deployment, an old copy waits for a new one", lockkeeperOnly, bothLocks, false},
	{"in a single deployment, a new copy overlaps an old one", oldLockOnly, lockkeeperOnly, true},
	{"in a single deployment, an old copy overlaps a new one", lockkeeperOnly, oldLockOnly, true},
}

func TestMoveFromRedisNeedsTwoDeployments(t *testing.T) {
	t.Parallel()
	cluster, blocks := startClusterForMove(t), redisVersions(t)
	for _, c := range mixedVersions {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMove(t, cluster, startRedis(t))
			expiry := shortExpiry // in the second deployment, the key may even expire during the work
			if c.holder == oldLockOnly || c.waiter == oldLockOnly {
				expiry = longExpiry
			}
			holder := m.startWorking(withExpiry(blocks[c.holder], expiry))
			m.checkOverlap(holder, c.overlap, func() *childtest.Child { return m.startCopy(withExpiry(blocks[c.waiter], shortExpiry)) })
		})
	}
}

// In the first deployment, a new copy crashes. The next one waits for its lock for longer than Redis's expiry, and gets it
// while an old copy works.
func TestMoveFromRedisNeedsThePagesOrderOfLocks(t *testing.T) {
	t.Parallel()
	cluster, blocks := startClusterForMove(t), redisVersions(t)
	for _, c := range []struct {
		name, block string
		overlap     bool
	}{
		{"with Redis's lock inside, the new copy waits", blocks[bothLocks], false},
		{"with Redis's lock outside, the copies overlap", mustApply(t, blocks[bothLocks], edit{`with (.* as hold), (.*):`, "with $2, $1:"}), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMove(t, cluster, startRedis(t))
			m.startWorking(withExpiry(c.block, shortExpiry)).Kill()
			waiter := m.startCopy(withExpiry(c.block, shortExpiry))
			clustertest.Eventually(t, poll.Timeout, "the new copy waits for Lockkeeper", m.hasWaiter)
			clustertest.Sleep(t, longWait)
			holder := m.startWorking(withExpiry(blocks[oldLockOnly], longExpiry))
			m.checkOverlap(holder, c.overlap, func() *childtest.Child {
				m.remove(m.queue().Holder) // stands for the expiry of the crashed copy's session
				return waiter
			})
		})
	}
}

// The page has one block for PostgreSQL. The other two versions lack one of its locks.
func TestMoveFromPostgreSQLNeedsTwoDeployments(t *testing.T) {
	t.Parallel()
	address, cluster := startPostgres(t), startClusterForMove(t)
	both := example{page: "docs/programs/from-redis.md", marker: "pg_advisory_xact_lock"}.block(t).text
	blocks := map[version]string{
		oldLockOnly:    mustApply(t, both, edit{`client\.lock.* as hold, |.*hold\.check.*\n|, hold\.token`, ""}),
		bothLocks:      both,
		lockkeeperOnly: mustApply(t, both, edit{`.*the second deployment removes this line\n`, ""}),
	}
	for i, c := range mixedVersions {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMove(t, cluster, newDatabase(t, address, fmt.Sprint("move", i)))
			m.checkOverlap(m.startWorking(blocks[c.holder]), c.overlap, func() *childtest.Child { return m.startCopy(blocks[c.waiter]) })
		})
	}
}

// redisVersions returns the page's first three blocks, indexed by their version.
func redisVersions(t *testing.T) []string {
	blocks := blocksOf(t, "docs/programs/from-redis.md")
	return []string{blocks[oldLockOnly].text, blocks[bothLocks].text, blocks[lockkeeperOnly].text}
}

func withExpiry(block string, expiry time.Duration) string {
	return apply(block, edit{`(r\.lock\(.*?timeout=)\d+`, fmt.Sprint("${1}", expiry.Seconds())})
}

// startClusterForMove starts a member at which no session expires during a test.
func startClusterForMove(t *testing.T) *clustertest.Cluster {
	return clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}})
}

// A move runs copies of a program that share one lock of Lockkeeper and one old lock. Each copy works for one step, which
// lasts until the test releases the copy.
type move struct {
	*run
	old    oldServer
	python string
}

func newMove(t *testing.T, cluster *clustertest.Cluster, old oldServer) *move {
	return &move{run: newRun(t, cluster, program{}), old: old, python: childtest.Python(t)}
}

func (m *move) startCopy(block string) *childtest.Child {
	cmd := exec.Command(m.python, writeSource(m.t, "move.py", apply(block, edit{`orders/42`, m.lock})))
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LOCKKEEPER_ENDPOINTS=" + m.endpoint, m.old.variable}
	return childtest.Start(m.t, cmd)
}

func (m *move) startWorking(block string) *childtest.Child {
	child := m.startCopy(block)
	child.Next(m.t, "working")
	return child
}

func (m *move) hasWaiter() bool { return len(m.queue().Waiters) > 0 }

// checkOverlap lets another copy contend while the holder is in its step. That copy must begin its own step at once if want
// is set, and otherwise only after the holder's.
func (m *move) checkOverlap(holder *childtest.Child, want bool, contend func() *childtest.Child) {
	waitsForOldLock := m.old.watch()
	next := contend()
	works := func() bool { return len(next.Messages) > 0 }
	clustertest.Eventually(m.t, poll.Timeout, "the next copy works or waits", func() bool {
		return works() || m.hasWaiter() || waitsForOldLock()
	})
	if !works() {
		clustertest.Sleep(m.t, longWait)
	}
	if got := works(); got != want {
		m.t.Fatalf("the copies overlap: %v; want %v", got, want)
	}
	holder.Release(m.t)
	holder.Wait(m.t)
	next.Next(m.t, "working")
	next.Release(m.t)
	next.Wait(m.t)
	m.wantNothingLeft()
}

// An oldServer has the lock that a program moves from.
type oldServer struct {
	variable string                     // gives a copy the server's address
	watch    func() (waits func() bool) // waits reports whether a copy waits for the lock
}

func startRedis(t *testing.T) oldServer {
	skiptest.RequirePrograms(t, "redis-server", "redis-cli")
	address := freeAddress(t)
	host, port, _ := net.SplitHostPort(address)
	childtest.Start(t, exec.Command("redis-server", "--bind", host, "--port", port, "--save", "", "--dir", t.TempDir()))
	url := "redis://" + address
	clustertest.Eventually(t, poll.Timeout, "Redis responds", func() bool {
		return exec.CommandContext(t.Context(), "redis-cli", "-u", url, "ping").Run() == nil
	})
	return oldServer{"REDIS=" + url, func() func() bool {
		outputOf(t, "redis-cli", "-u", url, "config", "resetstat")
		return func() bool { // redis-py repeats its SET only while the key is taken
			found := setCalls.FindStringSubmatch(outputOf(t, "redis-cli", "-u", url, "info", "commandstats"))
			return found != nil && found[1] != "1"
		}
	}}
}

var setCalls = regexp.MustCompile(`cmdstat_set:calls=(\d+)`)

// startPostgres returns the connection string of a new server.
func startPostgres(t *testing.T) string {
	skiptest.RequirePrograms(t, "psql")
	server, err := postgrestest.Start()
	if errors.Is(err, postgrestest.ErrMissing) {
		skiptest.Skip(t, "%v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Stop(); err != nil {
			t.Error(err)
		}
	})
	return server.Address()
}

// newDatabase creates a database, which has advisory locks of its own.
func newDatabase(t *testing.T, server, name string) oldServer {
	outputOf(t, "psql", "-Xc", "CREATE DATABASE "+name, server)
	query := "SELECT pid FROM pg_stat_activity WHERE wait_event = 'advisory' AND datname = '" + name + "'"
	waits := func() bool { return outputOf(t, "psql", "-XAtc", query, server) != "" }
	return oldServer{"POSTGRES=" + server + " dbname=" + name, func() func() bool { return waits }}
}

func outputOf(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", program, err)
	}
	return strings.TrimSpace(string(out))
}
