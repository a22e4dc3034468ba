//go:build linux

package runner

import (
	"io"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// Not parallel: it signals this process.
func TestACommandWhoseExitOvertakesItsStopKeepsItsExitCode(t *testing.T) {
	events, err := openEventLog("", "x", logqueue.New(io.Discard, func(uint64) {}))
	if err != nil {
		t.Fatal(err)
	}
	defer events.close()
	w := &watcher{runner: &runner{cfg: &Config{}, events: events}, stopArrived: noteStops()}
	defer func() { w.stopArrived() }()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Tgkill(unix.Getpid(), unix.Gettid(), unix.SIGTERM); err != nil { // is handled before the call returns
		t.Fatal(err)
	}
	if err := w.handleReport(supervise.Report{Kind: supervise.Exited}); err != nil {
		t.Fatal(err)
	}
	w.background.terminated = true
	if err := w.commandResult(); err != nil {
		t.Errorf("the result is %v; want the command's 0", err)
	}
}
