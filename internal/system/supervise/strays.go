//go:build linux || darwin

package supervise

import (
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// The interval between two searches for processes to kill grows from minSweepInterval to
	// maxSweepInterval. A process that still exists long after SIGKILL waits for a disk, and frequent
	// searches would not help.
	minSweepInterval = 2 * time.Millisecond
	maxSweepInterval = time.Second
)

// strays are the descendants of the command that have left its process group. Orphans become children of this
// process, the guard, because it is a subreaper. So strays always remain the guard's descendants.
type strays struct {
	inGroup func(process) bool // reports whether a descendant is in the command's group
	wg      sync.WaitGroup
	done    chan struct{} // ends killAll

	mu            sync.Mutex
	included      bool // the strays end with the group; until then, they get no signal
	commandExited bool
	termRequested bool // the group was sent SIGTERM
	termSent      bool // the strays were sent SIGTERM
	killRequested bool // the group was sent SIGKILL
	sweeping      bool // killAll runs, or must no longer start
}

func newStrays(inGroup func(process) bool, included bool) *strays {
	return &strays{inGroup: inGroup, included: included, done: make(chan struct{})}
}

// include makes the strays end with the group. They also get the signals that the group has already received.
func (s *strays) include() { s.set(&s.included) }

func (s *strays) isIncluded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.included
}

// signal is called after each signal to the command's group.
func (s *strays) signal(sig syscall.Signal) {
	switch sig {
	case syscall.SIGTERM:
		s.set(&s.termRequested)
	case syscall.SIGKILL:
		s.set(&s.killRequested)
	}
}

// onCommandExit is called when the command has ended and has left processes behind.
func (s *strays) onCommandExit() { s.set(&s.commandExited) }

// set sets a field of s, and sends the signal that is then due. Strays get SIGTERM only after the command has
// ended, because a program that starts others in groups of their own may want to end them itself, in its own
// order. Strays get SIGKILL at once.
func (s *strays) set(field *bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*field = true
	switch {
	case s.sweeping:
	case s.killRequested:
		s.sweeping = true
		s.wg.Go(s.killAll)
	case s.included && s.termRequested && s.commandExited && !s.termSent:
		s.termSent = true
		visitDescendants(os.Getpid(), func(p process) {
			if !s.inGroup(p) {
				p.signal(syscall.SIGTERM, syscall.SIGCONT)
			}
		})
	}
}

// killAll kills the descendants of this process until close is called: the strays if they are included, and the
// members of the group, which a single signal misses if the group is shared. While it finds new ones, it searches again
// at once, to be faster than processes that fork. Otherwise it searches at intervals.
func (s *strays) killAll() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	type processID struct {
		pid   int
		start string
	}
	killed := map[processID]bool{}
	for interval := minSweepInterval; ; interval = min(interval*5/4, maxSweepInterval) {
		select {
		case <-s.done:
			return
		case <-timer.C:
		}
		for found := true; found; {
			found = false
			visitDescendants(os.Getpid(), func(p process) {
				if id := (processID{p.pid, p.start}); !killed[id] && (s.isIncluded() || s.inGroup(p)) {
					killed[id], found = true, true
					p.signal(syscall.SIGKILL)
				}
			})
		}
		timer.Reset(interval)
	}
}

// close stops killAll and waits for its end.
func (s *strays) close() {
	s.set(&s.sweeping)
	close(s.done)
	s.wg.Wait()
}
