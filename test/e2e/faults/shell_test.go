//go:build linux

package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const (
	ctrlC         = "\x03"
	ctrlZ         = "\x1a"
	ctrlBackslash = "\x1c"
	// inPIDNamespace runs a command in a pid namespace that does not contain the leader of its process group.
	inPIDNamespace = "unshare --pid --fork --mount-proc "
)

// A shell is an interactive bash on a terminal, in a directory of its own. Its jobs append their observations to the file
// "log". Before each prompt, the shell appends the last status, such as "status 0".
type shell struct {
	*terminal
	dir  string
	pid  int
	want []string // the lines of the log so far
}

// lockPrefix returns the words that run a command under a lock named after the test.
func lockPrefix(t *testing.T, c *clustertest.Cluster, flags string) string {
	return strings.Join([]string{clustertest.Binary(t), "lock", lockName(t), "--endpoints", c.Endpoints()[0], flags, "--"}, " ")
}

func lockName(t *testing.T) string { return strings.NewReplacer("/", ".", ",", "").Replace(t.Name()) }

// startShell starts a shell with prefix in the variable LOCK, and the files "script" and "job" in its directory.
func startShell(t *testing.T, prefix, script, job string) *shell {
	t.Helper()
	s := &shell{terminal: openTerminal(t), dir: t.TempDir()}
	for name, text := range map[string]string{"script": script, "job": job} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "env", "--default-signal", "bash", "--norc", "--noediting", "-i")
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "LOCK="+prefix, "LC_ALL=C", "HISTFILE=", `PROMPT_COMMAND=echo "status $?" >>log`)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.slave, s.slave, s.slave
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.pid = cmd.Process.Pid
	t.Cleanup(func() {
		for pid := range processesWith(statSession, s.pid) { // the number is in use until Wait
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("the log has %q", s.log())
		}
	})
	s.expect("status 0")
	return s
}

// needPIDNamespace skips the test if it may not use inPIDNamespace.
func needPIDNamespace(t *testing.T) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", inPIDNamespace+"true").CombinedOutput(); err != nil {
		skiptest.Skip(t, "create a pid namespace: %v: %s", err, out)
	}
}

// log returns the complete lines of the log.
func (s *shell) log() []string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "log"))
	lines := strings.Split(string(text), "\n")
	return lines[:len(lines)-1]
}

// expect waits for the next lines of the log, and compares them.
func (s *shell) expect(lines ...string) {
	s.t.Helper()
	s.want = append(s.want, lines...)
	clustertest.Eventually(s.t, clustertest.WaitTimeout, "the log has "+strings.Join(lines, ", "), func() bool {
		return len(s.log()) >= len(s.want)
	})
	if got := s.log(); !slices.Equal(got[:len(s.want)], s.want) {
		s.t.Fatalf("the log has\n%q; want\n%q", got, s.want)
	}
}

// press types text, and then expects lines in the log.
func (s *shell) press(text string, lines ...string) {
	s.t.Helper()
	s.typeText(text)
	s.expect(lines...)
}

// number returns the number that a job has written to a file.
func (s *shell) number(file string) int {
	s.t.Helper()
	n, err := strconv.Atoi((&lockProcess{dir: s.dir}).waitFile(s.t, file))
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// foreground returns the process group of the job that has the terminal.
func (s *shell) foreground() int {
	s.t.Helper()
	fields := statFields(s.pid)
	if fields == nil {
		s.t.Fatal("the shell has ended")
	}
	group, err := strconv.Atoi(fields[statForeground])
	if err != nil || group <= 0 || group == s.pid {
		s.t.Fatalf("no job has the terminal: %q", fields)
	}
	return group
}

func (s *shell) kill(pid int, sig syscall.Signal) {
	s.t.Helper()
	if err := unix.Kill(pid, sig); err != nil {
		s.t.Fatal(err)
	}
}

// waitSuspended waits until all processes of a group are suspended, except the witness, which blocks signals.
func (s *shell) waitSuspended(group int) {
	s.t.Helper()
	clustertest.Eventually(s.t, clustertest.WaitTimeout, "the job is suspended", func() bool {
		states := processesWith(statGroup, group)
		for pid, state := range states {
			if state != "T" && !strings.HasPrefix(commandLine(pid), "witness") {
				return false
			}
		}
		return len(states) > 0
	})
}

// The indexes of statFields.
const (
	statState      = 0
	statParent     = 1
	statGroup      = 2
	statSession    = 3
	statForeground = 5
	statThreads    = 17
)

// statFields returns the fields of /proc/PID/stat after the name, or nil if there is no such process.
func statFields(pid int) []string {
	stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil || len(stat) == 0 {
		return nil
	}
	return strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
}

func commandLine(pid int) string {
	text, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
	return string(text)
}

// processesWith returns the states, by pid, of the processes that have a value in one of their statFields.
func processesWith(field, value int) map[int]string {
	states := map[int]string{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		if fields := statFields(pid); fields != nil && fields[field] == strconv.Itoa(value) {
			states[pid] = fields[statState]
		}
	}
	return states
}
