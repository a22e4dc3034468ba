//go:build linux && !portableguard

package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const maxSignal = 64

// Init does the work of pid 1 and nothing else. It starts this program again as a worker, with the same
// arguments, forwards signals to it, and reaps orphaned processes, so that no zombies remain.
//
// Init blocks until the worker ends, and returns its status. The caller must then exit too, and the kernel
// kills all remaining processes. The error reports that the worker could not be started or waited for.
//
// The worker is a separate process, because Init reaps every child of its own process: it would take the exit codes
// of the children that the worker starts. The worker leads its own process group and gets the terminal, if there is
// one, so signals of the terminal reach it only once. If ctx has already ended, because a signal came before the call
// of Init, the worker gets SIGTERM.
//
// A process that is not pid 1 may call Init too. It then becomes a subreaper: orphans among its descendants
// become its children. If the calling process dies, the kernel kills the worker.
func Init(ctx context.Context) (syscall.WaitStatus, error) {
	runtime.LockOSThread() // for startProcess
	defer runtime.UnlockOSThread()
	if os.Getpid() != 1 {
		setSubreaper(true)
	}
	signals := make(chan os.Signal, maxSignal)
	signal.Notify(signals, forwardableSignals()...)
	defer signal.Stop(signals)
	worker, err := startProcess(selfPath, os.Args, os.Environ(), syscall.SysProcAttr{
		Setpgid: true, Foreground: isForeground(unix.Stdin, unix.Getpgrp()), Ctty: unix.Stdin,
	})
	if err != nil {
		return 0, fmt.Errorf("start %s again: %w", os.Args[0], err)
	}
	if ctx.Err() != nil {
		_ = worker.Signal(syscall.SIGTERM)
	}
	done := make(chan struct{})
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(done)
	wg.Go(func() {
		for {
			select {
			case sig := <-signals:
				_ = worker.Signal(sig) // an error means that the worker has ended; its handle never refers to a later process
			case <-done:
				return
			}
		}
	})
	debug.FreeOSMemory() // from here on, this process only waits
	return reap(worker)
}

// forwardableSignals returns all signals except those that cannot be caught, those that concern only this
// process (SIGCHLD, and SIGURG, which Go's runtime uses), and those that were already ignored when this process
// started. The worker ignores the last kind too.
func forwardableSignals() []os.Signal {
	var sigs []os.Signal
	for number := syscall.Signal(1); number <= maxSignal; number++ {
		switch number {
		case syscall.SIGKILL, syscall.SIGSTOP, syscall.SIGCHLD, syscall.SIGURG:
		default:
			if !isIgnored(number) {
				sigs = append(sigs, number)
			}
		}
	}
	return sigs
}

// reap waits for all children until the worker has ended, and returns the worker's status.
func reap(worker *os.Process) (syscall.WaitStatus, error) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, unix.EINTR), err == nil && pid != worker.Pid: // interrupted, or an orphan has ended
		case err != nil:
			return 0, fmt.Errorf("wait for %s: %w", os.Args[0], err)
		case status.Stopped():
			// Continue a worker that the terminal has stopped, because there is no shell to do it. SIGSTOP
			// does not come from a terminal, but was sent on purpose.
			if status.StopSignal() != syscall.SIGSTOP {
				_ = worker.Signal(syscall.SIGCONT)
			}
		default:
			return status, nil
		}
	}
}
