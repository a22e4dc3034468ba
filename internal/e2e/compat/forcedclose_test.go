//go:build linux

package compat

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestForcedCloseBesideAnOlderMember closes sessions with each version as the leader, and as the member that gets the request.
// The locks are always free afterwards. They count as lost if no member of 0.6.0 takes part.
func TestForcedCloseBesideAnOlderMember(t *testing.T) {
	t.Parallel()
	old, upgraded := clustertest.NewMember(t, "old"), clustertest.NewMember(t, "upgraded")
	old.SetBinary(buildtest.ReleaseAt(t, buildtest.Sixth).Binary)
	c := clustertest.NewCluster(old, upgraded)
	for _, m := range c.Members {
		m.AddFlags("--initial-cluster", "old="+old.Peer+",upgraded="+upgraded.Peer)
		m.Restart(t)
	}
	c.WaitReady(t, c.Members...)
	for _, leader := range c.Members {
		if c.WaitLeader(t) != leader {
			c.MustRun(t, "member", "move-leader", leader.Name, "--timeout", "1m")
			c.WaitLeaderIs(t, leader)
		}
		for _, closer := range c.Members {
			for _, locks := range []int{50, 250} { // the close of 250 takes several batches
				session := holdLocks(t, c, locks)
				clustertest.NewCluster(closer).MustRun(t, "sessions", "close", session, "--force", "--timeout", "1m")
				for _, m := range c.Members {
					client := clustertest.NewCluster(m).Client(clustertest.ClientOptions{})
					_, err := client.Request(t.Context(), http.MethodPost, "/v1/locks/orders/0/release", fields{"session": session}, 0)
					client.Close()
					lost := leader == upgraded && closer == upgraded && m == upgraded
					if (clustertest.ErrorCode(err) == "hold_lost") != lost || !lost && err != nil {
						t.Errorf("%d locks, leader %s, closed at %s, released at %s: %v; want a loss: %v", locks, leader.Name, closer.Name, m.Name, err, lost)
					}
				}
			}
		}
	}
}

// holdLocks returns a new session that holds n locks, from orders/0 on. They must be free, and n a multiple of 50.
func holdLocks(t *testing.T, c *clustertest.Cluster, n int) string {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	s, err := client.OpenSession(t.Context(), sessionTTL)
	names := make([]string, 50)
	for first := 0; err == nil && first < n; first += len(names) {
		for i := range names {
			names[i] = fmt.Sprint("orders/", first+i)
		}
		body := fields{"session": s.Session, "names": names, "request_id": clustertest.RequestID()}
		_, err = client.Request(t.Context(), http.MethodPost, "/v1/multilocks/acquire", body, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s.Session
}
