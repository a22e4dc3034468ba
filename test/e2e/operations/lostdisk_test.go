//go:build linux

package operations

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestLostDiskAndLaggingMemberKeepTheLock kills three members. One of them has missed the grant of a lock,
// and another one loses its disk. These two have a majority, but they must not grant the lock again.
func TestLostDiskAndLaggingMemberKeepTheLock(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	complete, withoutDisk, lagging := c.Members[0], c.Members[1], c.Members[2]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	lagging.Kill(t)
	held, err := client.Acquire(t.Context(), "job", clustertest.Acquire{TTL: 10 * time.Minute, Owner: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	complete.Kill(t)
	withoutDisk.Kill(t)
	deleteData(t, withoutDisk)

	withoutDisk.Restart(t)
	waitMissingMembers(t, c, withoutDisk, complete.Name, lagging.Name)
	lagging.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member without its disk has ended", func() bool {
		if l := c.Leader(t.Context(), complete); l != nil {
			t.Fatalf("%s leads a majority that does not know the lock", l.Name)
		}
		return withoutDisk.Ended()
	})
	if err := withoutDisk.WaitExit(t); err == nil {
		t.Error("the member without its disk ended with exit code 0")
	}

	complete.Restart(t)
	c.WaitReady(t, complete, lagging)
	if q, err := client.Queue(t.Context(), "job"); err != nil || q.Holder == nil || q.Holder.Token != held.Token {
		t.Errorf("the lock is held by %+v, %v; want token %d", q.Holder, err, held.Token)
	}
	c.MustRun(t, "member", "remove", withoutDisk.Name)
	withoutDisk.Restart(t)
	c.WaitReady(t, withoutDisk)
}

// TestDisksLostAfterRestore restores a cluster. Then two of three members lose their disks, one after the
// other. These two must not found an empty cluster.
func TestDisksLostAfterRestore(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.Acquire(t.Context(), "job", clustertest.Acquire{TTL: 10 * time.Minute}); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "locks.snapshot")
	c.MustRun(t, "snapshot", "save", file)
	c.KillAll(t)
	var founders []string
	for _, m := range c.Members {
		deleteData(t, m)
		founders = append(founders, m.Name+"=http://"+m.Peer)
	}
	for _, m := range c.Members {
		c.MustRun(t, "snapshot", "restore", file, "--wait=0", "--name", m.Name, "--data-dir", m.DataDir,
			"--peer-listen", m.Peer, "--initial-cluster", strings.Join(founders, ","))
		m.Restart(t)
	}
	c.WaitReady(t, c.Members...)

	kept := c.Members[0]
	for _, m := range c.Members[1:] {
		m.Kill(t)
		deleteData(t, m)
		m.Restart(t)
		if err := m.WaitExit(t); err == nil {
			t.Errorf("%s ended with exit code 0", m.Name)
		}
	}
	kept.Kill(t)
	for _, m := range c.Members[1:] {
		m.Restart(t)
	}
	for _, m := range c.Members[1:] {
		waitMissingMembers(t, c, m, kept.Name)
	}
	kept.Restart(t)
	for _, m := range c.Members[1:] {
		if err := m.WaitExit(t); err == nil {
			t.Errorf("%s ended with exit code 0", m.Name)
		}
	}
	// The remaining member still has all data for another restore.
	rescue := filepath.Join(t.TempDir(), "rescue.snapshot")
	c.MustRun(t, "snapshot", "save", "--local", rescue)
	var info struct{ Locks int }
	if err := json.Unmarshal([]byte(c.MustRun(t, "snapshot", "verify", rescue, "--json")), &info); err != nil || info.Locks != 1 {
		t.Errorf("the snapshot of the remaining member has %d locks, %v; want 1", info.Locks, err)
	}
}

// TestMemberWithoutItsDataRejoins restarts a founding member with its old settings after its data directory
// was lost. The member ends until it has been removed from the cluster. Then it joins again by itself.
func TestMemberWithoutItsDataRejoins(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	m := c.Others(c.WaitLeader(t))[0]
	m.Kill(t)
	if err := os.RemoveAll(m.DataDir); err != nil {
		t.Fatal(err)
	}
	m.Restart(t)
	if err := m.WaitExit(t); err == nil {
		t.Error("the member without its data ended with exit code 0")
	}
	c.MustRun(t, "member", "remove", m.Name)
	m.Restart(t)
	c.WaitReady(t, m)
	c.MustRun(t, "member", "move-leader", m.Name)
	c.WaitLeaderIs(t, m)
}

// waitMissingMembers waits until a starting member reports that it waits for exactly these others. At first it can also miss
// one that is still starting. The command status must report the same as /readyz.
func waitMissingMembers(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, want ...string) {
	t.Helper()
	var names []string
	clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" waits for "+strings.Join(want, " and "), func() bool {
		if m.Ended() {
			t.Fatalf("%s has ended", m.Name)
		}
		r, err := c.Readiness(t.Context(), m)
		if err != nil || r.StatusCode == 200 {
			return false
		}
		names = nil
		for _, a := range r.WaitingFor {
			names = append(names, a.Name)
		}
		return slices.Equal(names, want)
	})
	result := c.Run(t, "status", "--endpoints", m.URL())
	for _, name := range names {
		if result.Code != 5 || !strings.Contains(result.Out, "waits for: "+name+" at ") || !strings.Contains(result.Out, "--found-anyway") {
			t.Errorf("status ends with code %d: %s%s; want %s and the flag --found-anyway", result.Code, result.Out, result.Err, name)
		}
	}
}

func deleteData(t *testing.T, m *clustertest.Member) {
	t.Helper()
	if err := os.RemoveAll(m.DataDir); err != nil {
		t.Fatal(err)
	}
}
