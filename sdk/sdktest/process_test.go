//go:build linux

package sdktest_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// Environment variables and settings of the child process.
const (
	processRole      = "SDKTEST_PROCESS"
	processEndpoints = "SDKTEST_ENDPOINTS"
	processTTL       = 2 * time.Second
)

// TestProcess runs in the child processes of other tests. It acquires a lock or enters a double barrier,
// reports that, and continues when it reads a line.
func TestProcess(t *testing.T) {
	role := os.Getenv(processRole)
	if role == "" {
		t.Skip("runs only in the child process of another test")
	}
	ctx := context.Background()
	c, err := sdk.Dial(ctx, strings.Split(os.Getenv(processEndpoints), ","), sdk.WithTTL(processTTL), sdk.WithOwner("process"))
	if err != nil {
		t.Fatal(err)
	}
	input := bufio.NewScanner(os.Stdin)
	switch role {
	case "hold":
		hold, err := c.Mutex("x").Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		childtest.SendToParent("held")
		for input.Scan() {
			_, byToken := c.Data("state").Put(ctx, []byte(input.Text()), sdk.IfToken("x", hold.Token()))
			_, byHold := c.Data("state").Put(ctx, []byte(input.Text()), sdk.IfHeld(hold))
			childtest.SendToParent("%v / %v", byToken, byHold)
		}
	case "enter":
		childtest.SendToParent("enters")
		if err := c.DoubleBarrier("start", 3).Enter(ctx); err != nil {
			t.Fatal(err)
		}
		childtest.SendToParent("inside")
		input.Scan()
	}
}

// startProcess runs TestProcess in a child process. does is "hold" or "enter".
func startProcess(t *testing.T, does string, c *clustertest.Cluster) *childtest.Child {
	t.Helper()
	return childtest.Run(t, "TestProcess", processRole+"="+does, processEndpoints+"="+strings.Join(c.Endpoints(), ","))
}

// The test pauses a holder for longer than its TTL. Another client acquires the lock and writes. When the
// first holder continues, the service must reject its write.
func TestServiceRejectsTheLateWriteOfAPausedHolder(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	c := dial(t, cluster.Endpoints(), sdk.WithOwner("another"))
	p := startProcess(t, "hold", cluster)
	if got := p.Next(t, "held"); got != "held" {
		t.Fatal(got)
	}
	p.Send(t, "first")
	if got := p.Next(t, "the result of a write"); got != "<nil> / <nil>" {
		t.Fatalf("write while the lock is held: %s", got)
	}

	p.Signal(t, syscall.SIGSTOP)
	hold, err := c.Mutex("x").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := hold.Put(t.Context(), "state", []byte("another's")); err != nil {
		t.Fatal(err)
	}
	p.Send(t, "late")
	p.Signal(t, syscall.SIGCONT)
	byToken, byHold, _ := strings.Cut(p.Next(t, "the result of a write"), " / ")
	if !strings.Contains(byToken, "does not hold lock \"x\", which is held by another") || !strings.Contains(byHold, "lost") {
		t.Errorf("write after the pause: %s / %s", byToken, byHold)
	}
	v, err := c.Data("state").Get(t.Context())
	if err != nil || string(v.Data) != "another's" {
		t.Errorf("data %q, error %v; want the other client's write", v.Data, err)
	}
}

func waitForParticipants(t *testing.T, c *sdk.Client, n int) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprint(n, " participants"), func() bool {
		state, err := c.DoubleBarrier("start", 3).State(t.Context())
		return err == nil && state.Total == n
	})
}

// The test kills one process that waits to enter, and one that has entered. The others must neither count
// them nor wait for them.
func TestDoubleBarrierIgnoresKilledParticipants(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	a, b := dial(t, cluster.Endpoints()), dial(t, cluster.Endpoints())
	x, y := a.DoubleBarrier("start", 3), b.DoubleBarrier("start", 3)
	inside := make(chan error, 2)

	dying := startProcess(t, "enter", cluster)
	dying.Next(t, "enters")
	waitForParticipants(t, a, 1)
	go func() { inside <- x.Enter(t.Context()) }()
	waitForParticipants(t, a, 2)
	dying.Signal(t, syscall.SIGKILL)
	waitForParticipants(t, a, 1)
	go func() { inside <- y.Enter(t.Context()) }()
	waitForParticipants(t, a, 2)
	select {
	case err := <-inside:
		t.Fatalf("Enter returned with two of three participants: %v", err)
	default:
	}

	dying = startProcess(t, "enter", cluster)
	dying.Next(t, "enters")
	for range 2 {
		if err := <-inside; err != nil {
			t.Fatal(err)
		}
	}
	if got := dying.Next(t, "inside"); got != "inside" {
		t.Fatal(got)
	}
	dying.Signal(t, syscall.SIGKILL)
	left := make(chan error, 2)
	begun := time.Now()
	go func() { left <- x.Leave(t.Context()) }()
	go func() { left <- y.Leave(t.Context()) }()
	for range 2 {
		if err := <-left; err != nil {
			t.Error(err)
		}
	}
	t.Logf("all have left %v after a participant with a TTL of %v was killed", time.Since(begun), processTTL)
	waitForParticipants(t, a, 0)
}

// The test kills the member where one client waits at a barrier and others at a double barrier. The waits
// must continue at another member.
func TestBarrierWaitsSurviveAKilledMember(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	a, b := dial(t, cluster.Endpoints()), dial(t, cluster.Endpoints()[1:])
	if err := b.Barrier("gate").Set(t.Context()); err != nil {
		t.Fatal(err)
	}
	results := make(chan error, 4)
	go func() { results <- a.Barrier("gate").Wait(t.Context()) }()
	for i := range 2 {
		go func() { results <- a.DoubleBarrier("start", 3).Enter(t.Context()) }()
		waitForParticipants(t, b, i+1)
	}
	cluster.Member(a.Endpoint()).Kill(t)
	waitForParticipants(t, b, 2)
	select {
	case err := <-results:
		t.Fatalf("a wait ended too early: %v", err)
	default:
	}
	if err := b.Barrier("gate").Remove(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := b.DoubleBarrier("start", 3).Enter(t.Context()); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		select {
		case err := <-results:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(clustertest.WaitTimeout):
			t.Fatal("a wait did not end")
		}
	}
}
