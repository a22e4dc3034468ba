package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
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

func shellHook(script, dir string) *Hook {
	return &Hook{Command: []string{"sh", "-c", script, "sh", dir}, Env: os.Environ(), Timeout: time.Hour, Grace: 100 * time.Millisecond}
}

// startHook runs a hook in the background, and returns a function that waits for its result.
func startHook(ctx context.Context, t *testing.T, h *Hook) (wait func() error) {
	t.Helper()
	result := make(chan error, 1)
	go func() { result <- h.Run(ctx, "guard") }()
	wait = sync.OnceValue(func() error { return <-result })
	t.Cleanup(func() { _ = wait() })
	return wait
}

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

func TestHookEndsAtTheFirstOfItsLimits(t *testing.T) {
	h := shellHook("sleep 600", "")
	h.Timeout, h.Deadline = 50*time.Millisecond, func() time.Time { return time.Now().Add(time.Hour) }
	if err := h.Run(t.Context(), "guard"); fmt.Sprint(err) != "timed out after 50ms" {
		t.Errorf("result after the timeout = %v", err)
	}
	expiry := time.Now().Add(300 * time.Millisecond)
	h.Timeout, h.Deadline = time.Hour, func() time.Time { return expiry }
	if err := h.Run(t.Context(), "guard"); !errors.Is(err, errHookOverdue) {
		t.Errorf("result without renewals = %v; want %v", err, errHookOverdue)
	}
}

func TestRenewalsExtendAHook(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	h := shellHook(`until [ -e "$1"/end ]; do sleep 0.1; done`, dir)
	first := time.Now().Add(10 * time.Second)
	var renewed atomic.Bool
	h.Deadline = func() time.Time {
		if renewed.Swap(true) {
			return first.Add(time.Hour)
		}
		return first
	}
	wait := startHook(t.Context(), t, h)
	<-time.After(time.Until(first))
	if err := os.WriteFile(dir+"/end", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := wait(); err != nil {
		t.Errorf("result = %v", err)
	}
}

func TestDeathOfAGuardEndsOnlyItsHook(t *testing.T) {
	one, other := t.TempDir(), t.TempDir()
	const script = `echo $PPID $$ > "$1"/pids; until [ -e "$1"/end ]; do sleep 0.01; done`
	waitOne := startHook(t.Context(), t, shellHook(script, one))
	pids := waitForFile(t, one+"/pids")
	waitOther := startHook(t.Context(), t, shellHook(script, other))
	waitForFile(t, other+"/pids")
	guard, _ := strconv.Atoi(pids[0])
	if err := syscall.Kill(guard, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := waitOne(); err == nil {
		t.Error("the hook without a guard has succeeded")
	}
	waitForExit(t, pids[1], testTimeout)
	if err := os.WriteFile(other+"/end", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := waitOther(); err != nil {
		t.Errorf("result of the other hook = %v", err)
	}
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

func TestHookReportsAMissingProgram(t *testing.T) {
	h := &Hook{Command: []string{"/nowhere"}, Timeout: time.Hour}
	if err := h.Run(t.Context(), "guard"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("result = %v; want ErrNotExist", err)
	}
}
