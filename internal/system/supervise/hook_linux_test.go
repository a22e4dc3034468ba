//go:build linux && !portableguard

package supervise

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// hookJobs starts a job in the hook's group, one in another group and a daemon, and writes their pids to the file jobs.
// The daemon ignores SIGTERM.
const hookJobs = `cd "$1"
sleep 600 >&- 2>&- & echo $! > pids
timeout 600 sleep 600 >&- 2>&- & echo $! >> pids
(setsid sh -c 'trap "" TERM; echo $$ >> pids; mv pids jobs; exec sleep 600' >&- 2>&- &)
until [ -e jobs ]; do sleep 0.01; done
`

// checkJobs checks whether the jobs of [hookJobs] run, and ends those that do.
func checkJobs(t *testing.T, dir string, wantRunning bool) {
	t.Helper()
	for _, text := range waitForFile(t, filepath.Join(dir, "jobs")) {
		pid, _ := strconv.Atoi(text)
		p, running := readProcess(pid)
		if running != wantRunning {
			t.Errorf("job %d runs: %v; want %v", pid, running, wantRunning)
		}
		if running {
			FindDescendants(pid)()
			p.signal(syscall.SIGKILL)
		}
	}
}

func TestHookLeavesItsProcessesOnlyAfterANormalEnd(t *testing.T) {
	for _, tt := range []struct {
		end, want string
		survive   bool
	}{
		{"exit 0", "<nil>", true},
		{"exit 3", "exit status 3", true},
		{"kill -KILL $$", "signal: killed", false},
	} {
		dir := t.TempDir()
		if err := shellHook(hookJobs+tt.end, dir).Run(t.Context(), "guard"); fmt.Sprint(err) != tt.want {
			t.Errorf("%s: result = %v; want %s", tt.end, err, tt.want)
		}
		checkJobs(t, dir, tt.survive)
	}
}

func TestCancelledHookEndsWithAllDescendants(t *testing.T) {
	dir := t.TempDir()
	ctx, cancel := context.WithCancelCause(t.Context())
	wait := startHook(ctx, t, shellHook(`trap 'exit 0' TERM; `+hookJobs+"wait", dir))
	waitForFile(t, dir+"/jobs")
	lost := errors.New("lost")
	cancel(lost)
	if err := wait(); !errors.Is(err, lost) {
		t.Errorf("result = %v; want %v", err, lost)
	}
	checkJobs(t, dir, false)
}

func TestDeathOfAGuardEndsTheJobsOfItsHook(t *testing.T) {
	dir, earlier := t.TempDir(), t.TempDir()
	if err := shellHook(hookJobs, earlier).Run(t.Context(), "guard"); err != nil {
		t.Fatal(err)
	}
	// The last job has no mark, but its parent has.
	const script = `timeout 600 env -i sh -c 'echo $$ > unmarked; kill -KILL $0; exec sleep 600' $PPID >&- 2>&-; true`
	if err := shellHook(hookJobs+script, dir).Run(t.Context(), "guard"); err == nil {
		t.Error("the hook without a guard has succeeded")
	}
	for _, pid := range append(waitForFile(t, dir+"/jobs"), waitForFile(t, dir+"/unmarked")...) {
		waitForExit(t, pid, testTimeout)
	}
	checkJobs(t, earlier, true)
}

func TestHookGetsTheLastOfEqualVariables(t *testing.T) {
	grep := []string{"grep", "-qzv", "-e^A=new$", "-e^_LOCKKEEPER_HOOK_", "/proc/self/environ"}
	h := &Hook{Command: grep, Env: []string{"A=old", "A=new"}, Timeout: time.Hour}
	if err := h.Run(t.Context(), "guard"); fmt.Sprint(err) != "exit status 1" {
		t.Errorf("search for a variable other than A=new: %v; want no match", err)
	}
}
