//go:build linux

package faults

import (
	"fmt"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// A victim is a process of the command line that holds or waits for a target, and is then killed.
type victim struct {
	target
	claim   history.Claim
	process *lockProcess
	acquire *history.Call
	release *history.Call
	session sdk.SessionID
}

// victims are the victims of one round. They are killed together.
type victims struct {
	client *sdk.Client
	rest   *clustertest.Client
	all    []*victim
}

// startVictims starts two victims for each target: one that holds it and one that waits. It returns when all
// hold or wait.
func (s *workload) startVictims(t *testing.T, client *sdk.Client, round int) *victims {
	t.Helper()
	// TTLs. A waiter's session expires after the holder's, so a dead waiter is granted the target.
	const holding, waiting = 5 * time.Second, 6 * time.Second
	v := &victims{client: client, rest: s.cluster.Client(clustertest.ClientOptions{})}
	start := func(x target, claim history.Claim, verb string, ttl time.Duration, flags ...string) *victim {
		d := &victim{target: x, claim: claim}
		d.acquire = x.Acquire(claim)
		flags = append(flags, "--owner", claim.Owner, "--ttl", ttl.String())
		d.process = runVerb(t, s.cluster, verb, x.Name(), `echo $LOCKKEEPER_TOKEN > "$1/token"; exec sleep 1000`, flags...)
		v.all = append(v.all, d)
		return d
	}
	startAll := func(ttl time.Duration, state string, shared bool, permits int) (started []*victim) {
		owner := func(kind string) string { return fmt.Sprintf("victim-%s-%s-%d", kind, state, round) }
		mode := "write"
		if shared {
			mode = "read"
		}
		return []*victim{
			start(s.mutexA, history.Claim{Owner: owner("a")}, "lock", ttl),
			start(s.rwMutex, history.Claim{Owner: owner("mode"), Shared: shared}, "lock", ttl, "--mode", mode),
			start(s.semaphore, history.Claim{Owner: owner("pool"), Permits: permits}, "lock", ttl, "--permits", strconv.Itoa(permits), "--limit", strconv.Itoa(semaphoreLimit)),
			start(s.election, history.Claim{Owner: owner("term"), Value: "at " + owner("term")}, "elect", ttl, "--value", "at "+owner("term")),
		}
	}
	// Of the read-write lock, the waiter reads in the first round, and the holder in the second.
	for _, d := range startAll(holding, "holds", round == 1, 2) {
		d.waitHolds(t, v)
	}
	for _, d := range startAll(waiting, "waits", round == 0, semaphoreLimit) {
		d.session = d.waitQueued(t, v).Session
	}
	return v
}

// waitHolds waits until the victim holds its target, and records the grant.
func (d *victim) waitHolds(t *testing.T, v *victims) {
	t.Helper()
	token, err := strconv.ParseInt(d.process.waitFile(t, "token"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	d.acquire.Granted(token)
	d.session = d.waitQueued(t, v).Session
}

// waitQueued waits until the victim is in the queue, as a holder or a waiter, and returns its entry.
func (d *victim) waitQueued(t *testing.T, v *victims) (found sdk.Contender) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, d.claim.Owner+" is in the queue", func() bool {
		all, err := d.queue(t.Context(), v.client, d.Name())
		for _, c := range all {
			if c.Owner == d.claim.Owner {
				found = c
			}
		}
		return err == nil && found.Session != 0
	})
	return found
}

// kill kills all victims. From now on their sessions may expire.
func (v *victims) kill(t *testing.T) {
	t.Helper()
	for _, d := range v.all {
		d.release = d.Release(d.claim.Owner)
		d.process.signal(t, syscall.SIGKILL)
	}
}

// waitExpired waits until the sessions of all victims have expired.
func (v *victims) waitExpired(t *testing.T) {
	t.Helper()
	ctx := withTimeout(t, clustertest.WaitTimeout)
	var wg sync.WaitGroup
	for _, d := range v.all {
		wg.Go(func() {
			if !clustertest.Poll(ctx, func() bool {
				_, err := v.rest.Session(ctx, d.session.String())
				return clustertest.ErrorCode(err) == "session_lost"
			}) {
				t.Errorf("the session of %s has not expired", d.claim.Owner)
			}
			d.release.Done()
		})
	}
	wg.Wait()
	v.rest.Close()
}
