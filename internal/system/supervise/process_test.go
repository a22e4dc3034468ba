//go:build linux

package supervise

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

const testTimeout = poll.Timeout

// shellCommand returns a Command that runs a shell script and has an hour until its deadline.
func shellCommand(script string, args ...string) Command {
	return Command{
		Path: "/bin/sh", Args: append([]string{"sh", "-c", script, "sh"}, args...), Env: os.Environ(),
		Deadline: Now() + time.Hour, Grace: 10 * time.Second, Margin: 100 * time.Millisecond,
	}
}

// start starts a guard that runs the command. It ends both when the test ends.
func start(t *testing.T, c Command) *Guard {
	t.Helper()
	g, err := Start("guard")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := g.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	if err := g.Run(c); err != nil {
		t.Fatal(err)
	}
	return g
}

// nextReport returns the next report and checks its kind.
func nextReport(t *testing.T, g *Guard, kind ReportKind) Report {
	t.Helper()
	select {
	case r, ok := <-g.Reports():
		if !ok || r.Kind != kind {
			t.Fatalf("report = %+v; want %s", r, kind)
		}
		return r
	case <-time.After(testTimeout):
		t.Fatalf("timeout: no report %s", kind)
	}
	panic("unreachable")
}

// waitForFile waits until a file ends with a newline, and returns the words in it.
func waitForFile(t *testing.T, file string) []string {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for begun := time.Now(); time.Since(begun) < testTimeout; <-tick.C {
		if text, err := os.ReadFile(file); err == nil && strings.HasSuffix(string(text), "\n") {
			return strings.Fields(string(text))
		}
	}
	t.Fatalf("timeout: no line in %s", file)
	return nil
}

// waitForExit waits until a process has ended. A zombie counts as ended.
func waitForExit(t *testing.T, pid string, within time.Duration) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for begun := time.Now(); time.Since(begun) < within; <-tick.C {
		stat, err := os.ReadFile(filepath.Join("/proc", pid, "stat"))
		if err != nil || strings.Contains(string(stat), ") Z ") {
			return
		}
	}
	t.Fatalf("process %s still runs after %v", pid, within)
}

func TestExitCodesAreReported(t *testing.T) {
	for script, want := range map[string]int{"exit 0": 0, "exit 7": 7, "kill -9 $$": 137, "kill -TERM $$": 143} {
		g := start(t, shellCommand(script))
		nextReport(t, g, Started)
		if r := nextReport(t, g, Exited); r.Code != want {
			t.Errorf("%s: report = %+v; want code %d", script, r, want)
		}
		nextReport(t, g, Gone)
	}
}

func TestFailedStartReportsTheErrno(t *testing.T) {
	for path, want := range map[string]syscall.Errno{"/nowhere": syscall.ENOENT, "/etc/passwd": syscall.EACCES} {
		c := shellCommand("")
		c.Path = path
		if r := nextReport(t, start(t, c), Failed); r.Errno != want {
			t.Errorf("%s: errno = %v; want %v", path, r.Errno, want)
		}
	}
}

func TestCommandDoesNotStartAfterItsTimeToEnd(t *testing.T) {
	c := shellCommand("")
	c.Margin = time.Hour
	if r := nextReport(t, start(t, c), Failed); r.Why != Overdue {
		t.Errorf("report = %+v; want overdue", r)
	}
}

func TestSignalsReachTheGroup(t *testing.T) {
	dir := t.TempDir()
	g := start(t, shellCommand(`trap 'echo got > "$1"/usr1; exit 3' USR1; echo ready > "$1"/ready; while :; do sleep 0.05; done`, dir))
	nextReport(t, g, Started)
	waitForFile(t, dir+"/ready")
	if err := g.Signal(syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	// The sleep received the signal too, so the shell can run its trap.
	if r := nextReport(t, g, Exited); r.Code != 3 {
		t.Errorf("report = %+v; want code 3", r)
	}
	waitForFile(t, dir+"/usr1")
	nextReport(t, g, Gone)
}

func TestTimedOverdueGroupEndsBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := shellCommand(`trap '' TERM; sh -c "trap '' TERM; echo \$\$ > $1/inner; while :; do sleep 1; done" & echo $$ > "$1"/outer; wait; while :; do sleep 1; done`, dir)
	c.Deadline, c.Grace, c.Margin = Now()+6*time.Second, time.Second, time.Second
	g := start(t, c)
	nextReport(t, g, Started)
	inner := waitForFile(t, dir+"/inner")[0]
	if r := nextReport(t, g, Ending); r.Why != Overdue {
		t.Errorf("report = %+v; want overdue", r)
	}
	if r := nextReport(t, g, Exited); r.Signal != syscall.SIGKILL {
		t.Errorf("report = %+v; want SIGKILL", r)
	}
	nextReport(t, g, Gone)
	left := c.Deadline - Now()
	if t.Logf("ended %v before the deadline", left); left <= 0 {
		t.Error("the group ended after its deadline")
	}
	waitForExit(t, inner, time.Second)
}

func TestStoppedCommandEndsBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	c := shellCommand(`kill -STOP $$; exit 0`)
	c.Deadline, c.Grace, c.Margin = Now()+5*time.Second, time.Second, time.Second
	g := start(t, c)
	nextReport(t, g, Started)
	if r := nextReport(t, g, Stopped); r.Signal != syscall.SIGSTOP {
		t.Errorf("report = %+v; want SIGSTOP", r)
	}
	nextReport(t, g, Ending)
	if r := nextReport(t, g, Exited); r.Signal != syscall.SIGTERM {
		t.Errorf("report = %+v; want SIGTERM", r)
	}
	nextReport(t, g, Gone)
}

func TestProcessesLeftBehindAreEnded(t *testing.T) {
	dir := t.TempDir()
	g := start(t, shellCommand(`sh -c "echo \$\$ > $1/inner; sleep 600" & while ! [ -s "$1"/inner ]; do sleep 0.01; done; exit 4`, dir))
	nextReport(t, g, Started)
	if r := nextReport(t, g, Exited); r.Code != 4 {
		t.Errorf("report = %+v; want code 4", r)
	}
	nextReport(t, g, Left)
	if r := nextReport(t, g, Ending); r.Why != LeftBehind {
		t.Errorf("report = %+v; want left behind", r)
	}
	nextReport(t, g, Gone)
	waitForExit(t, waitForFile(t, dir+"/inner")[0], time.Second)
}

// ignoresTerm is a script that writes its pid and that of its child to files. Only SIGKILL ends the two.
const ignoresTerm = `trap '' TERM HUP; sh -c "trap '' TERM HUP; echo \$\$ > $1/inner; while :; do sleep 1; done" & echo $$ > "$1"/outer; while :; do sleep 1; done`

func TestCommandEndsWhenTheGuardIsKilled(t *testing.T) {
	dir := t.TempDir()
	g := start(t, shellCommand(ignoresTerm, dir))
	nextReport(t, g, Started)
	outer, inner := waitForFile(t, dir+"/outer")[0], waitForFile(t, dir+"/inner")[0]
	if err := g.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if !Portable {
		waitForExit(t, outer, testTimeout) // the kernel kills it when the guard dies
	}
	for range g.Reports() {
		t.Error("report after the guard was killed")
	}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	if err := g.Close(ctx); err != nil {
		t.Error(err)
	}
	waitForExit(t, outer, time.Second)
	waitForExit(t, inner, time.Second)
}

func TestCloseKillsAStoppedGuard(t *testing.T) {
	dir := t.TempDir()
	g := start(t, shellCommand(ignoresTerm, dir))
	nextReport(t, g, Started)
	outer, inner := waitForFile(t, dir+"/outer")[0], waitForFile(t, dir+"/inner")[0]
	if err := g.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := g.Close(ctx); err != nil {
		t.Error(err)
	}
	waitForExit(t, outer, time.Second)
	waitForExit(t, inner, time.Second)
}

func TestStopContinuesAStoppedGuard(t *testing.T) {
	g := start(t, shellCommand("exec sleep 600"))
	nextReport(t, g, Started)
	if err := g.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if _, err := syscall.Wait4(g.cmd.Process.Pid, nil, syscall.WUNTRACED, nil); err != nil {
		t.Fatal(err)
	}
	if err := g.Stop(); err != nil {
		t.Fatal(err)
	}
	nextReport(t, g, Ending)
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
}

// runCaller runs a command from a process of its own, which tests can kill or stop.
func runCaller(dir string) {
	g, err := Start("guard")
	if err != nil {
		fmt.Println(err)
		return
	}
	c := shellCommand(ignoresTerm, dir)
	c.Deadline, c.Grace, c.Margin = Now()+3*time.Second, 500*time.Millisecond, 500*time.Millisecond
	_ = g.Run(c)
	fmt.Println(int64(c.Deadline))
	for range g.Reports() {
	}
}

func TestTimedCommandEndsWhenTheCallerDiesOrStops(t *testing.T) {
	for name, sig := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "stopped": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			cmd := exec.CommandContext(t.Context(), os.Args[0], "caller", dir)
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Wait()
			defer cmd.Process.Kill()
			line, err := bufio.NewReader(out).ReadString('\n')
			if err != nil {
				t.Fatal(err)
			}
			deadline, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			outer, inner := waitForFile(t, dir+"/outer")[0], waitForFile(t, dir+"/inner")[0]
			if err := cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			begun := time.Now()
			waitForExit(t, outer, testTimeout)
			waitForExit(t, inner, testTimeout)
			left := time.Duration(deadline) - Now()
			if t.Logf("ended after %v, %v before the deadline", time.Since(begun), left); left <= 0 {
				t.Error("the group ended after its deadline")
			}
		})
	}
}
