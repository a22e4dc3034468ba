//go:build linux && !portableguard

package supervise

import (
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// firstRealtimeSignal is the lowest real-time signal that Go programs can catch.
	firstRealtimeSignal = 35
	// sigsetSize is the size in bytes of the kernel's set of signals.
	sigsetSize = 8
)

// realtimeSignals returns the real-time signals that Go programs can catch.
func realtimeSignals() (sigs []syscall.Signal) {
	for number := syscall.Signal(firstRealtimeSignal); number <= maxSignal; number++ {
		sigs = append(sigs, number)
	}
	return sigs
}

// A sigaction is the kernel's struct of that name. The zero value is the default action.
type sigaction struct {
	handler uintptr
	_       [3]uint64
}

// swapAction returns the action of a signal, and replaces it unless action is nil.
func swapAction(sig syscall.Signal, action *sigaction) (old sigaction) {
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(sig),
		uintptr(unsafe.Pointer(action)), uintptr(unsafe.Pointer(&old)), sigsetSize, 0, 0)
	return old
}

// isIgnored asks the kernel, because [signal.Ignored] does not know whether the signals of job control are ignored.
func isIgnored(sig syscall.Signal) bool {
	const ignore = 1 // SIG_IGN
	return swapAction(sig, nil).handler == ignore
}

// Raise lets a signal have its default effect on this process, even if the process catches it. After SIGTSTP, Raise
// returns when the process is continued, or at once if no shell could continue it. Pid 1 is immune to all signals.
func Raise(sig syscall.Signal) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	old := swapAction(sig, &sigaction{})
	_ = unix.Tgkill(unix.Getpid(), unix.Gettid(), sig) // to this thread, so it takes effect before the call returns
	swapAction(sig, &old)
}

// withSignalsBlocked calls fn on a thread that blocks all signals.
func withSignalsBlocked(fn func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var all, before unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	if unix.PthreadSigmask(unix.SIG_BLOCK, &all, &before) != nil {
		return
	}
	fn()
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
}
