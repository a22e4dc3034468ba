//go:build linux

package faults

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// stubbornScript is a command that only SIGKILL ends, and so is its child. They write their process ids to
// the files "outer" and "inner".
const stubbornScript = `trap '' TERM; sh -c "trap '' TERM; echo \$\$ > $1/inner; while :; do sleep 0.1; done" & echo $$ > "$1"/outer; while :; do sleep 0.1; done`

// A lockProcess is a running "lockkeeper lock", "lockkeeper elect" or "lockkeeper sidecar".
type lockProcess struct {
	cmd  *exec.Cmd
	dir  string // directory for the files of its command, which gets it as $1
	out  *quorumtest.LogBuffer
	done chan struct{} // closed when the process has exited
}

// runLock runs a shell script with "lockkeeper lock".
func runLock(t *testing.T, c *clustertest.Cluster, name, script string, flags ...string) *lockProcess {
	t.Helper()
	return runVerb(t, c, "lock", name, script, flags...)
}

// runVerb runs a shell script with "lockkeeper lock" or "lockkeeper elect".
func runVerb(t *testing.T, c *clustertest.Cluster, verb, name, script string, flags ...string) *lockProcess {
	t.Helper()
	return runCommand(t, c, append([]string{verb, name}, flags...), script)
}

// runCommand runs a shell script with any command of the program that runs another one.
func runCommand(t *testing.T, c *clustertest.Cluster, command []string, script string) *lockProcess {
	t.Helper()
	w := &lockProcess{dir: t.TempDir(), out: &quorumtest.LogBuffer{}, done: make(chan struct{})}
	args := append(command, "--events", "-", "--endpoints", strings.Join(c.Endpoints(), ","))
	w.cmd = exec.CommandContext(t.Context(), clustertest.Binary(t), append(args, "--", "sh", "-c", script, "sh", w.dir)...)
	w.cmd.Stdout, w.cmd.Stderr = w.out, w.out
	w.start(t)
	return w
}

// start starts w.cmd. The process is killed when the test ends.
func (w *lockProcess) start(t *testing.T) {
	t.Helper()
	w.cmd.WaitDelay = clustertest.WaitTimeout
	if err := w.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the process, at the latest when the cleanup kills it
		_ = w.cmd.Wait()
		close(w.done)
	}()
	t.Cleanup(func() {
		_ = w.cmd.Process.Kill()
		<-w.done
		if t.Failed() {
			t.Logf("output of %q:\n%s", w.cmd.Args, w.out)
		}
	})
}

// signal sends a signal to the process, but not to its children.
func (w *lockProcess) signal(t *testing.T, sig syscall.Signal) {
	t.Helper()
	if err := w.cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
}

// waitFile waits until the command has written a line to a file, and returns the text.
func (w *lockProcess) waitFile(t *testing.T, file string) string {
	t.Helper()
	var text []byte
	clustertest.Eventually(t, clustertest.WaitTimeout, "the command has written the file "+file, func() bool {
		text, _ = os.ReadFile(filepath.Join(w.dir, file))
		return bytes.HasSuffix(text, []byte("\n"))
	})
	return strings.TrimSpace(string(text))
}

// checkExit waits until the process has exited, and compares its exit code.
func (w *lockProcess) checkExit(t *testing.T, code int) {
	t.Helper()
	select {
	case <-w.done:
	case <-time.After(clustertest.WaitTimeout):
		t.Fatal("the process has not exited")
	}
	if got := w.cmd.ProcessState.ExitCode(); got != code {
		t.Errorf("exit code %d; want %d", got, code)
	}
}

// isRunning reports whether a process is running. A zombie is not.
func isRunning(pid string) bool {
	stat, err := os.ReadFile(filepath.Join("/proc", pid, "stat"))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

// waitGone waits until the processes are gone, and returns the time when the last one was.
func waitGone(t *testing.T, pids ...string) time.Time {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the command's processes are gone", func() bool {
		for _, pid := range pids {
			if isRunning(pid) {
				return false
			}
		}
		return true
	})
	return time.Now()
}

// TestTimedKilledLockCommandTakesItsProcessesWithIt kills "lockkeeper lock". Its command must end too, before the
// lock passes on.
func TestTimedKilledLockCommandTakesItsProcessesWithIt(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	w := runLock(t, c, "killed", stubbornScript, "--ttl", "3s")
	outer, inner := w.waitFile(t, "outer"), w.waitFile(t, "inner")
	next := runLock(t, c, "killed", "exit 0")
	start := time.Now()
	w.signal(t, syscall.SIGKILL)
	t.Logf("the command and its child were gone after %v", waitGone(t, outer, inner).Sub(start))
	next.checkExit(t, 0)
	took := time.Since(start)
	t.Logf("the lock passed on after %v", took)
	if took < time.Second || took > 6*time.Second {
		t.Errorf("the lock passed on after %v; want about the TTL of 3s", took)
	}
}

func TestPausedLockCommandEndsItsProcessesBeforeTheNextHolderStarts(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	w := runLock(t, c, "stopped", stubbornScript, "--ttl", "4s", "--grace", "500ms")
	outer, inner := w.waitFile(t, "outer"), w.waitFile(t, "inner")
	next := runLock(t, c, "stopped", `echo 1 > "$1"/runs; exit 0`)
	start := time.Now()
	w.signal(t, syscall.SIGSTOP)
	gone := waitGone(t, outer, inner)
	if _, err := os.Stat(filepath.Join(next.dir, "runs")); !errors.Is(err, os.ErrNotExist) {
		t.Error("the next holder's command started before the previous command had ended")
	}
	next.checkExit(t, 0)
	t.Logf("the command was gone after %v; the next holder exited after %v", gone.Sub(start), time.Since(start))
	w.signal(t, syscall.SIGCONT)
	w.checkExit(t, 113)
}

func TestTimedLockCommandWithoutServiceEndsItsProcessesWithinTheTTL(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	const ttl = 4 * time.Second
	w := runLock(t, c, "alone", stubbornScript, "--ttl", ttl.String(), "--grace", "1s")
	outer, inner := w.waitFile(t, "outer"), w.waitFile(t, "inner")
	c.Members[0].Pause(t)
	start := time.Now() // the last keepalive was answered before this
	after := waitGone(t, outer, inner).Sub(start)
	if t.Logf("the command was gone %v after the only member was paused", after); after >= ttl {
		t.Errorf("the command was gone after %v; want less than the TTL of %v", after, ttl)
	}
	w.checkExit(t, 113)
	for _, event := range []string{`"acquired"`, `"jeopardy"`, `"lost"`, `"ended"`} {
		if !strings.Contains(w.out.String(), `"event":`+event) {
			t.Errorf("the event %s is missing", event)
		}
	}
	c.Members[0].Resume(t)
}

func TestTimedCommandSurvivesAnOutageOfSevenSeconds(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	w := runLock(t, c, "outage", `echo $$ > "$1"/outer; sleep 14`, "--ttl", "15s", "--grace", "5s")
	w.waitFile(t, "outer")
	clustertest.Sleep(t, 4300*time.Millisecond) // until just before a keepalive
	c.Members[0].Pause(t)
	clustertest.Sleep(t, 7*time.Second)
	c.Members[0].Resume(t)
	w.checkExit(t, 0)
}

func TestTimedForcedReleaseEndsTheCommandAfterItsGracePeriod(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	w := runLock(t, c, "forced", stubbornScript, "--grace", "1s")
	outer, inner := w.waitFile(t, "outer"), w.waitFile(t, "inner")
	start := time.Now()
	release := exec.CommandContext(t.Context(), clustertest.Binary(t), "release", "forced", "--force", "--reason", "test", "--endpoints", c.Endpoints()[0])
	if out, err := release.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	took := waitGone(t, outer, inner).Sub(start)
	if t.Logf("the command was gone after %v", took); took < time.Second || took > 4*time.Second {
		t.Errorf("the command was gone after %v; want about the grace period of 1s", took)
	}
	w.checkExit(t, 113)
	if !strings.Contains(w.out.String(), `"cause":"forced","reason":"test"`) {
		t.Error("the event with the cause is missing")
	}
}

func TestCommandKeepsRunningWhileMembersRestart(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 3, clustertest.Options{})
	w := runLock(t, c, "noticed", `trap 'echo signal > "$1"/signal' TERM HUP INT; echo $$ > "$1"/outer; while ! [ -e "$1"/stop ]; do sleep 0.1; done`, "--ttl", "15s")
	w.waitFile(t, "outer")
	for _, m := range c.Members {
		m.Kill(t)
		clustertest.Sleep(t, 4*time.Second)
		m.Restart(t)
		c.WaitReady(t, m)
	}
	if err := os.WriteFile(filepath.Join(w.dir, "stop"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	w.checkExit(t, 0)
	if _, err := os.Stat(filepath.Join(w.dir, "signal")); !errors.Is(err, os.ErrNotExist) {
		t.Error("the command received a signal")
	}
	if !strings.Contains(w.out.String(), `"event":"released"`) || strings.Contains(w.out.String(), `"event":"lost"`) {
		t.Error("the lock was lost, or not released at the end")
	}
}
