//go:build linux && !portableguard

package supervise

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// The test takes the guard's place in startInherited, so only the heir's own checks can stop the command.
func TestInheritedCommandStartsOnlyInTimeAndUnderItsGuard(t *testing.T) {
	for _, tt := range []struct {
		name         string
		left, margin time.Duration
		parent       int
		starts       bool
	}{
		{"in time", time.Hour, time.Second, os.Getpid(), true},
		{"after the deadline", -time.Second, 0, os.Getpid(), false},
		{"within the margin", time.Hour, time.Hour, os.Getpid(), false},
		{"with another parent", time.Hour, time.Second, os.Getpid() + 1, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			runtime.LockOSThread() // the heir dies with the thread that has started it
			defer runtime.UnlockOSThread()
			file := filepath.Join(t.TempDir(), "started")
			c := shellCommand(`: > "$1"`, file)
			c.Deadline, c.Margin = clock.Boot()+tt.left, tt.margin
			heir, err := Start("guard")
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(heir.call(call{Run: &c, Parent: tt.parent}), heir.Close(t.Context())); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(file); (err == nil) != tt.starts {
				t.Errorf("the command has run: %t; want %t", err == nil, tt.starts)
			}
		})
	}
}

// runHeirsGuard takes the guard's place in startInherited, until its standard input ends.
func runHeirsGuard(file string) {
	runtime.LockOSThread()
	c := shellCommand(`echo $$ > "$1"; exec sleep 600`, file)
	if heir, err := Start("guard"); err == nil && heir.call(call{Run: &c, Parent: os.Getpid()}) == nil {
		_, _ = io.Copy(io.Discard, os.Stdin)
	}
}

func TestInheritedCommandDiesWithItsGuard(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pid")
	guard := exec.CommandContext(t.Context(), os.Args[0], "heirs-guard", file)
	input, err := guard.StdinPipe()
	if err := errors.Join(err, guard.Start()); err != nil {
		t.Fatal(err)
	}
	pid := waitForFile(t, file)[0]
	if err := errors.Join(input.Close(), guard.Wait()); err != nil {
		t.Fatal(err)
	}
	waitForExit(t, pid, testTimeout)
}

func TestStopReachesACommandInASharedGroup(t *testing.T) {
	c := shellCommand("exec sleep 600")
	c.ShareGroup = true
	g := start(t, c)
	nextReport(t, g, Started)
	if err := g.Stop(); err != nil {
		t.Fatal(err)
	}
	nextReport(t, g, Ending)
	if r := nextReport(t, g, Exited); r.Signal != syscall.SIGTERM {
		t.Errorf("report = %+v; want SIGTERM", r)
	}
	nextReport(t, g, Gone)
}
