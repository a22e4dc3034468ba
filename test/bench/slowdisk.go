package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// delayedFlag marks the process that runWithSlowDisk starts.
const delayedFlag = "delayed"

// runWithSlowDisk runs this program again, and delays each fsync and fdatasync of it and its descendants. A seccomp filter stops
// these calls, so servers in Go, C and Java get the same delay. This process runs no workers, whose load would prolong the delay.
func runWithSlowDisk(ctx context.Context, delay time.Duration, args []string, stdout, stderr io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, append([]string{"-" + delayedFlag}, args...)...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true} // Ctrl-C must reach it only once
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // for ever, because the thread keeps its filter
		listener, err := interceptFsyncs()
		if err != nil {
			result <- fmt.Errorf("-fsync-delay needs seccomp of Linux 5.19 or later: %w", err)
			return
		}
		running, exited := context.WithCancel(context.Background()) // servers also sync while they stop
		served := make(chan error, 1)
		go func() {
			served <- errors.Join(delayCalls(running, listener, delay), unix.Close(listener))
			cancel()
		}()
		err = cmd.Run()
		exited()
		result <- errors.Join(err, <-served)
	}()
	return <-result
}

// interceptFsyncs makes each fsync of this thread, and of the processes that it starts, wait for an answer at the listener.
func interceptFsyncs() (listener int, err error) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV // a signal restarts no delay
	code := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&code)))
	if errno != 0 {
		return 0, errno
	}
	return int(fd), nil
}

// These are Linux's seccomp_notif and seccomp_notif_resp.
type (
	seccompCall struct {
		id uint64
		_  [72]byte
	}
	seccompAnswer struct {
		id    uint64
		_     [12]byte
		flags uint32
	}
)

// delayCalls lets each intercepted call continue after delay, until ctx ends. Delays overlap, as with a disk for each server.
// It waits in ppoll, because Go's timers can be a millisecond late.
func delayCalls(ctx context.Context, listener int, delay time.Duration) error {
	type waiting struct {
		id  uint64
		due time.Time
	}
	var queue []waiting
	for ctx.Err() == nil {
		wait := statusInterval
		if len(queue) > 0 {
			wait = max(0, time.Until(queue[0].due))
		}
		ready, err := unix.Ppoll([]unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}, new(unix.NsecToTimespec(int64(wait))), nil)
		switch {
		case ready > 0:
			var call seccompCall
			err = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &call)
			if err == nil {
				queue = append(queue, waiting{call.id, time.Now().Add(delay)})
			}
		case err == nil && len(queue) > 0:
			err = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &seccompAnswer{id: queue[0].id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE})
			if !errors.Is(err, unix.EINTR) {
				queue = queue[1:]
			}
		}
		if err != nil && !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ENOENT) { // ENOENT: a signal has ended the call
			return fmt.Errorf("delay an fsync: %w", err)
		}
	}
	return nil
}

func ioctl[T any](fd int, request uintptr, argument *T) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(unsafe.Pointer(argument))); errno != 0 {
		return errno
	}
	return nil
}
