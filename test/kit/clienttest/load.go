//go:build linux

// Package clienttest runs clients of every protocol while a test stops, restarts or upgrades members, and checks
// that no client loses anything, and that requests fail only in ways that the documentation names.
//
// The clients use package sdk, the documented REST API, and Apache Curator. Some acquire and release locks
// in a loop, some hold a lock from start to end, and some wait for one.
package clienttest

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TTL is the TTL of the clients' sessions.
const TTL = 6 * time.Second

// sharedLock is the lock that all clients acquire in turn.
const sharedLock = "clients/shared"

//go:embed CuratorClient.java
var curatorSource []byte

// A Program is a client in a process of its own, such as CuratorClient.java. Its command gets these arguments:
//
//  1. the endpoints, separated by commas
//  2. the TTL in milliseconds
//  3. the name of a lock that no other client uses
//  4. the name of the lock that all clients share
//  5. the name of a lock to hold until the end
//  6. the path of the shared lock's [Journal], where it records its holds under Name
//
// When the program holds the lock of argument 5, it sends "ready TOKEN" (see [childtest.SendToParent]). When its
// standard input ends, it stops and sends "held CYCLES LONGEST-CYCLE-IN-MS RECONNECTS". It exits with an error if it
// loses a lock.
type Program struct {
	Name    string // the client's name in the journal
	Command []string

	zooKeeper bool // connects to the ZooKeeper API, not to REST
}

// A Load is a set of running clients. Use it only from the test's own goroutine.
type Load struct {
	journal  *Journal
	pacer    *pacer
	clients  []string // names in the journal: "stream" (the SDK), "rest" and those of the programs
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	programs []*childtest.Child // in the same order as their names, which are the last entries of clients
	sdk      *sdkClients
	rest     *restClients
	queue    *waitQueue
}

// Start starts the built-in clients and the given programs. It returns when all of them have held locks.
//
// A hold in jeopardy fails the test, which leaves a keepalive only a sixth of [TTL]. So the test must run alone.
func Start(t *testing.T, c *clustertest.Cluster, programs ...Program) *Load {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestTimed") {
		t.Fatal("these clients assert a duration: begin the test's name with TestTimed")
	}
	programs = append([]Program{curator(t)}, programs...)
	l := &Load{journal: NewJournal(t), pacer: newPacer(), clients: []string{"stream", "rest"}}
	for _, p := range programs {
		l.programs = append(l.programs, l.startProgram(t, c, p))
		l.clients = append(l.clients, p.Name)
	}
	for _, child := range l.programs {
		var token int64
		child.Scan(t, "ready %d", &token)
	}
	var ctx context.Context
	ctx, l.cancel = context.WithCancel(t.Context())
	l.sdk = startSDK(ctx, t, l, c)
	l.rest = startREST(ctx, t, l, c)
	t.Cleanup(l.stopClients) // runs before the clients are closed
	l.queue = startWaitQueue(t, c)
	l.WaitProgress(t)
	return l
}

// WaitProgress waits until each kind of client has acquired and released more locks. The SDK and REST clients
// skip their pauses until shortly after it returns, so call it right before a fault to have requests in flight.
func (l *Load) WaitProgress(t *testing.T) {
	t.Helper()
	l.pacer.burst(clustertest.WaitTimeout)
	l.journal.WaitProgress(t, l.clients...)
	l.pacer.burst(burstTime)
}

// Finish stops the clients and checks their results. The only errors allowed are those for which the documentation
// says to try another member. No lock may have had two holders, tokens must have grown, and no client may have lost
// its session, its lock or its place in a queue. Finish logs each program's longest cycle of acquire and release.
func (l *Load) Finish(t *testing.T) {
	t.Helper()
	l.stopClients()
	for i, child := range l.programs {
		child.Release(t)
		var cycles, longest, reconnects int
		child.Scan(t, "held %d %d %d", &cycles, &longest, &reconnects)
		child.Wait(t)
		t.Logf("%s: %d acquires and releases, longest cycle %v, %d reconnects", l.clients[len(l.clients)-len(l.programs)+i], cycles, time.Duration(longest)*time.Millisecond, reconnects)
	}
	l.sdk.check(t)
	l.rest.check(t)
	l.queue.check(t)
	holds, err := l.journal.Check()
	if err != nil {
		t.Errorf("%s: %v", sharedLock, err)
	}
	t.Logf("holds of the shared lock by client: %v", holds)
}

// stopClients stops the SDK and REST clients that acquire and release locks all the time, and waits for them. The
// clients in l.queue keep waiting for their lock.
func (l *Load) stopClients() {
	l.cancel()
	l.wg.Wait()
}

// useSharedLock is the work of a client that holds the shared lock.
func (l *Load) useSharedLock(client string, token int64) {
	l.journal.Record("enter", client)
	l.journal.Record("holds", client, token)
	l.journal.Record("leave", client)
	l.pacer.pause(holdPause)
}

// curator returns the program that uses Apache Curator.
func curator(t *testing.T) Program {
	t.Helper()
	source := filepath.Join(t.TempDir(), "CuratorClient.java")
	if err := os.WriteFile(source, curatorSource, 0o600); err != nil {
		t.Fatal(err)
	}
	command := childtest.Java(t, source)
	if !fullLoad() {
		command = slices.Insert(command, 1, fmt.Sprint("-DroundPauseMillis=", curatorPause.Milliseconds()))
	}
	return Program{Name: "curator", Command: command, zooKeeper: true}
}

func (l *Load) startProgram(t *testing.T, c *clustertest.Cluster, p Program) *childtest.Child {
	t.Helper()
	endpoints, prefix := c.Endpoints(), ""
	if p.zooKeeper {
		endpoints, prefix = nil, "/"
		for _, m := range c.Members {
			endpoints = append(endpoints, m.ZooKeeper)
		}
	}
	args := append(p.Command[1:len(p.Command):len(p.Command)], strings.Join(endpoints, ","), fmt.Sprint(TTL.Milliseconds()),
		prefix+"clients/"+p.Name, prefix+sharedLock, prefix+"held/"+p.Name, l.journal.Path())
	// Not the context of the test: it ends before the test's cleanups, which may still need the child.
	return childtest.Start(t, exec.CommandContext(context.Background(), p.Command[0], args...))
}
