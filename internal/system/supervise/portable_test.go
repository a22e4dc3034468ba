//go:build linux && portableguard

package supervise

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// No test of the portable guard starts these processes of TestMain.
func runHeirsGuard(string) {}
func runInit(string) int   { return 1 }

func TestAlarmGoesOffEarlyBecauseTheMachineMaySleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := newBootClock()
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		begun := time.Now()
		if err := c.set(c.now() + time.Hour); err != nil {
			t.Fatal(err)
		}
		<-c.alarm()
		if took := time.Since(begun); took != maxAlarmInterval {
			t.Errorf("the alarm went off after %v; want %v", took, maxAlarmInterval)
		}
	})
}

// The command may be faster than the report Started.
func TestCommandEndsThatKillsItsGuardAtOnce(t *testing.T) {
	for range 10 {
		file := t.TempDir() + "/pid"
		g := start(t, shellCommand(`echo $$ > "$1"; kill -KILL $PPID; exec sleep 60`, file))
		for range g.Reports() {
		}
		if err := g.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		waitForExit(t, waitForFile(t, file)[0], time.Second)
	}
}

func TestCallerKnowsTheGroupBeforeTheCommandStarts(t *testing.T) {
	c := shellCommand("")
	c.Path = "/nowhere"
	g := start(t, c)
	nextReport(t, g, Failed)
	if g.pgid.Load() == 0 {
		t.Error("the guard has tried to start the command before it reported the group")
	}
}

// joinGroup starts a process in a group (0: a new one). If it is killed, it remains a zombie until the test ends.
func joinGroup(t *testing.T, pgid int) *os.Process {
	t.Helper()
	member := exec.CommandContext(t.Context(), "sleep", "600")
	member.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: pgid}
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = member.Wait() })
	return member.Process
}

func TestProcessEndsThatTheFirstSIGKILLHasMissed(t *testing.T) {
	leader := joinGroup(t, 0)
	g := &processGroup{command: leader, pgid: leader.Pid, strays: newStrays(nil, false)}
	defer g.strays.close()
	g.signal(syscall.SIGKILL)
	late := joinGroup(t, leader.Pid)
	g.isEmpty()
	waitForExit(t, strconv.Itoa(late.Pid), testTimeout)
}

func TestGroupOfZombiesIsGone(t *testing.T) {
	g := start(t, shellCommand("exec sleep 600"))
	pgid := nextReport(t, g, Started).PID
	joinGroup(t, pgid)
	if groupHasEnded(pgid, syscall.EPERM) {
		t.Error("a running group that rejects signals counts as ended")
	}
	if err := g.Stop(); err != nil {
		t.Fatal(err)
	}
	nextReport(t, g, Ending)
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
}

func TestChildInAnotherGroupSurvivesAndDelaysNothing(t *testing.T) {
	file := t.TempDir() + "/pid"
	g := start(t, shellCommand(`setsid sh -c 'echo $$ > "$0"; exec sleep 600' "$1" & wait`, file))
	nextReport(t, g, Started)
	child := waitForFile(t, file)[0]
	pid, err := strconv.Atoi(child)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(pid, syscall.SIGKILL)
	g.closeWrite() // has the same effect as the death of the caller
	nextReport(t, g, Ending)
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
	if stat, err := os.ReadFile("/proc/" + child + "/stat"); err != nil || strings.Contains(string(stat), ") Z ") {
		t.Error("the child has ended, so these tests use a primitive that macOS lacks")
	}
}
