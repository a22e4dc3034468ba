//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// expiryMargin is the longest time between the end of a silent session's TTL and its expiry, as the
// documentation promises.
const expiryMargin = 1500 * time.Millisecond

// TestHolderChild is a helper process and no test of its own. It acquires a lock and keeps it alive. It
// repeatedly reports when it sent the last keepalive that was answered.
func TestHolderChild(t *testing.T) {
	endpoints := os.Getenv(childVariable)
	if endpoints == "" {
		t.Skip("runs only as a child process of another test")
	}
	ctx := t.Context()
	c := clustertest.NewClient(clustertest.ClientOptions{Endpoints: strings.Split(endpoints, ",")})
	h, err := c.Acquire(ctx, "holder/killed", clustertest.Acquire{TTL: 3 * time.Second, Owner: "child"})
	if err != nil {
		t.Fatal(err)
	}
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		childtest.SendToParent("kept %d", h.Sent.UnixNano())
		<-tick.C
		if h, err = c.KeepAlive(ctx, "holder/killed", h.Session); err != nil {
			t.Fatal(err)
		}
	}
}

// TestTimedLockOfAKilledHolderPassesOnAfterItsTTL kills a holder's process. Its lock must pass on after its TTL,
// and at most 1.5 s later.
func TestTimedLockOfAKilledHolderPassesOnAfterItsTTL(t *testing.T) {
	runParallel(t, lightLoad)
	const ttl = 3 * time.Second
	c := clustertest.Start(t, 3, clustertest.Options{})
	child := startChild(t, c.Endpoints(), "TestHolderChild")
	var sent int64 // when the child sent the last answered keepalive that it reported
	for range 10 {
		child.Scan(t, "kept %d", &sent)
	}

	waiter := c.Client(clustertest.ClientOptions{})
	defer waiter.Close()
	s, err := clustertest.StartSession(t.Context(), waiter, 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	type grant struct {
		hold clustertest.Hold
		at   time.Time
		err  error
	}
	got := make(chan grant, 1)
	go func() { // ends when the acquire returns
		h, err := waiter.Acquire(t.Context(), "holder/killed", clustertest.Acquire{Session: s.ID, Wait: time.Minute})
		got <- grant{h, time.Now(), err}
	}()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the waiter is in the queue", func() bool {
		q, err := waiter.Queue(t.Context(), "holder/killed")
		return err == nil && q.Contenders == 2
	})
	child.Signal(t, syscall.SIGKILL)
	killed := time.Now()
	for line := range child.Messages {
		if _, err := fmt.Sscanf(line, "kept %d", &sent); err != nil {
			t.Errorf("the child reported %q", line)
		}
	}
	g := <-got
	if g.err != nil {
		t.Fatal(g.err)
	}
	// The child may have had one more keepalive answered between its last report and its death.
	sinceKeepAlive, sinceKill := g.at.Sub(time.Unix(0, sent)), g.at.Sub(killed)
	t.Logf("TTL %v: the lock passed on %v after the last reported keepalive and %v after the kill", ttl, sinceKeepAlive, sinceKill)
	if sinceKeepAlive < ttl {
		t.Errorf("the lock passed on %v after a keepalive; the TTL is %v", sinceKeepAlive, ttl)
	}
	if sinceKill > ttl+expiryMargin {
		t.Errorf("the lock passed on %v after its holder was killed; want at most %v", sinceKill, ttl+expiryMargin)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// pausedTTL is the TTL of the holders that are paused.
const pausedTTL = 3 * time.Second

// checkVariable is the environment variable with the first check for TestPausedHolderChild.
const checkVariable = "FAULTS_HOLD_CHECK"

// holdChecks are all ways to check whether a hold is still held.
var holdChecks = map[string]func(*sdk.Hold) bool{
	"Context().Err":  func(h *sdk.Hold) bool { return h.Context().Err() == nil },
	"Context().Done": func(h *sdk.Hold) bool { return isOpen(h.Context().Done()) },
	"Cause":          func(h *sdk.Hold) bool { return context.Cause(h.Context()) == nil },
	"Err":            func(h *sdk.Hold) bool { return h.Err() == nil },
	"Lost":           func(h *sdk.Hold) bool { return isOpen(h.Lost()) },
	"State":          func(h *sdk.Hold) bool { return h.State() == sdk.Held || h.State() == sdk.Jeopardy },
	"Deadline":       func(h *sdk.Hold) bool { return h.Deadline().After(time.Now()) },
}

func isOpen(c <-chan struct{}) bool {
	select {
	case <-c:
		return false
	default:
		return true
	}
}

// TestPausedHolderLearnsThatItsLockIsLost pauses lock holders until others hold their locks, and resumes
// them. Each holder must learn from its very first check, whichever it uses, that its lock is lost. Its old
// token must be rejected.
func TestPausedHolderLearnsThatItsLockIsLost(t *testing.T) {
	runParallel(t, lightLoad)
	pauseHolders(t)
}

func TestTimedLockOfAPausedHolderPassesOnAfterItsTTL(t *testing.T) {
	runParallel(t, lightLoad)
	const limit = pausedTTL + pausedTTL/3 + expiryMargin // with the default grace
	if took := pauseHolders(t); took > limit {
		t.Errorf("the last lock passed on %v after the pause; want at most %v", took, limit)
	}
}

// pauseHolders pauses a holder for each of holdChecks, and returns the time until the last lock passed on.
func pauseHolders(t *testing.T) time.Duration {
	t.Helper()
	c := clustertest.Start(t, 1, clustertest.Options{})
	holders := map[string]*childtest.Child{}
	tokens := map[string]sdk.Token{}
	for _, check := range slices.Sorted(maps.Keys(holdChecks)) {
		k := startChild(t, c.Endpoints(), "TestPausedHolderChild", checkVariable+"="+check)
		holders[check] = k
	}
	for check, k := range holders {
		var token sdk.Token
		k.Scan(t, "holds %d", &token)
		tokens[check] = token
	}
	client := dial(t, c.Endpoints())
	for _, k := range holders {
		k.Signal(t, syscall.SIGSTOP)
	}
	paused := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	for check, token := range tokens {
		next, err := client.Mutex("paused/" + check).Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if next.Token() <= token {
			t.Errorf("token %d was given after %d", next.Token(), token)
		}
		if err := client.Fence("paused/"+check).Check(ctx, next.Token()); err != nil {
			t.Fatal(err)
		}
	}
	took := time.Since(paused)
	t.Logf("the last lock passed on %v after the holders were paused (TTL %v)", took, pausedTTL)
	for _, k := range holders {
		k.Release(t) // it notices this after SIGCONT
		k.Signal(t, syscall.SIGCONT)
	}
	for _, k := range holders {
		k.Wait(t)
	}
	return took
}

// TestPausedHolderChild is a helper process and no test of its own. It acquires a lock and is paused. When it
// resumes, it checks its hold.
func TestPausedHolderChild(t *testing.T) {
	client := childClient(t, sdk.WithTTL(pausedTTL))
	check := os.Getenv(checkVariable)
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	hold, err := client.Mutex("paused/" + check).Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	derived, cancel := context.WithCancel(hold.Context())
	defer cancel()
	childtest.SendToParent("holds %d", hold.Token())
	childtest.WaitForParent()
	if holdChecks[check](hold) {
		t.Errorf("the first check after the pause, %s, reports that the lock is held", check)
	}
	for other, isHeld := range holdChecks {
		if isHeld(hold) {
			t.Errorf("a later check, %s, reports that the lock is held", other)
		}
	}
	if err := context.Cause(hold.Context()); !errors.Is(err, sdk.ErrLost) || !errors.Is(err, sdk.ErrSessionLost) {
		t.Errorf("the cause is %v; want ErrLost and ErrSessionLost", err)
	}
	select {
	case <-derived.Done():
	case <-ctx.Done():
		t.Error("a context derived from the hold's has not ended")
	}
	err = client.Fence("paused/"+check).Check(ctx, hold.Token())
	if stale, ok := errors.AsType[*sdk.StaleTokenError](err); !ok || stale.Highest <= hold.Token() {
		t.Errorf("the fence answered %v to token %d; want a StaleTokenError", err, hold.Token())
	}
	if err := hold.Unlock(ctx); !errors.Is(err, sdk.ErrLost) {
		t.Errorf("Unlock = %v; want ErrLost", err)
	}
	// The new holder has the lock, so a new attempt fails.
	if _, err := client.Mutex("paused/" + check).TryLock(ctx); !errors.Is(err, sdk.ErrHeld) {
		t.Errorf("TryLock = %v; want ErrHeld", err)
	}
}
