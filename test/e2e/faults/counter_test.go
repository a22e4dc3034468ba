//go:build linux

package faults

import (
	"bufio"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// counterVariable is the environment variable with the path of the counter file for TestCounterChild.
const counterVariable = "FAULTS_COUNTER_FILE"

// TestCounterIsExactWhileLeadersAreKilled lets eight processes count in one file, which only a lock protects,
// while the leader of three members is killed ten times. The count must be exact and tokens must grow. The
// processes may notice nothing but pauses.
func TestCounterIsExactWhileLeadersAreKilled(t *testing.T) {
	runParallel(t, heavyLoad)
	const (
		kills    = 10
		programs = 8
		apart    = 500 * time.Millisecond // from a healthy cluster to the next kill
	)
	c := clustertest.Start(t, 3, clustertest.Options{})
	counter := clienttest.OpenCounter(t, filepath.Join(t.TempDir(), "counter"))
	children := make([]*childtest.Child, programs)
	for i := range children {
		endpoints := c.Endpoints()
		children[i] = startChild(t, append(endpoints[i%3:], endpoints[:i%3]...), "TestCounterChild", counterVariable+"="+counter.Path())
	}
	for _, k := range children {
		k.Scan(t, "counts")
	}
	setSpeed := func(speed string) {
		for _, k := range children {
			k.Send(t, speed)
		}
	}
	waitCounts := func(n int) {
		want := counter.Len(t) + n
		clustertest.Eventually(t, clustertest.WaitTimeout, "the count continues", func() bool { return counter.Len(t) >= want })
	}
	start := time.Now()
	for i := range kills {
		clustertest.Sleep(t, apart)
		setSpeed("fast")
		waitCounts(3 * programs)
		leader := c.WaitLeader(t)
		before := counter.Len(t)
		leader.Kill(t)
		killed := time.Now()
		successor := c.WaitLeader(t)
		clustertest.Eventually(t, clustertest.WaitTimeout, "the count continues", func() bool { return counter.Len(t) > before+1 })
		t.Logf("kill %d: leadership moved from %s to %s; the count continued after %v", i+1, leader.Name, successor.Name, time.Since(killed))
		waitCounts(programs)
		setSpeed("slow")
		leader.Restart(t)
		c.WaitReady(t, leader)
	}
	clustertest.Sleep(t, apart)
	for _, k := range children {
		k.Release(t)
	}
	took := time.Since(start)

	var sum, moves int
	var longest time.Duration
	for _, k := range children {
		var counted, moved int
		var waited int64
		k.Scan(t, "counted %d %d %d", &counted, &waited, &moved)
		k.Wait(t)
		if counted == 0 {
			t.Error("a process never got the lock")
		}
		sum, moves, longest = sum+counted, moves+moved, max(longest, time.Duration(waited))
	}
	if moves == 0 {
		t.Error("no process ever connected to another member")
	}
	counts, err := counter.Counts(t, 0)
	if err != nil {
		t.Error(err)
	}
	if len(counts) != sum {
		t.Errorf("the processes counted %d times; the file has %d entries", sum, len(counts))
	}
	for i := 1; i < len(counts); i++ { // each hold counts once
		if counts[i].Token == counts[i-1].Token {
			t.Errorf("the entries %d and %d have the same token %d", i, i+1, counts[i].Token)
		}
	}
	t.Logf("%d counts in %v with %d changes of member. Longest pause of one process %v, of the count %v",
		sum, took, moves, longest, clienttest.LongestPause(counts))
}

// TestCounterChild is a helper process and no test of its own. It counts until the test stops it. Then it
// reports the number of its counts, the longest time for one count in nanoseconds, and how often it changed
// to another member. It begins slowly. The lines "fast" and "slow" on standard input change its speed.
func TestCounterChild(t *testing.T) {
	client := childClient(t)
	counter := clienttest.OpenCounter(t, os.Getenv(counterVariable))
	stop := make(chan struct{})
	var slow throttle
	slow.on.Store(true)
	go func() { // ends when the parent closes standard input or exits
		for parent := bufio.NewScanner(os.Stdin); parent.Scan(); {
			slow.on.Store(parent.Text() == "slow")
		}
		close(stop)
	}()
	var longest time.Duration
	endpoint, moved := client.Endpoint(), 0
	for counted := 0; ; counted++ {
		select {
		case <-stop:
			childtest.SendToParent("counted %d %d %d", counted, longest, moved)
			return
		default:
		}
		start := time.Now()
		err := client.Do(t.Context(), "counter", func(ctx context.Context, token sdk.Token) error {
			slow.pause(ctx, 30*time.Millisecond)
			return counter.Increment("child", int64(token), func() error { return context.Cause(ctx) })
		})
		if err != nil {
			t.Fatalf("after %v: %v", time.Since(start), err)
		}
		longest = max(longest, time.Since(start))
		if now := client.Endpoint(); now != endpoint && now != "" {
			endpoint, moved = now, moved+1
		}
		if counted == 0 {
			childtest.SendToParent("counts")
		}
	}
}
