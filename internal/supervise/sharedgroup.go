//go:build linux

package supervise

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// A sharedGroup is the command's part of the caller's process group: see [Command.ShareGroup]. The group also has the
// caller, and perhaps a script and the other programs of a pipeline, so the guard never signals it as a whole.
//
// A nil sharedGroup is empty.
type sharedGroup struct {
	pgid    int // 0 if the group's leader is outside this pid namespace
	witness *witness
}

// newSharedGroup returns the group of the caller, this process's parent. See startWitness for the calling thread.
func newSharedGroup() (*sharedGroup, error) {
	pgid, err := unix.Getpgid(unix.Getppid())
	if err != nil {
		return nil, err
	}
	s := &sharedGroup{pgid: pgid}
	s.witness = startWitness(pgid)
	return s, nil
}

// detach moves this process to a new session, after the command has started. If the command's parent stayed in the
// terminal's session, the kernel would take it for a shell that can continue the group. Ctrl-Z would then suspend a
// group that has no shell, as under 'ssh -t', for good.
func (s *sharedGroup) detach() {
	_ = unix.Setpgid(0, s.pgid) // the leader of a group cannot start a session
	if _, err := unix.Setsid(); err != nil {
		_ = unix.Setpgid(0, 0)
	}
}

// has reports whether p, a descendant of this process, is one of the command's processes in the group.
func (s *sharedGroup) has(p process) bool {
	return s != nil && p.group == s.pgid && !s.witness.is(p.pid)
}

// members returns the command's processes in the group, parents first.
func (s *sharedGroup) members() []process {
	if s == nil {
		return nil
	}
	var found []process
	visitDescendants(os.Getpid(), func(p process) {
		if s.has(p) {
			found = append(found, p)
		}
	})
	return found
}

// signal sends a signal to the command's processes in the group. It finds them all first, so that the signal spares
// the processes that a signal handler starts.
func (s *sharedGroup) signal(sig syscall.Signal) {
	for _, p := range s.members() {
		p.signal(sig)
	}
}

// received reports whether the whole group was sent sig since the last call for that signal.
func (s *sharedGroup) received(sig syscall.Signal) bool { return s != nil && s.witness.saw(sig) }

// isEmpty reports whether the command has no process in the group.
func (s *sharedGroup) isEmpty() bool {
	if s == nil {
		return true
	}
	// The search misses a process that becomes an orphan meanwhile. That one is then a child of this process.
	return len(s.members()) == 0 && unix.Waitid(unix.P_PGID, s.pgid, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) != nil
}

func (s *sharedGroup) close() {
	if s != nil {
		s.witness.close()
	}
}
