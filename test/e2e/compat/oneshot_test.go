//go:build linux

package compat

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestOneShotSessionAmongBothVersions releases two locks of a one-shot session, the first one first. Either the leader or the
// member that gets the requests has this version.
func TestOneShotSessionAmongBothVersions(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Binary: buildtest.Release(t).Binary})
	released := c.WaitLeader(t)
	upgraded := c.Others(released)[0]
	restartAs(t, upgraded, clustertest.Binary(t))
	c.WaitReady(t, c.Members...)
	for _, tt := range []struct {
		name           string
		leader, member *clustertest.Member
	}{{"released-leader", released, upgraded}, {"current-leader", upgraded, released}} {
		t.Run(tt.name, func(t *testing.T) {
			c.MustRun(t, "member", "move-leader", tt.leader.Name, "--timeout", "1m")
			ctx, client := t.Context(), only(c, tt.member).Client(clustertest.ClientOptions{})
			defer client.Close()
			first, err := client.Acquire(ctx, tt.name+"/a", clustertest.Acquire{TTL: 10 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			last, err := client.Acquire(ctx, tt.name+"/b", clustertest.Acquire{Session: first.Session})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := client.Release(ctx, first.Name, first.Session, first.Token); err != nil {
				t.Fatal(err)
			}
			if left, err := client.SessionHolds(ctx, first.Session); len(left) != 1 || left[0].Token != last.Token {
				t.Fatalf("after the first release, the session has %v (error: %v); want the second lock", left, err)
			}
			if _, err := client.Release(ctx, last.Name, last.Session, last.Token); err != nil {
				t.Fatal(err)
			}
			if _, err := client.Session(ctx, first.Session); clustertest.ErrorCode(err) != "session_lost" {
				t.Errorf("read the session after its last release: %v; want session_lost", err)
			}
		})
	}
}
