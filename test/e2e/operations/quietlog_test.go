//go:build linux

package operations

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// fewConnections fit into 1,024 open files. With the defaults, a member rightly warns on a machine with a low limit.
var fewConnections = []string{"--max-conns=512", "--max-streams=256"}

func TestOrdinaryOperationLogsNoWarning(t *testing.T) {
	c := clustertest.Start(t, 3, clustertest.Options{Flags: fewConnections})
	stopped := c.WaitLeader(t)
	stopped.Stop(t)
	awaitLine(t, c.Others(stopped), "another member has stopped", stopped)
	stopped.Restart(t)
	c.WaitReady(t, stopped)
	awaitLine(t, c.Others(stopped), "another member is back", stopped)

	added := clustertest.NewMember(t, "m4", "--join", c.Members[0].Client)
	added.AddFlags(fewConnections...)
	added.Restart(t)
	c.WaitReady(t, added)
	c.MustRun(t, "member", "remove", added.Name)
	if added.WaitExit(t) == nil {
		t.Error("the removed member exits with code 0")
	}

	c.StopAll(t)
	for _, m := range c.Members {
		m.Restart(t)
	}
	c.WaitReady(t, c.Members...)
	for _, m := range c.Members {
		m.Stop(t)
	}
	for _, m := range append(c.Members, added) {
		if lines := warnings(t, m); len(lines) > 0 {
			t.Errorf("%s has logged:\n%s", m.Name, strings.Join(lines, "\n"))
		}
	}
}

func TestKilledMemberIsLoggedOnce(t *testing.T) {
	c := clustertest.Start(t, 3, clustertest.Options{Flags: fewConnections})
	leader := c.WaitLeader(t)
	killed := c.Others(leader)[0]
	killed.Kill(t)
	awaitLine(t, c.Others(killed), "another member does not answer", killed)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member is offline", func() bool { // etcd repeats its warnings meanwhile
		return strings.Contains(c.MustRun(t, "member", "list"), "offline")
	})
	killed.Restart(t)
	awaitLine(t, c.Others(killed), "another member is back", killed)
	for _, m := range c.Others(killed) {
		if lines := warnings(t, m); len(lines) != 1 {
			t.Errorf("%s has logged %d warnings; want one:\n%s", m.Name, len(lines), strings.Join(lines, "\n"))
		}
	}
}

// awaitLine waits until each of the members has logged message about another member.
func awaitLine(t *testing.T, members []*clustertest.Member, message string, about *clustertest.Member) {
	t.Helper()
	line := regexp.MustCompile(`msg="` + message + `".* name=` + about.Name + " ")
	for _, m := range members {
		clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" logs "+message, func() bool { return line.MatchString(m.Log(t)) })
	}
}

// warnings returns a member's warnings and errors, except the true reports of a machine that is too busy.
func warnings(t *testing.T, m *clustertest.Member) (lines []string) {
	t.Helper()
	slow := regexp.MustCompile(`msg=notice|slow|took too long|high clock drift|commits nothing|progress`)
	for line := range strings.SplitSeq(m.Log(t), "\n") {
		if (strings.Contains(line, "level=WARN") || strings.Contains(line, "level=ERROR")) && !slow.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}
