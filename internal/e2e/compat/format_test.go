//go:build linux

package compat

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
	"github.com/lockkeeper/lockkeeper/store/record"
)

// TestReleaseCannotJoin starts each release of an earlier storage format without data, to join a cluster of the newest.
func TestReleaseCannotJoin(t *testing.T) {
	forReleases(t, earlierFormats, func(t *testing.T, r *buildtest.Version) {
		c := clustertest.Start(t, 1, clustertest.Options{})
		old := clustertest.NewMember(t, "old", "--join", c.Members[0].Client)
		old.SetBinary(r.Binary)
		old.Restart(t)
		checkExit(t, old, fmt.Sprint("the cluster uses format ", record.NewestFormat))
		if list := c.MustRun(t, "member", "list"); strings.Contains(list, old.Peer) {
			t.Errorf("the cluster has added the release:\n%s", list)
		}
	})
}

// TestReleaseDoesNotStayLeader returns a voter to an earlier release while the cluster changes its storage format. The
// release continues to run and to vote. When it wins an election, it must not take over, and the others must take
// leadership from it. They must not hand leadership to it either.
func TestReleaseDoesNotStayLeader(t *testing.T) {
	forReleases(t, earlierFormats, func(t *testing.T, r *buildtest.Version) {
		c, old := missChangeOfFormat(t, r.Binary, clustertest.Binary(t), record.NewestFormat)
		others := clustertest.NewCluster(c.Others(old)...)
		leader := others.WaitLeader(t)
		follower := others.Others(leader)[0]
		client := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{leader.URL(), follower.URL()}})
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*clustertest.WaitTimeout)
		defer cancel()

		// The follower misses an entry of raft's log, so only the release can win the next election. The entry
		// is no batch: the last write of the guard key stays the one that the release has failed to read.
		follower.Kill(t)
		addAbsentLearner(t, client)
		leader.Kill(t)
		follower.Restart(t)
		clustertest.Eventually(t, clustertest.WaitTimeout, "the follower takes leadership", func() bool {
			return strings.Contains(follower.Log(t), "taking leadership")
		})
		leader.Restart(t)
		others.WaitReady(t, others.Members...)
		for _, m := range others.Members {
			if !usesFormat(t, m, record.NewestFormat) {
				t.Fatalf("the storage format of %s has gone back", m.Name)
			}
		}
		if _, err := client.Acquire(ctx, heldLock, clustertest.Acquire{}); clustertest.ErrorCode(err) != "lock_held" {
			t.Errorf("acquire a lock that is held since before the upgrade: %v; want lock_held", err)
		}
		err := client.Do(ctx, http.MethodPost, "/v1/members/"+old.Name+"/lead", nil, 0, new(any))
		if clustertest.ErrorCode(err) != "cannot_lead" || !strings.Contains(err.Error(), "too old") {
			t.Errorf("move leadership to the release: %v; want cannot_lead, and the reason", err)
		}
	})
}

// TestMemberExitsAtALaterFormat lets this version meet the next storage format: while it runs, when it starts, in a
// snapshot, and when it joins.
func TestMemberExitsAtALaterFormat(t *testing.T) {
	t.Parallel()
	later := buildNextFormat(t, "v99.0.0")
	const advice = "install version v99.0.0"
	c, m := missChangeOfFormat(t, clustertest.Binary(t), later, record.NewestFormat+1)
	checkExit(t, m, advice)
	m.Restart(t)
	checkExit(t, m, advice)

	snapshot := filepath.Join(t.TempDir(), "later.snapshot")
	if result := c.RunBinary(t, later, "snapshot", "save", snapshot); result.Code != 0 {
		t.Fatalf("save a snapshot: %s%s", result.Out, result.Err)
	}
	if result := c.Run(t, "snapshot", "verify", snapshot); result.Code == 0 || !strings.Contains(result.Err, advice) {
		t.Errorf("snapshot verify ends with code %d: %s; want %q", result.Code, result.Err, advice)
	}

	joining := clustertest.NewMember(t, "joining", "--join", c.Others(m)[0].Client)
	joining.Restart(t)
	checkExit(t, joining, advice)

	if log := m.Log(t) + joining.Log(t); strings.Contains(log, "corrupt") {
		t.Errorf("a member calls the data corrupt:\n%s", log)
	}
	m.SetBinary(later)
	m.Restart(t)
	c.WaitReady(t, m)
}

// checkExit waits until a member exits, and checks that it fails with a message that contains want.
func checkExit(t *testing.T, m *clustertest.Member, want string) {
	t.Helper()
	err := m.WaitExit(t)
	log := strings.TrimSpace(m.Log(t))
	if last := log[strings.LastIndex(log, "\n")+1:]; err == nil || !strings.Contains(last, want) {
		t.Fatalf("%s exits with %v and %q; want an error with %q", m.Name, err, last, want)
	}
}

// buildNextFormat builds this version with the next storage format as its newest.
func buildNextFormat(t *testing.T, version string) (binary string) {
	t.Helper()
	const file = "store/record/record.go"
	source, err := os.ReadFile(filepath.Join(sourceTree, file))
	if err != nil {
		t.Fatal(err)
	}
	changed := regexp.MustCompile(`NewestFormat += \w+`).ReplaceAllString(string(source), "$0 + 1")
	binary = filepath.Join(t.TempDir(), "lockkeeper")
	overlay := buildtest.Overlay(t, sourceTree, map[string]string{file: changed})
	if err := buildtest.Run(sourceTree, "go", "build", noDebugInfo+" -X main.version="+version, overlay, "-o", binary, "./cmd/lockkeeper"); err != nil {
		t.Fatal(err)
	}
	return binary
}

// heldLock is held in the clusters of missChangeOfFormat.
const heldLock = "held"

// missChangeOfFormat upgrades three members from one binary to another, which changes the storage format to format.
// One member is killed just before the change, while its registration lasts. missChangeOfFormat starts that member
// again with the first binary, and returns it when it has loaded its data, which still has the earlier format.
func missChangeOfFormat(t *testing.T, from, to string, format record.Format) (*clustertest.Cluster, *clustertest.Member) {
	t.Helper()
	c := clustertest.Start(t, 3, clustertest.Options{Binary: from})
	behind, others := c.Members[2], clustertest.NewCluster(c.Members[:2]...)
	client := others.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.Acquire(t.Context(), heldLock, clustertest.Acquire{TTL: sessionTTL}); err != nil {
		t.Fatal(err)
	}
	for _, m := range others.Members {
		m.Stop(t)
		m.SetBinary(to)
		m.Restart(t)
		c.WaitReady(t, m)
	}
	behind.Stop(t)
	behind.SetBinary(to)
	for changed := false; !changed; { // repeats if the registration has expired first
		learner := addAbsentLearner(t, client)
		behind.Restart(t)
		c.WaitReady(t, behind)
		clustertest.Eventually(t, clustertest.WaitTimeout, "three members are registered", func() bool {
			return strings.Count(others.Members[0].Get(t, "/v1/members?consistency=linearizable"), `"online":true`) == 3
		})
		behind.Kill(t)
		others.MustRun(t, "member", "remove", learner)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		changed = clustertest.Poll(ctx, func() bool { return usesFormat(t, others.Members[0], format) })
		cancel()
	}

	for _, m := range others.Members { // so that the member loads its data before it catches up
		m.Pause(t)
	}
	behind.SetBinary(from)
	behind.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, behind.Name+" has loaded its data", func() bool {
		_, err := c.Readiness(t.Context(), behind)
		return err == nil
	})
	for _, m := range others.Members {
		m.Resume(t)
	}
	return c, behind
}

// addAbsentLearner adds a learner that never starts, and returns its id. The format does not change while the cluster
// has it.
func addAbsentLearner(t *testing.T, client *clustertest.Client) (id string) {
	t.Helper()
	var added struct{ Member string }
	peer := fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
	if err := client.Do(t.Context(), http.MethodPost, "/v1/members", fields{"peer": peer}, 0, &added); err != nil {
		t.Fatal(err)
	}
	return added.Member
}

// usesFormat reports whether the tree of a member shows the storage format.
func usesFormat(t *testing.T, m *clustertest.Member, format record.Format) bool {
	t.Helper()
	return strings.Contains(m.Get(t, "/metrics"), fmt.Sprintf("\nlockkeeper_store_format %d\n", format))
}
