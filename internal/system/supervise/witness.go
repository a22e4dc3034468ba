//go:build linux && !portableguard

package supervise

import (
	"encoding/binary"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// witnessTimeout limits the wait for a witness's answer. Only a witness that SIGSTOP has suspended takes that long.
const witnessTimeout = time.Second

// A witness is a process that shows whether a signal was sent to a whole process group, like Ctrl-C, or only to the
// caller. A command that shares the caller's group must not get the first kind a second time.
//
// A witness blocks all signals, so they stay pending until the guard asks for them.
// A Go program cannot block SIGINT or SIGTERM, so the witness is a fork of the guard that only makes system calls.
//
// A nil witness has seen no signal.
type witness struct {
	pid int

	mu     sync.Mutex // one question at a time
	socket *os.File
	seen   uint64 // the set of signals for which saw has returned true
}

// startWitness starts a witness in this process's group, or returns nil if the kernel refuses. The kernel kills
// the witness when the calling thread ends, so the caller must have called runtime.LockOSThread.
func startWitness() *witness {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Close(pair[1]) }()
	var pid int
	name := unsafe.Slice(unsafe.StringData(os.Args[0]), len(os.Args[0])) // the memory that ps shows
	withSignalsBlocked(func() { pid = forkWitness(uintptr(pair[1]), uintptr(pair[0]), name) })
	if pid == 0 {
		_ = unix.Close(pair[0])
		return nil
	}
	_ = unix.SetNonblock(pair[0], true) // for deadlines
	return &witness{pid: pid, socket: os.NewFile(uintptr(pair[0]), "witness")}
}

// setGroup moves the witness to a process group (0: a new one).
func (w *witness) setGroup(group int) {
	if w != nil {
		_ = unix.Setpgid(w.pid, group)
	}
}

// forkWitness returns the pid of the new process, or 0 after an error. That process reads a set of signals from
// socket, takes one of them if it is pending, and answers with 1 or 0. It has no Go runtime, so it must not allocate
// memory or grow its stack.
//
// The process sends no SIGCHLD when it ends. So wait4 ignores it without WALL, and the guard can still tell when the
// command's last process is gone. It overwrites its copy of name, the program's name, so that ps does not show it as a guard.
//
//go:nosplit
//go:norace
//go:nocheckptr
func forkWitness(socket, peer uintptr, name []byte) int {
	var (
		set    uint64
		noWait unix.Timespec
		answer byte
	)
	pid, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, 0, 0, 0, 0, 0, 0)
	if errno != 0 {
		return 0
	}
	if pid != 0 {
		return int(pid)
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_PRCTL, unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0, 0)
	_, _, _ = syscall.RawSyscall6(unix.SYS_CLOSE, peer, 0, 0, 0, 0, 0)
	clear(name)
	copy(name, "witness")
	for {
		if n, _, _ := syscall.RawSyscall6(unix.SYS_READ, socket, uintptr(unsafe.Pointer(&set)), sigsetSize, 0, 0, 0); n != sigsetSize {
			_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 0, 0, 0, 0, 0, 0)
		}
		_, _, errno = syscall.RawSyscall6(unix.SYS_RT_SIGTIMEDWAIT,
			uintptr(unsafe.Pointer(&set)), 0, uintptr(unsafe.Pointer(&noWait)), sigsetSize, 0, 0)
		answer = 0
		if errno == 0 {
			answer = 1
		}
		_, _, _ = syscall.RawSyscall6(unix.SYS_WRITE, socket, uintptr(unsafe.Pointer(&answer)), 1, 0, 0, 0)
	}
}

// saw reports whether the witness was sent sig since the last call for that signal.
func (w *witness) saw(sig syscall.Signal) bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, err := w.socket.Write(binary.NativeEndian.AppendUint64(nil, 1<<(sig-1))); err != nil {
		return false
	}
	_ = w.socket.SetReadDeadline(time.Now().Add(witnessTimeout))
	var answer [1]byte
	if _, err := w.socket.Read(answer[:]); err != nil {
		_ = w.socket.Close() // a late answer would be taken for the next one
		return false
	}
	w.seen |= uint64(answer[0]) << (sig - 1)
	return answer[0] == 1
}

// everSaw is like saw, but includes the signals that earlier calls have reported.
func (w *witness) everSaw(sig syscall.Signal) bool {
	if w == nil {
		return false
	}
	w.saw(sig)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen&(1<<(sig-1)) != 0
}

// is reports whether the witness has the pid.
func (w *witness) is(pid int) bool { return w != nil && w.pid == pid }

// close ends the witness and waits until it is gone.
func (w *witness) close() {
	if w == nil {
		return
	}
	_ = unix.Kill(w.pid, unix.SIGKILL)
	_, _ = unix.Wait4(w.pid, nil, unix.WALL, nil)
	_ = w.socket.Close()
}
