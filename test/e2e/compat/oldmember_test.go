//go:build linux

package compat

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// tooOld is a version that must not run beside this one.
const tooOld = "v0.10.0"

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

// TestMemberIsNotReadyBesideAnOlderOne upgrades a member while another one is older than 0.11.0. It must serve no client, and
// say why, until that member is upgraded too.
func TestMemberIsNotReadyBesideAnOlderOne(t *testing.T) {
	t.Parallel()
	release := buildtest.Release(t).Binary
	c := clustertest.Start(t, 3, clustertest.Options{Binary: release})
	old, upgraded := c.Members[0], c.Members[1]
	holds := holdForRepetition(t, c)
	restartTooOld(t, c, old)
	restartAs(t, upgraded, clustertest.Binary(t))

	awaitResponse(t, upgraded.HTTP+"/readyz", http.StatusServiceUnavailable, old.Name+" is older than version 0.11.0")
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

// TestOlderMemberStopsNoOther starts a member older than 0.11.0 beside two that serve. They must continue, and raise a notice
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
				return n.Kind != "old_member" || n.Member != old.Name || !strings.Contains(n.Text, "0.11.0")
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

// TestMemberIsNotReadyInAnOlderFormat starts this version as a follower of 0.11.0, which keeps storage format 2 while one of
// its members does not run. The follower must say why it is not ready, until the operator removes that member.
func TestMemberIsNotReadyInAnOlderFormat(t *testing.T) {
	t.Parallel()
	f := unpackFixture(t, "0.2.0", lagging)
	c := f.prepareMembers(t)
	released, upgraded := only(c, c.Members[:2]...), c.Members[2]
	for _, m := range released.Members {
		m.SetBinary(buildtest.Release(t).Binary)
		m.Restart(t)
	}
	released.WaitReady(t, released.Members...)
	client := released.Client(clustertest.ClientOptions{})
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	var absent struct{ Member string }
	unused := strings.Replace(upgraded.Peer, ":2380", ":2381", 1)
	if err := client.Do(ctx, http.MethodPost, "/v1/members", fields{"peer": unused}, 0, &absent); err != nil {
		t.Fatal(err)
	}

	upgraded.Restart(t)
	via := (&http.Transport{DialContext: c.Dial, DisableKeepAlives: true}).RoundTrip
	clustertest.Eventually(t, clustertest.WaitTimeout, "the upgraded member names the storage format", func() bool {
		resp, err := httpcall.Send(t.Context(), httpcall.Request{URL: upgraded.URL() + "/readyz", Via: via})
		if resp.StatusCode == http.StatusOK {
			t.Fatalf("the upgraded member is ready: %s", resp.Body)
		}
		return err == nil && strings.Contains(string(resp.Body), "storage format 2")
	})

	released.MustRun(t, "member", "remove", absent.Member, "--timeout", "1m")
	c.WaitReady(t, upgraded)
	f.checkUnchanged(t, only(c, upgraded))
	f.checkUsable(t, only(c, upgraded))
}
