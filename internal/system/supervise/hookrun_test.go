//go:build linux

package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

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

func TestHookReportsAMissingProgram(t *testing.T) {
	h := &Hook{Command: []string{"/nowhere"}, Timeout: time.Hour}
	if err := h.Run(t.Context(), "guard"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("result = %v; want ErrNotExist", err)
	}
}
