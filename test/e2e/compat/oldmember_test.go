//go:build linux

package compat

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// tooOld is a version that must not run beside this one.
const tooOld = "v0.11.0"

// restartAs restarts a member with another binary, without waiting until it is ready.
func restartAs(t *testing.T, m *clustertest.Member, binary string) {
	t.Helper()
	m.Stop(t)
	m.SetBinary(binary)
	m.Restart(t)
}

// restartTooOld restarts a member with the version tooOld, and waits until the others know that version.
func restartTooOld(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) {
	t.Helper()
	restartAs(t, m, buildtest.Stamped(t, tooOld))
	c.WaitReady(t, m)
	for _, other := range c.Others(m) {
		awaitResponse(t, other.HTTP+"/v1/members", http.StatusOK, tooOld)
	}
}

// TestMemberIsNotReadyBesideAnOlderOne upgrades a member while another one is older than 0.12.0. It must serve no client, and
// say why, until that member is upgraded too.
func TestMemberIsNotReadyBesideAnOlderOne(t *testing.T) {
	t.Parallel()
	release := buildtest.Release(t).Binary
	c := clustertest.Start(t, 3, clustertest.Options{Binary: release})
	old, upgraded := c.Members[0], c.Members[1]
	holds := holdForRepetition(t, c)
	restartTooOld(t, c, old)
	restartAs(t, upgraded, clustertest.Binary(t))

	awaitResponse(t, upgraded.HTTP+"/readyz", http.StatusServiceUnavailable, old.Name+" is older than version 0.12.0")
	resp, err := httpcall.Send(t.Context(), httpcall.Request{Method: http.MethodPost, URL: upgraded.URL() + "/v1/locks/free/acquire"})
	if err != nil || resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("an acquire at the upgraded member gets %d %s, %v; want 503", resp.StatusCode, resp.Body, err)
	}

	// As the leader, it still commits the requests of the others, and hands over when it stops.
	third := only(c, c.Members[2])
	third.MustRun(t, "member", "move-leader", upgraded.Name, "--timeout", "1m")
	third.MustRun(t, "lock", "job", "--", "true")
	before := len(upgraded.Log(t))
	upgraded.Stop(t)
	if log := upgraded.Log(t)[before:]; strings.Contains(log, "leadership not transferred") {
		t.Errorf("the upgraded member stops with this log:\n%s", log)
	}
	upgraded.Restart(t)

	restartAs(t, old, release)
	c.WaitReady(t, c.Members...)
	holds.check(t, only(c, upgraded))
}

// TestOlderMemberStopsNoOther starts a member older than 0.12.0 beside two that serve. They must continue, and raise a notice
// until that member is upgraded.
func TestOlderMemberStopsNoOther(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	old, others := c.Members[0], only(c, c.Members[1:]...)
	holds := holdForRepetition(t, c)
	awaitNotice := func(condition string, ended bool) {
		t.Helper()
		clustertest.Eventually(t, clustertest.WaitTimeout, condition, func() bool {
			notices := slices.DeleteFunc(c.Notices(t, others.Members[0]), func(n clustertest.Notice) bool {
				return n.Kind != "old_member" || n.Member != old.Name || !strings.Contains(n.Text, "0.12.0")
			})
			active := slices.ContainsFunc(notices, func(n clustertest.Notice) bool { return n.Ended.IsZero() })
			return len(notices) > 0 && active != ended
		})
	}

	restartTooOld(t, c, old)
	awaitNotice("a notice names the older member", false)
	others.WaitReady(t, others.Members...)
	holds.check(t, others)

	restartAs(t, old, clustertest.Binary(t))
	c.WaitReady(t, old)
	awaitNotice("the notice has ended", true)
}
