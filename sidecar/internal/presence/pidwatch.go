package presence

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// fileTimeSlack is how much too early a file's time may be: some file systems round it down to two seconds.
const fileTimeSlack = 2 * time.Second

const sharePIDNamespace = "let both containers share a PID namespace (Kubernetes: shareProcessNamespace; Compose: pid)"

var errOwnProcess = errors.New("that is the sidecar itself; " + sharePIDNamespace)

// A ProcessConfig selects the process to watch.
type ProcessConfig struct {
	// PID is the id of the process, unless PIDFile is set.
	PID int

	// PIDFile has the id as its first line. It is read again after that process has ended.
	PIDFile string

	// Standalone says that this program is only a sidecar, so that PIDFile cannot mean it.
	Standalone bool

	// Signals says that the caller will use [Instance.Signal].
	Signals bool
}

// A processID is the id of the application's process, with the time when the PID file was written (0: no file).
type processID struct {
	pid     int
	written int64
}

// readProcessID returns the configured process id, or reads it from the PID file.
func (c ProcessConfig) readProcessID() (id processID, err error) {
	if c.PIDFile == "" {
		return processID{pid: c.PID}, nil
	}
	info, err := os.Stat(c.PIDFile)
	if err != nil {
		return id, err
	}
	text, err := smallfile.Read(c.PIDFile)
	if err != nil {
		return id, err
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n") // PostgreSQL writes further lines
	pid, err := strconv.ParseInt(strings.TrimSpace(line), 10, 32)
	if err != nil || pid <= 0 {
		return id, fmt.Errorf("%s does not contain a process id as its first line", c.PIDFile)
	}
	if _, err := os.Stat(fmt.Sprint("/proc/self/task/", pid)); err == nil && c.Standalone { // its threads have such ids too
		return id, fmt.Errorf("%s names process %d, but %w", c.PIDFile, pid, errOwnProcess)
	}
	return processID{int(pid), info.ModTime().UnixNano()}, nil
}

// A processWatcher is the state of [Monitor.WatchProcess].
type processWatcher struct {
	ProcessConfig
	monitor *Monitor

	// first is the PID file as it was first read.
	first processID

	// writtenBy is the latest time when first was written, as the time since the machine started.
	writtenBy time.Duration

	// ended is the last process that has ended.
	ended processID

	// previous has the processes of the last instance, or is nil.
	previous *processSet
}

// WatchProcess watches the application's process until ctx ends. While there is none, it looks for one at each interval.
func (m *Monitor) WatchProcess(ctx context.Context, interval time.Duration, cfg ProcessConfig) {
	w := &processWatcher{ProcessConfig: cfg, monitor: m}
	for ctx.Err() == nil {
		id, process, err := w.find()
		if err == nil {
			w.watch(ctx, process)
			w.ended = id
			continue
		}
		level := slog.LevelInfo
		if errors.Is(err, errOwnProcess) {
			level = slog.LevelError
		}
		m.setAbsent(level, err.Error())
		clock.Sleep(ctx, interval)
	}
}

// find returns the application's running process. The error says why there is none.
func (w *processWatcher) find() (id processID, process supervise.Process, err error) {
	if id, err = w.readProcessID(); err != nil {
		return id, process, err
	}
	w.noteFirst(id)
	process = supervise.FindProcess(id.pid)
	switch {
	case id == w.ended, process.HasEnded(): // a later process with the id of an ended one is not the application
		err = fmt.Errorf("process %d has ended", id.pid)
	case w.isStale(id):
		err = fmt.Errorf("process %d started after %s was written, so it is another program, or the clock was set forward; if it is the application, write the file again", id.pid, w.PIDFile)
	}
	return id, process, err
}

// watch makes the application present until its process or ctx ends.
func (w *processWatcher) watch(ctx context.Context, process supervise.Process) {
	w.warnOfMistakes(process)
	processes := newProcessSet(w.ProcessConfig, newWatchedProcess(process), w.previous)
	w.previous = processes
	processes.update()
	app := w.monitor.setPresent(processes)
	if !processes.watched.awaitExit(ctx, processes.update) {
		return
	}
	app.findSurvivor()
	w.monitor.SetAbsent(fmt.Sprintf("process %d has ended", process.PID))
}

func (w *processWatcher) warnOfMistakes(process supervise.Process) {
	if process.PID == 1 && os.Getpid() != 1 {
		w.monitor.log.Warn("the sidecar watches process 1, which may not be the application", "fix", sharePIDNamespace)
	}
	if !process.HasStart && supervise.FindProcess(os.Getpid()).HasStart { // only Linux has start times
		w.monitor.log.Warn("/proc hides the application, so its exit can free its locks while its child processes still work",
			"pid", process.PID, "fix", "run both as the same user, or give the sidecar a /proc without hidepid (systemd: ProtectProc=default)")
	}
	if mayBeWorker(process) {
		w.monitor.log.Warn("the watched process does not lead its process group; if it is a worker, its exit frees the other workers' locks",
			"pid", process.PID, "parent", process.Ancestors[0],
			"fix", "give the sidecar the id of the master process; in a script, start the application with setsid")
	}
	if w.Signals && errors.Is(process.Signal(0), os.ErrPermission) {
		w.monitor.log.Warn("the sidecar may not send --notify-signal to the application; run both as the same user", "pid", process.PID)
	}
}

// mayBeWorker reports whether the process runs in its parent's group and has a sibling of its name, as the worker of a server
// does. Its siblings then do not count as its survivors. The program of a wrapper script has no such sibling. A daemon, or the
// successor of a master, leads no group either, but has no parent in it. A process that has started or embeds the sidecar has
// that sidecar to itself.
func mayBeWorker(process supervise.Process) bool {
	self := supervise.FindProcess(os.Getpid())
	if process.PID == self.PID || slices.Contains(self.Ancestors, process.PID) {
		return false
	}
	if process.Group == process.PID || len(process.Ancestors) == 0 {
		return false
	}
	return supervise.FindProcess(process.Ancestors[0]).Group == process.Group && process.HasTwin()
}

// noteFirst records the first read of the PID file. Only this comparison uses the time of day, so later steps of the
// clock do not matter. A file from the future, as on a machine whose clock starts in 1970, was written by now.
func (w *processWatcher) noteFirst(id processID) {
	if w.first == (processID{}) {
		age := time.Since(time.Unix(0, id.written))
		w.first, w.writtenBy = id, clock.Boot()-max(0, age-fileTimeSlack)
	}
}

// isStale reports whether the process is younger than its PID file, as after a reboot. A file that has changed while the
// sidecar runs is never stale, even if its time comes from a wrong clock.
func (w *processWatcher) isStale(id processID) bool {
	process := supervise.FindProcess(id.pid)
	return process.HasStart && id.written != 0 && id == w.first && process.Start > w.writtenBy
}
