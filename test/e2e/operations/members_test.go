//go:build linux

package operations

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestMembershipChangesUnderLoad replaces a dead member by a new one, and removes the leader, while clients
// acquire locks. No request may fail, and a lock keeps its holder all the time. A removal that would lose the
// quorum is rejected.
func TestMembershipChangesUnderLoad(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	leader := c.WaitLeader(t)
	others := c.Others(leader)
	dead, remaining := others[0], others[1]
	added := clustertest.NewMember(t, "fresh", "--join", leader.Client+","+remaining.Client)

	endpoints := []string{remaining.URL(), leader.URL(), added.URL()}
	client := c.Client(clustertest.ClientOptions{Endpoints: endpoints})
	defer client.Close()
	session, err := clustertest.StartSession(t.Context(), client, 6*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer session.StopKeepAlive()
	held, err := client.Acquire(t.Context(), "kept", clustertest.Acquire{Session: session.ID})
	if err != nil {
		t.Fatal(err)
	}
	load := startLoad(t, c, endpoints)
	load.waitRounds(t, 50)

	dead.Kill(t)
	result := c.Run(t, "member", "remove", leader.Name)
	if result.Code != 8 || !strings.Contains(result.Err, "no answer from "+dead.Name) || !strings.Contains(result.Err, "(loses_quorum)") ||
		!strings.Contains(result.Err, "to continue anyway, pass --force") {
		t.Errorf("removing one of two running members ends with code %d: %s; want a rejection", result.Code, result.Err)
	}
	if result := c.Run(t, "member", "move-leader", dead.Name); result.Code != 1 || !strings.Contains(result.Err, "(cannot_lead)") {
		t.Errorf("moving the leadership to a dead member ends with code %d: %s", result.Code, result.Err)
	}
	c.MustRun(t, "member", "remove", dead.Name)
	if result := c.Run(t, "member", "remove", dead.Name); result.Code != 3 || !strings.Contains(result.Err, "(no_member)") {
		t.Errorf("removing the dead member again ends with code %d: %s", result.Code, result.Err)
	}
	load.waitRounds(t, 50)

	// The new member is added before it starts. It catches up and becomes a voter by itself.
	if out := c.MustRun(t, "member", "add", added.Peer); !strings.Contains(out, "learner") {
		t.Errorf("member add prints %s; want the member as a learner", out)
	}
	if result := c.Run(t, "member", "promote", "unknown"); result.Code != 3 {
		t.Errorf("promoting an unknown member ends with code %d: %s", result.Code, result.Err)
	}
	added.Restart(t)
	c.WaitReady(t, added)
	c.Members = []*clustertest.Member{remaining, leader, added}
	voters := func() (names []string) {
		var list struct {
			Members []struct {
				Name    string
				Learner bool
			}
		}
		if err := json.Unmarshal([]byte(c.MustRun(t, "member", "list", "--json")), &list); err != nil {
			t.Fatal(err)
		}
		for _, m := range list.Members {
			if !m.Learner {
				names = append(names, m.Name)
			}
		}
		return names
	}
	want := []string{"fresh", leader.Name, remaining.Name}
	slices.Sort(want)
	// The other members learn of the promotion a moment later than the new one.
	clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "the new member is a voter", func() bool { return slices.Equal(voters(), want) })
	load.waitRounds(t, 50)

	// Remove the leader. It first hands over the leadership, then its process ends.
	c.MustRun(t, "member", "move-leader", added.Name)
	c.WaitLeaderIs(t, added)
	c.MustRun(t, "member", "remove", added.Name)
	checkStaysStopped(t, added)
	c.Members = []*clustertest.Member{remaining, leader}
	load.waitRounds(t, 50)
	load.stop()

	if queue, err := client.Queue(t.Context(), "kept"); err != nil || queue.Holder == nil || queue.Holder.Token != held.Token || session.Err() != nil {
		t.Errorf("after all changes, the lock is held by %+v, %v, %v; want token %d", queue.Holder, err, session.Err(), held.Token)
	}

	// Remove one of two members. The last one cannot be removed.
	leaderNow := c.WaitLeader(t)
	if result := c.Run(t, "member", "remove", leaderNow.Name); result.Code != 0 {
		t.Errorf("removing the leader of two members ends with code %d: %s", result.Code, result.Err)
	}
	last := remaining
	if leaderNow == remaining {
		last = leader
	}
	c.Members = []*clustertest.Member{last}
	if err := leaderNow.WaitExit(t); err == nil {
		t.Error("the removed leader ended with exit code 0")
	}
	c.WaitLeaderIs(t, last)
	if result := c.Run(t, "member", "remove", last.Name, "--force"); result.Code != 8 || !strings.Contains(result.Err, "without voters") {
		t.Errorf("removing the last voter ends with code %d: %s", result.Code, result.Err)
	}
}

// checkStaysStopped checks that a removed member ends with an exit code after which systemd does not restart
// it.
func checkStaysStopped(t *testing.T, m *clustertest.Member) {
	t.Helper()
	exit, ok := errors.AsType[*exec.ExitError](m.WaitExit(t))
	if !ok {
		t.Fatal("the removed member ended with exit code 0")
	}
	unit, err := os.ReadFile("../../../deploy/systemd/lockkeeper.service")
	if err != nil {
		t.Fatal(err)
	}
	if line := fmt.Sprintf("\nRestartPreventExitStatus=%d\n", exit.ExitCode()); !strings.Contains(string(unit), line) {
		t.Errorf("the removed member ended with code %d, after which systemd restarts it", exit.ExitCode())
	}
}

// TestForcedRemoval removes a voter that the quorum needs, with --force.
func TestForcedRemoval(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	dead := c.Others(c.WaitLeader(t))[0]
	dead.Kill(t)
	running := c.Others(dead)
	victim := running[0]
	c.MustRun(t, "member", "remove", victim.Name, "--force")
	if err := victim.WaitExit(t); err == nil {
		t.Error("the removed member ended with exit code 0")
	}
	// One of two voters is running, so there is no quorum until the dead one restarts.
	clustertest.Eventually(t, clustertest.WaitTimeout, "the quorum is lost", func() bool {
		r, err := c.Readiness(t.Context(), running[1])
		return err == nil && r.Reason == "no_quorum"
	})
	dead.Restart(t)
	c.WaitReady(t, dead, running[1])
}

// TestMembersUseNoProxyForEachOther starts members with environment variables that name an unreachable proxy.
func TestMembersUseNoProxyForEachOther(t *testing.T) {
	t.Parallel()
	const proxy = "http://127.0.0.1:1"
	c := clustertest.Start(t, 2, clustertest.Options{
		Network: clustertest.NewNetwork(t, 2),
		Env:     []string{"http_proxy=" + proxy, "https_proxy=" + proxy, "HTTP_PROXY=" + proxy, "HTTPS_PROXY=" + proxy},
	})
	client := c.Client(clustertest.ClientOptions{Endpoints: []string{c.Others(c.WaitLeader(t))[0].URL()}})
	defer client.Close()
	if _, err := client.Acquire(t.Context(), "forwarded", clustertest.Acquire{}); err != nil {
		t.Error(err)
	}
}
