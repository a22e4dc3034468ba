//go:build linux && !portableguard

package supervise

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// shellCommandWithStrays returns a shellCommand whose guard ends the strays after a normal end, too.
func shellCommandWithStrays(script string, args ...string) Command {
	c := shellCommand(script, args...)
	c.EndDescendants = true
	return c
}

func isRunning(pid string) bool {
	_, err := os.Stat(filepath.Join("/proc", pid))
	return err == nil
}

// startDaemon returns the part of a script that starts an orphan in its own session. The orphan writes its
// pid to the file "daemon", and runs onTerm when it gets SIGTERM.
func startDaemon(onTerm string) string {
	return `(setsid sh -c "trap '` + onTerm + `' TERM; echo \$\$ > $1/daemon; while :; do sleep 0.02; done" &); while ! [ -s "$1"/daemon ]; do sleep 0.01; done; `
}

func TestStrayIsEndedAfterTheCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := start(t, shellCommandWithStrays(startDaemon("exit")+`exit 4`, dir))
	nextReport(t, g, Started)
	if r := nextReport(t, g, Exited); r.Code != 4 {
		t.Errorf("report = %+v; want code 4", r)
	}
	nextReport(t, g, Left)
	if r := nextReport(t, g, Ending); r.Why != LeftBehind {
		t.Errorf("report = %+v; want left behind", r)
	}
	nextReport(t, g, Gone)
	if pid := waitForFile(t, dir+"/daemon")[0]; isRunning(pid) {
		t.Errorf("process %s still runs", pid)
	}
}

func TestStraySurvivesANormalEnd(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := start(t, shellCommand(startDaemon("exit")+`exit 4`, dir))
	nextReport(t, g, Started)
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
	pid := waitForFile(t, dir+"/daemon")[0]
	if !isRunning(pid) {
		t.Error("a process outside the group was ended")
	}
	number, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := os.FindProcess(number); err == nil {
		_ = p.Kill()
	}
}

// Stop is called while the command runs. The stray gets SIGTERM only after the command has ended.
func TestStrayGetsSIGTERMAfterTheCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := start(t, shellCommand(`trap 'echo command >> $1/order; exit 3' TERM; `+startDaemon("echo daemon >> $1/order; exit")+`echo ready > $1/ready; while :; do sleep 0.02; done`, dir))
	nextReport(t, g, Started)
	waitForFile(t, dir+"/ready")
	if err := g.Stop(); err != nil {
		t.Fatal(err)
	}
	if r := nextReport(t, g, Ending); r.Why != StopRequested {
		t.Errorf("report = %+v; want stop requested", r)
	}
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
	if got := waitForFile(t, dir+"/order"); len(got) != 2 || got[0] != "command" || got[1] != "daemon" {
		t.Errorf("order of SIGTERM = %q; want command, daemon", got)
	}
}

// No renewal comes while the command runs, and only SIGKILL ends the stray.
func TestStrayThatIgnoresSIGTERMEndsBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := shellCommand(`trap '' TERM; `+startDaemon("")+`while :; do sleep 1; done`, dir)
	c.Deadline, c.Grace, c.Margin = clock.Boot()+6*time.Second, time.Second, time.Second
	g := start(t, c)
	nextReport(t, g, Started)
	pid := waitForFile(t, dir+"/daemon")[0]
	nextReport(t, g, Ending)
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
	left := c.Deadline - clock.Boot()
	if t.Logf("ended %v before the deadline", left); left <= 0 || isRunning(pid) {
		t.Error("the stray ended after the deadline")
	}
}

// The stray constantly replaces itself by a new process in a new session.
func TestForkingStrayIsEnded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runner := filepath.Join(dir, "runner")
	if err := os.WriteFile(runner, []byte("#!/bin/sh\ntrap '' TERM\necho again >> \"$0\".log\nsetsid \"$0\" &\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c := shellCommandWithStrays(`trap '' TERM; "$1" & while ! [ -s "$1".log ]; do sleep 0.01; done; exit 2`, runner)
	c.Grace = 100 * time.Millisecond
	g := start(t, c)
	nextReport(t, g, Started)
	nextReport(t, g, Exited)
	nextReport(t, g, Left)
	nextReport(t, g, Ending)
	begun := time.Now()
	nextReport(t, g, Gone)
	t.Logf("ended after %v and %d runs", time.Since(begun), len(waitForFile(t, runner+".log")))
	names, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if line, err := os.ReadFile(name); err == nil && bytes.Contains(line, []byte(runner+"\x00")) {
			t.Errorf("the stray still runs: %s: %q", name, line)
		}
	}
}

func TestStrayEndsWhenTheCallerDies(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := start(t, shellCommand(startDaemon("")+`while :; do sleep 1; done`, dir))
	nextReport(t, g, Started)
	pid := waitForFile(t, dir+"/daemon")[0]
	g.closeWrite() // has the same effect as the death of the caller
	if r := nextReport(t, g, Ending); r.Why != Orphaned {
		t.Errorf("report = %+v; want orphaned", r)
	}
	nextReport(t, g, Exited)
	nextReport(t, g, Gone)
	if isRunning(pid) {
		t.Error("the stray still runs")
	}
}

// The command exits with 0 on SIGINT and SIGTERM, and dies of SIGUSR1.
func TestStrayEndsAfterASignalEndsTheCommand(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGUSR1} {
		dir := t.TempDir()
		c := shellCommand(`trap 'exit 0' INT TERM; `+startDaemon("exit")+`echo > $1/ready; while :; do sleep 0.02; done`, dir)
		c.Path, c.Args = "/usr/bin/env", append([]string{"env", "--default-signal=INT"}, c.Args...) // background jobs ignore SIGINT
		g := start(t, c)
		nextReport(t, g, Started)
		waitForFile(t, dir+"/ready")
		if err := g.Signal(sig); err != nil {
			t.Fatal(err)
		}
		nextReport(t, g, Exited)
		if r := nextReport(t, g, Left); !r.All {
			t.Errorf("%v: report = %+v; want All", sig, r)
		}
		nextReport(t, g, Ending)
		nextReport(t, g, Gone)
		if isRunning(waitForFile(t, dir+"/daemon")[0]) {
			t.Errorf("%v: the stray still runs", sig)
		}
	}
}

// The command has exited, and the guard waits for a process of its group that ignores SIGTERM.
func TestStrayEndsIfStopComesAfterTheCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := shellCommand(startDaemon("echo > $1/terminated; exit")+`trap '' TERM; while ! [ -e $1/terminated ]; do sleep 0.02; done &`, dir)
	g := start(t, c)
	nextReport(t, g, Started)
	nextReport(t, g, Exited)
	nextReport(t, g, Left)
	nextReport(t, g, Ending)
	if err := g.Stop(); err != nil {
		t.Fatal(err)
	}
	nextReport(t, g, Gone)
	if isRunning(waitForFile(t, dir+"/daemon")[0]) {
		t.Error("the stray still runs")
	}
}

// Not parallel: Close would kill the guards of other tests.
func TestCloseKillsStraysButNoOlderChildAfterTheGuardIsKilled(t *testing.T) {
	older := exec.CommandContext(t.Context(), "sleep", "60")
	if err := older.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = older.Wait() })
	dir := t.TempDir()
	g := start(t, shellCommand(startDaemon("")+`while :; do sleep 1; done`, dir))
	nextReport(t, g, Started)
	pid := waitForFile(t, dir+"/daemon")[0]
	if err := g.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := g.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if isRunning(pid) {
		t.Error("the stray still runs")
	}
	if !isRunning(strconv.Itoa(older.Process.Pid)) {
		t.Error("a process that does not belong to the command was killed")
	}
}

// Both ways of reading the children must find grandchildren, but not the process itself.
func TestVisitDescendants(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := startInit(t, `(setsid sh -c 'echo $$ > `+dir+`/daemon; exec sleep 600' &); sh -c 'echo $$ > `+dir+`/child; exec sleep 600'; true`)
	want := []string{waitForFile(t, dir+"/daemon")[0], waitForFile(t, dir+"/child")[0]}
	found := map[string]process{}
	visitDescendants(p.Process.Pid, func(p process) { found[strconv.Itoa(p.pid)] = p })
	for _, pid := range want {
		if p, ok := found[pid]; !ok || p.start == "" {
			t.Errorf("process %s is missing in %+v", pid, found)
		}
	}
	if _, ok := found[strconv.Itoa(p.Process.Pid)]; ok {
		t.Error("the process itself was visited")
	}
	children := snapshotChildren()
	for pid, p := range found {
		if !slices.Contains(children(p.parent), p.pid) || !slices.Contains(childrenOf(p.parent), p.pid) {
			t.Errorf("process %s is not among the children of %d", pid, p.parent)
		}
	}
}
