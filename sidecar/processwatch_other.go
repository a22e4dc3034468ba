//go:build !linux

package sidecar

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// A processWatch polls whether a process runs.
type processWatch struct{ process *os.Process }

func openProcessWatch(pid int) (*processWatch, error) {
	process, err := os.FindProcess(pid)
	return &processWatch{process}, err
}

// waitForExit returns nil when the process has ended, or an error when ctx ends first.
func (w *processWatch) waitForExit(ctx context.Context) error {
	for !w.exited() {
		if !clock.Sleep(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// exited reports whether the process has ended.
func (w *processWatch) exited() bool {
	err := w.process.Signal(syscall.Signal(0))
	return err != nil && !errors.Is(err, os.ErrPermission) // a process of another user runs, but refuses signals
}

func (w *processWatch) close() { _ = w.process.Release() }
