//go:build linux

package faults

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A sharedLock is a lock whose clients use different protocols.
type sharedLock struct {
	name     string
	journal  *clienttest.Journal
	throttle throttle
	stop     chan struct{}               // closed to stop the clients in this process
	wg       sync.WaitGroup              // counts the clients in this process
	errs     chan error                  // their results
	programs map[string]*childtest.Child // clients in other languages, by name
}

// maxClients is the largest number of clients in this process for one lock.
const maxClients = 16

func newSharedLock(t *testing.T, name string) *sharedLock {
	return &sharedLock{
		name: name, journal: clienttest.NewJournal(t), stop: make(chan struct{}), errs: make(chan error, maxClients),
		programs: map[string]*childtest.Child{},
	}
}

// runClient starts a client in this process.
func (l *sharedLock) runClient(name string, ttl time.Duration, run func(*lockClient) error) {
	x := &lockClient{name: name, lock: l.name, ttl: ttl, journal: l.journal, stop: l.stop, throttle: &l.throttle}
	l.wg.Go(func() { l.errs <- run(x) })
}

// runProgram starts a client in another language as a child process.
func (l *sharedLock) runProgram(t *testing.T, name string, ttl time.Duration, c *clustertest.Cluster, command []string, extraArgs ...string) {
	t.Helper()
	args := []string{strings.Join(zkServers(c.Members), ","), strconv.FormatInt(ttl.Milliseconds(), 10), "/" + l.name, name, l.journal.Path()}
	l.programs[name] = startProgram(t, command, append(args, extraArgs...)...)
}

// killHolder kills a child process while it holds the lock.
func (l *sharedLock) killHolder(t *testing.T, name string) {
	t.Helper()
	k := l.programs[name]
	delete(l.programs, name)
	k.Send(t, "stay")
	k.Scan(t, "stays")
	k.Kill()
	l.journal.Record("killed", name)
}

// stopAll stops all clients. A client that hangs or has had an error fails the test.
func (l *sharedLock) stopAll(t *testing.T) {
	t.Helper()
	close(l.stop)
	for name, k := range l.programs {
		k.Release(t)
		var holds int
		k.Scan(t, "held %d", &holds)
		k.Wait(t)
		t.Logf("%s: %s held the lock %d times", l.name, name, holds)
	}
	l.wg.Wait() // their context has a timeout
	close(l.errs)
	for err := range l.errs {
		if err != nil {
			t.Error(err)
		}
	}
}

// TestClientsOfAllProtocolsShareOneLock runs Curator, kazoo, go-zookeeper, REST and SDK clients that use the
// same two locks on three members for more than half a minute. Meanwhile it kills two leaders, and a holder
// of each lock. A lock must never have two holders, and must pass on in the order of its queue with growing
// tokens. Every client must get it several times, and none may hang.
//
// Curator sees only znodes with Curator's names. So kazoo uses those names for the lock that it shares with
// Curator. For the other lock kazoo uses its own names, as its users do.
func TestClientsOfAllProtocolsShareOneLock(t *testing.T) {
	runParallel(t, heavyLoad)
	const ttl = 10 * time.Second
	pause := 5 * time.Second // after each of the three faults
	if testing.Short() {
		pause = 2 * time.Second
	}
	curator, kazoo := childtest.Java(t, "testdata/CuratorLock.java"), kazooCommand(t)
	c := clustertest.Start(t, 3, clustertest.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), 3*clustertest.WaitTimeout)
	defer cancel()
	withCurator, withoutCurator := newSharedLock(t, "mixed/curator"), newSharedLock(t, "mixed/kazoo")
	locks := []*sharedLock{withCurator, withoutCurator}
	withCurator.runProgram(t, "curator-1", ttl, c, curator)
	withCurator.runProgram(t, "curator-2", ttl, c, curator)
	withCurator.runProgram(t, "kazoo-1", ttl, c, kazoo, "curator")
	withoutCurator.runProgram(t, "kazoo-2", ttl, c, kazoo, "kazoo")
	withoutCurator.runProgram(t, "kazoo-3", ttl, c, kazoo, "kazoo")
	for _, l := range locks {
		for _, k := range l.programs {
			k.Scan(t, "started")
		}
		for _, n := range []string{"1", "2"} {
			l.runClient("rest-"+n, ttl, func(x *lockClient) error { return x.runREST(ctx, c.Client(clustertest.ClientOptions{})) })
			client := dial(t, c.Endpoints(), sdk.WithTTL(ttl))
			l.runClient("sdk-"+n, ttl, func(x *lockClient) error { return x.runSDK(ctx, client) })
			l.runClient("go-"+n, ttl, func(x *lockClient) error { return x.runZooKeeper(ctx, zkServers(c.Members)) })
		}
	}
	runSlowly := func() {
		for _, l := range locks {
			l.throttle.on.Store(true)
		}
		clustertest.Sleep(t, pause)
		for _, l := range locks {
			l.throttle.on.Store(false)
		}
		for range 3 { // each client gets about two turns at full speed
			for _, l := range locks {
				l.journal.WaitProgress(t)
			}
		}
	}
	start := time.Now()
	runSlowly()
	for i, victims := range [][]string{nil, {"curator-2", "kazoo-3"}, nil} {
		var fault string
		var killedMember *clustertest.Member
		if victims != nil {
			fault = "the holders " + strings.Join(victims, " and ")
			for n, l := range locks {
				l.killHolder(t, victims[n])
			}
		} else {
			leader := c.WaitLeader(t)
			fault = "the leader " + leader.Name
			leader.Kill(t)
			killedMember = leader
		}
		killed := time.Now()
		for _, l := range locks {
			l.journal.WaitProgress(t)
			t.Logf("%s had new holders %v after the kill of %s", l.name, time.Since(killed), fault)
		}
		if killedMember != nil {
			killedMember.Restart(t)
			c.WaitReady(t, killedMember)
		}
		if i < 2 || !testing.Short() {
			runSlowly()
		}
	}
	took := time.Since(start)
	stopping := time.Now()
	for _, l := range locks {
		l.stopAll(t)
	}
	t.Logf("the clients ran for %v and stopped within %v", took, time.Since(stopping))

	reader := c.Client(clustertest.ClientOptions{})
	defer reader.Close()
	for _, l := range locks {
		holds, err := l.journal.Check()
		if err != nil {
			t.Errorf("%s: %v", l.name, err)
		}
		t.Logf("%s: holds by client: %v", l.name, holds)
		want := []string{"curator-1", "curator-2", "kazoo-1"}
		if l == withoutCurator {
			want = []string{"kazoo-2", "kazoo-3"}
		}
		for _, name := range append(want, "rest-1", "rest-2", "sdk-1", "sdk-2", "go-1", "go-2") {
			if holds[name] < 3 {
				t.Errorf("%s: %s held the lock %d times; want at least 3", l.name, name, holds[name])
			}
		}
		clustertest.Eventually(t, clustertest.WaitTimeout, "the queue is empty", func() bool {
			q, err := reader.Queue(t.Context(), l.name)
			return err == nil && q.Contenders == 0
		})
	}
}
