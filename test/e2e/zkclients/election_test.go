//go:build linux

package zkclients

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestElections lets Lockkeeper candidates take turns with Curator's LeaderSelector and LeaderLatch and with
// kazoo's Election. Each side waits for the other and sees who leads. While a ZooKeeper client waits, every
// hand-over is rejected.
func TestElections(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	native := allNativeClients(t, cluster)
	ctx, cancel := context.WithTimeout(t.Context(), 6*waitTimeout)
	defer cancel()
	observer := dialSDK(ctx, t, cluster.Endpoints()...)
	for _, test := range []struct {
		name   string
		recipe zkRecipe
		id     string // the candidate's name for itself
		compat string
	}{
		{"selector", curator("selector"), "selector", ""},
		{"selector-all", curator("selector"), "selector", "all"},
		{"latch", curator("latch"), "latch", "latch"},
		{"kazoo", kazoo("election"), "kazoo", ""},
		{"kazoo-all", kazoo("election"), "kazoo", "all"},
	} {
		t.Run(test.name, func(t *testing.T) {
			name := "elections/" + test.name
			startZKClient := func() *zkClient { return startClient(t, cluster, test.recipe, "/"+name) }
			candidate := func(value string) request { return request{value: value, compat: test.compat} }
			waitCandidates := func(total int) (q sdk.Queue) {
				t.Helper()
				clustertest.Eventually(t, waitTimeout, fmt.Sprint("there are ", total, " candidates"), func() bool {
					var err error
					q, err = observer.Election(name).Candidates(ctx)
					return err == nil && q.Total == total
				})
				return q
			}
			checkLeader := func(want string) {
				t.Helper()
				c := native.next()
				if got, err := c.leader(ctx, name); err != nil || got != want {
					t.Errorf("the leader through %v is %q, %v; want %q", c, got, err, want)
				}
			}
			checkRejected := func(h *nativeHold, to sdk.Token, description string) {
				t.Helper()
				if err := h.handOver(ctx, int64(to)); err == nil || !strings.Contains(err.Error(), "ZooKeeper") {
					t.Errorf("a hand-over %s: %v; want it rejected because of ZooKeeper", description, err)
				}
			}

			// Lockkeeper's candidate leads, the ZooKeeper client waits.
			first := startRequest(ctx, t, native.nextAPI(), name, candidate("first")).wait(t)
			client := startZKClient()
			q := waitCandidates(2)
			if w := q.Contenders[1]; w.Value != test.id || w.Protocol != "zookeeper" || w.Owner != "" && w.Owner == w.Value {
				t.Errorf("the ZooKeeper candidate is %+v; want the value %s", w, test.id)
			}
			if got := client.call(t, "leader"); got != "first" {
				t.Errorf("the ZooKeeper client sees the leader %q; want first", got)
			}
			client.checkWaiting(t)
			checkRejected(first, q.Contenders[1].Token, "to a ZooKeeper client")
			release(ctx, t, first)
			client.expect(t, "leads")

			// The ZooKeeper client leads, Lockkeeper's candidate waits.
			checkLeader(test.id)
			if got := waitCandidates(1).Contenders[0].Token; int64(got) <= first.token {
				t.Errorf("the ZooKeeper client leads with token %d; want one above %d", got, first.token)
			}
			next := startRequest(ctx, t, native.nextAPI(), name, candidate("second"))
			q = waitCandidates(2)
			handOver := map[string]any{"session": q.Contenders[0].Session.String(), "candidate": q.Contenders[1].Token}
			err := native.rest.Do(ctx, http.MethodPost, "/v1/elections/"+name+"/handover", handOver, 0, &struct{}{})
			if err == nil || !strings.Contains(err.Error(), "belongs to a ZooKeeper client") {
				t.Errorf("a hand-over from the ZooKeeper client: %v; want it rejected", err)
			}
			next.checkWaiting(t)
			client.send(t, "resign")
			client.expect(t, "gone")
			second := next.wait(t)
			checkLeader("second")

			// The leader can hand over to a Lockkeeper candidate only while no ZooKeeper client waits. A
			// hand-over recreates the znodes of all waiting candidates, and a ZooKeeper client would conclude
			// that it has lost its place.
			last := startRequest(ctx, t, native.nextAPI(), name, candidate("third"))
			q = waitCandidates(2)
			if err := second.handOver(ctx, int64(q.Contenders[1].Token)); err != nil {
				t.Fatalf("hand over: %v", err)
			}
			third := last.wait(t)
			if third.token <= second.token {
				t.Errorf("after the hand-over, the leader has token %d; want one above %d", third.token, second.token)
			}
			secondClient := startZKClient()
			waitCandidates(2)
			fourth := native.startAcquire(ctx, t, name, candidate("fourth"))
			q = waitCandidates(3)
			if got := secondClient.call(t, "leader"); got != "third" {
				t.Errorf("the ZooKeeper client sees the leader %q; want third", got)
			}
			secondClient.checkWaiting(t)
			checkRejected(third, q.Contenders[2].Token, "past a ZooKeeper client")
			release(ctx, t, third)
			secondClient.expect(t, "leads")
			fourth.checkWaiting(t)
			secondClient.send(t, "resign")
			secondClient.expect(t, "gone")
			h := fourth.wait(t)
			checkLeader("fourth")
			release(ctx, t, h)
		})
	}
}
