//go:build linux

package operations

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestFlippedBitsHarmOnlyTheirMember stops a member, flips one bit in its files, and starts it again. The member must
// have the right data, or refuse with the remedy, which the test then follows. The other two serve all the time.
// LK_TEST_FLIPS sets the number of flips, and LK_TEST_FLIP_SEED their seed.
func TestFlippedBitsHarmOnlyTheirMember(t *testing.T) {
	t.Parallel()
	flips, seed := numberFromEnvironment(t, "LK_TEST_FLIPS", "4"), numberFromEnvironment(t, "LK_TEST_FLIP_SEED", "1")
	random := rand.New(rand.NewPCG(seed, 0))
	c := clustertest.Start(t, 3, clustertest.Options{})
	victim, sound := c.Members[2], c.Members[:2]
	client := c.Client(clustertest.ClientOptions{Endpoints: []string{sound[0].URL(), sound[1].URL()}})
	defer client.Close()
	session, err := client.OpenSession(t.Context(), 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	holds := map[string]clustertest.Hold{}
	for i := range 30 {
		name := fmt.Sprintf("held/%d", i)
		hold, err := client.Acquire(t.Context(), name, clustertest.Acquire{Session: session.Session, Owner: name})
		if err != nil {
			t.Fatal(err)
		}
		holds[name] = hold
	}
	defer keepServing(t, client, session.Session)()

	refusals := 0
	for range flips {
		victim.Stop(t)
		flip := clustertest.FlipBit(t, random, victim.DataDir)
		logged := len(victim.Log(t))
		victim.Restart(t)
		refuses := func() bool { return strings.Contains(victim.Log(t)[logged:], "run 'lockkeeper member remove") }
		ready := false
		clustertest.Eventually(t, clustertest.WaitTimeout, "the member serves or refuses after "+flip, func() bool {
			r, err := c.Readiness(t.Context(), victim)
			ready = err == nil && r.StatusCode == http.StatusOK
			return ready || victim.Ended() || refuses()
		})
		if ready {
			checkHoldsAt(t, c, victim, holds, flip)
			continue
		}
		if !refuses() {
			t.Errorf("after %s, the member has exited without the remedy:\n%.1500s", flip, victim.Log(t)[logged:])
		}
		refusals++
		if victim.Ended() {
			_ = victim.WaitExit(t)
		} else {
			victim.Kill(t)
		}
		c.WaitReady(t, sound...)
		c.MustRun(t, "member", "remove", victim.Name)
		deleteData(t, victim)
		victim.Restart(t)
		c.WaitReady(t, victim)
	}
	for _, m := range sound {
		checkHoldsAt(t, c, m, holds, "all flips")
	}
	t.Logf("the member refused after %d of %d flips", refusals, flips)
}

func numberFromEnvironment(t *testing.T, name, fallback string) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fallback), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// checkHoldsAt checks that m shows the holds.
func checkHoldsAt(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, holds map[string]clustertest.Hold, after string) {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	for name, hold := range holds {
		q, err := client.Queue(ctx, name)
		if err != nil || q.Holder == nil || q.Holder.Token != hold.Token || q.Holder.Owner != name {
			t.Fatalf("after %s, %s shows the holder %+v of %s, %v; want token %d", after, m.Name, q.Holder, name, err, hold.Token)
		}
	}
}

// keepServing takes and releases a lock with the session, which so stays alive, until stop is called.
func keepServing(t *testing.T, client *clustertest.Client, session string) (stop func()) {
	cycle := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, clustertest.WaitTimeout)
		defer cancel()
		hold, err := client.Acquire(ctx, "busy", clustertest.Acquire{Session: session})
		if err == nil {
			_, err = client.Release(ctx, "busy", session, hold.Token)
		}
		return err
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		clustertest.PollEvery(ctx, 200*time.Millisecond, func() bool {
			err := cycle(ctx)
			if err != nil && ctx.Err() == nil {
				t.Errorf("the sound members do not serve: %v", err)
			}
			return err != nil
		})
	})
	return func() {
		cancel()
		wg.Wait()
	}
}
