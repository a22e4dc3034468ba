//go:build linux

package compat

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// A member of 0.6.0 refuses a campaign with a lock-delay. But it keeps a delay that another member has accepted: as the
// raft leader that starts the delay, and as the one that takes over during it.
func TestLockDelayOfAnElectionWithAnOlderMember(t *testing.T) {
	t.Parallel()
	old, upgraded := clustertest.NewMember(t, "old"), clustertest.NewMember(t, "upgraded")
	old.SetBinary(buildtest.ReleaseAt(t, buildtest.Sixth).Binary)
	c := clustertest.NewCluster(old, upgraded)
	for _, m := range c.Members {
		m.AddFlags("--initial-cluster", "old="+old.Peer+",upgraded="+upgraded.Peer)
		m.Restart(t)
	}
	c.WaitReady(t, c.Members...)
	refused := clustertest.NewCluster(old).Run(t, "elect", "e", "--lock-delay", "5s", "--again", "--timeout", "1m", "--", "true")
	if refused.Code != 125 || !strings.Contains(refused.Err, "delay") {
		t.Errorf("elect at the older member: %+v; want its refusal, and the exit code 125", refused)
	}
	campaign := func(m *clustertest.Member, name string, body fields) clustertest.Hold {
		client := clustertest.NewCluster(m).Client(clustertest.ClientOptions{})
		defer client.Close()
		body["request_id"] = clustertest.RequestID()
		h, err := client.Request(t.Context(), http.MethodPost, "/v1/elections/"+name+"/campaign", body, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	const delay = 5 * time.Second
	for range c.Members {
		next := c.Others(c.WaitLeader(t))[0]
		term := campaign(upgraded, next.Name, fields{"ttl": "3s", "lock_delay": delay.String()})
		clustertest.Eventually(t, clustertest.WaitTimeout, "the term has ended", func() bool {
			return strings.Contains(old.Get(t, "/v1/elections/"+next.Name+"?consistency=linearizable"), `"state":"none"`)
		})
		c.MustRun(t, "member", "move-leader", next.Name, "--timeout", "1m")
		c.WaitLeaderIs(t, next)
		campaign(old, next.Name, fields{"ttl": "5m", "wait": "1m", "priority": 9})
		if took := time.Since(term.SafeTime()); took < delay {
			t.Errorf("with the new raft leader %s, the successor leads %v after the safe time; want at least %v", next.Name, took, delay)
		}
	}
}
