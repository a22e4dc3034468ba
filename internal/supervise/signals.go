//go:build linux

package supervise

import (
	"os"
	"os/signal"
	"runtime"
	"slices"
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

// forwardedSignals are meant for the command, not for the processes that supervise it.
var forwardedSignals = []syscall.Signal{
	syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2,
	syscall.SIGALRM, syscall.SIGWINCH,
}

// stopRequests are the signals that ask the command to end. After one of them, its end is not normal.
var stopRequests = []syscall.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM}

// Notify relays to c the signals that are meant for the command, so that the caller can forward them with
// [Guard.Signal]. It leaves out those of job control. Call [signal.Stop] to end the relaying.
func Notify(c chan<- os.Signal) {
	relayed := slices.Clone(forwardedSignals)
	for number := syscall.Signal(firstRealtimeSignal); number <= maxSignal; number++ {
		relayed = append(relayed, number)
	}
	NotifyUnlessIgnored(c, relayed...)
}

// NotifyUnlessIgnored is [signal.Notify] for those of sigs that this process does not ignore. The others stay ignored,
// also by the command (nohup).
func NotifyUnlessIgnored(c chan<- os.Signal, sigs ...syscall.Signal) {
	for _, sig := range sigs {
		if !isIgnored(sig) {
			signal.Notify(c, sig)
		}
	}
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
