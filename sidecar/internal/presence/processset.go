package presence

import (
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// A processSet has the processes that may use the holds of one instance:
//   - the watched process;
//   - its successors, which are in the PID file and started before its exit, as in a restart without downtime;
//   - the workers that these, or the processes of earlier instances, have left behind as orphans.
type processSet struct {
	cfg     ProcessConfig
	watched *watchedProcess

	// earlier has the processes of earlier instances whose workers still ran when this instance began.
	earlier []supervise.Process

	// restart is the exit of the previous instance's process, or the start of this one's if that came first.
	restart time.Duration

	// earlierEnded is true once a search has found none of those workers. No new one can appear then.
	earlierEnded atomic.Bool

	// users has the ids of the users that the processes were seen with. None is removed, because a worker that has outlived its
	// master must still release its locks. So the set shares the map with the previous set if earlier is not empty.
	users *sync.Map

	// search adds to users; see mayRunAs.
	search userSearch

	// mu guards the fields below.
	mu sync.Mutex

	// successors has the successors that the PID file has named so far.
	successors []supervise.Process

	// descendants has the running descendants of the watched process, if that shares its Unix session with others. After the
	// exit, they can look like the children of a supervisor, or like the other jobs of a shell.
	descendants map[int]supervise.Process

	// examined has the ids of that session's processes at the last update, in ascending order.
	examined []int

	// searched is true after the first search for survivors.
	searched bool

	// lastSignal was sent at signalTime. A successor that ran by then gets it when it appears in the PID file, which
	// gunicorn's does only after the exit.
	lastSignal syscall.Signal
	signalTime time.Duration
}

// newProcessSet returns the set of a new instance. previous is that of the last one, or nil.
func newProcessSet(cfg ProcessConfig, watched *watchedProcess, previous *processSet) *processSet {
	s := &processSet{cfg: cfg, watched: watched, users: &sync.Map{}, descendants: map[int]supervise.Process{}}
	s.search.turn = make(chan struct{}, 1)
	if previous == nil {
		return s
	}
	s.restart = min(previous.watched.exitTime(), watched.Start)
	previous.mu.Lock()
	defer previous.mu.Unlock()
	for _, p := range slices.Concat(previous.earlier, previous.mastersLocked(), slices.Collect(maps.Values(previous.descendants))) {
		if p.PID != watched.PID && (!p.HasEnded() || p.FindOrphan(watched.PID) != 0) {
			s.earlier, s.users = append(s.earlier, p), previous.users
		}
	}
	return s
}

// mastersLocked returns the watched process and its successors.
func (s *processSet) mastersLocked() []supervise.Process {
	return append([]supervise.Process{s.watched.Process}, s.successors...)
}

// update records the processes that cannot be found after the exit. The watched process may delete its successor's PID file.
func (s *processSet) update() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readPIDFileLocked()
	s.recordDescendantsLocked()
}

// recordDescendantsLocked records the descendants among the new processes of a shared session.
func (s *processSet) recordDescendantsLocked() {
	if s.watched.Session == s.watched.PID {
		return
	}
	current := s.watched.SessionMembers()
	for _, pid := range current {
		if _, known := slices.BinarySearch(s.examined, pid); known {
			continue
		}
		if p := supervise.FindProcess(pid); s.isDescendantLocked(p) {
			s.descendants[pid] = p
		}
	}
	s.examined = current
	maps.DeleteFunc(s.descendants, func(pid int, p supervise.Process) bool {
		_, listed := slices.BinarySearch(current, pid)
		return !listed && !s.isWorker(p)
	})
}

// isDescendantLocked reports whether p descends from the watched process or a recorded one, but not through the sidecar.
func (s *processSet) isDescendantLocked(p supervise.Process) bool {
	for _, pid := range p.Ancestors {
		if _, recorded := s.descendants[pid]; recorded || pid == s.watched.PID {
			return p.PID != os.Getpid()
		}
		if pid == os.Getpid() {
			break
		}
	}
	return false
}

// isWorker reports whether a recorded descendant still runs in the session of the watched process.
func (s *processSet) isWorker(p supervise.Process) bool {
	return !p.HasEnded() && supervise.FindProcess(p.PID).Session == s.watched.Session
}

// readPIDFileLocked adds the process in the PID file to the successors if it started before the exit. Otherwise it returns
// the id of that later process, or 0.
func (s *processSet) readPIDFileLocked() (later int) {
	id, err := s.cfg.readProcessID()
	if err != nil || slices.ContainsFunc(s.mastersLocked(), func(p supervise.Process) bool { return p.PID == id.pid }) {
		return 0
	}
	p := supervise.FindProcess(id.pid)
	if p.HasEnded() {
		return 0
	}
	// Without start times, a successor must be in the file when the exit is noticed.
	if runs, seen := s.watched.check(); !runs && !p.StartedBefore(seen) && (p.HasStart || s.searched) {
		return p.PID
	}
	s.successors = slices.DeleteFunc(s.successors, func(p supervise.Process) bool { return p.HasEnded() && p.FindOrphan(0) == 0 })
	s.successors = append(s.successors, p)
	if p.StartedBefore(s.signalTime) {
		_ = p.Signal(s.lastSignal) // it has ended, or the watcher warns of the missing permission
	}
	return 0
}

// findSurvivor returns the id of a process that still runs, or 0. Call it after the exit.
func (s *processSet) findSurvivor() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	later := s.readPIDFileLocked()
	s.searched = true
	s.recordDescendantsLocked() // a survivor can start a step
	for _, p := range slices.Concat(s.successors, s.earlier) {
		if !p.HasEnded() {
			return p.PID
		}
		if orphan := p.FindOrphan(later); orphan != 0 {
			return orphan
		}
	}
	for _, p := range s.descendants {
		if s.isWorker(p) {
			return p.PID
		}
	}
	return s.watched.FindOrphan(later)
}

// signal sends a signal to the watched process and its successors. Those that have ended need none.
func (s *processSet) signal(sig syscall.Signal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readPIDFileLocked()
	s.lastSignal, s.signalTime = sig, clock.Boot()
	receivers := s.mastersLocked()
	if s.searched { // without a start time, its id may be reused by now
		receivers = s.successors
	}
	var results []error
	for _, p := range receivers {
		if err := p.Signal(sig); !errors.Is(err, os.ErrProcessDone) {
			results = append(results, err)
		}
	}
	return errors.Join(results...)
}
