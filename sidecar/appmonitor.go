package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/smallfile"
	"github.com/lockkeeper/lockkeeper/internal/supervise"
)

// An appMonitor detects whether the application is present.
type appMonitor struct {
	app App
	log *slog.Logger

	mu           sync.Mutex
	present      bool          // the application was detected
	reason       string        // why the application is or was last absent
	logged       string        // the last reason in the log, without its digits
	absenceCount int           // how often the application has disappeared
	changed      chan struct{} // closed at the next change of present
	connections  int           // open connections to GET /app
	process      *os.Process   // for WatchPID, while the process runs

	// Only watchOneProcess uses these.
	first     processID     // the PID file as it was first read
	writtenBy time.Duration // the latest time when first was written, as the time since the machine started
	ended     processID     // the last process that has ended
}

// A processID is the id of the application's process, with the time when the PID file was written (0: no file).
type processID struct {
	pid     int
	written int64
}

func newAppMonitor(app App, log *slog.Logger) *appMonitor {
	m := &appMonitor{app: app, log: log, changed: make(chan struct{}), reason: "it has not been seen yet"}
	if app.Watch == WatchConnection { // set here and not in watch, because a connection may open before watch runs
		m.reason = "it has no open connection to GET /app"
	}
	return m
}

// absences returns how often the application has disappeared. Callers compare it to notice an application
// that was absent only for a moment.
func (m *appMonitor) absences() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.absenceCount
}

// status reports whether the application is present, and why it is absent or was last absent. The channel is
// closed when present changes.
func (m *appMonitor) status() (present bool, reason string, changed <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.present, m.reason, m.changed
}

// set records whether the application is present. If it is, reason is ignored.
func (m *appMonitor) set(present bool, reason string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setLocked(present, reason)
}

func (m *appMonitor) setLocked(present bool, reason string) {
	if !present {
		m.reason = reason
		m.logReasonLocked()
	}
	if m.present != present {
		if !present {
			m.absenceCount++
		}
		m.present = present
		close(m.changed)
		m.changed = make(chan struct{})
	}
}

// logReasonLocked logs why the application is absent, if the reason has changed. A change of its numbers, such as the count
// of failed checks, is no change. The event [AppGone] logs the reason with which the application disappears.
func (m *appMonitor) logReasonLocked() {
	words := strings.Join(strings.FieldsFunc(m.reason, unicode.IsDigit), "")
	if words != m.logged && !m.present {
		m.log.Info("the application is not detected", "why", m.reason)
	}
	m.logged = words
}

// watch monitors the application until ctx ends.
func (m *appMonitor) watch(ctx context.Context) {
	switch m.app.Watch {
	case WatchAlways:
		m.set(true, "")
		<-ctx.Done()
	case WatchConnection: // connectionOpened sets the status
		m.mu.Lock()
		m.logReasonLocked()
		m.mu.Unlock()
		<-ctx.Done()
	case WatchHealth:
		m.watchHealth(ctx)
	case WatchHeartbeat:
		m.watchHeartbeat(ctx)
	case WatchPID:
		m.watchProcess(ctx)
	}
}

// connectionOpened counts a connection to GET /app. The caller must call closed when the connection ends.
func (m *appMonitor) connectionOpened() (closed func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.connections++; m.app.Watch == WatchConnection {
		m.setLocked(true, "")
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.connections--; m.connections == 0 && m.app.Watch == WatchConnection {
			m.setLocked(false, "it has closed its connection to GET /app")
		}
	}
}

// watchHealth polls the application's health URL. One success makes the application present. It is absent after
// MaxFailures consecutive failures. While it is absent, failures only change the reason.
func (m *appMonitor) watchHealth(ctx context.Context) {
	client, failures := newHTTPClient(), 0
	defer client.CloseIdleConnections()
	for {
		err := sendRequest(ctx, client, http.MethodGet, m.app.HealthURL, nil, m.app.HealthTimeout)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			failures = 0
			m.set(true, "")
		default:
			failures++
			if present, _, _ := m.status(); !present || failures >= m.app.MaxFailures {
				m.set(false, fmt.Sprintf("%d failed health checks in a row; last error: %v", failures, err))
			}
		}
		if !clock.Sleep(ctx, m.app.CheckInterval) {
			return
		}
	}
}

// watchHeartbeat polls the modification time of the heartbeat file. Without the file, the application is absent
// at once. A heartbeat's age is the time since the sidecar noticed the change, so later changes of the wall
// clock do not matter. When a file appears, the age counts from its modification time.
func (m *appMonitor) watchHeartbeat(ctx context.Context) {
	var lastModTime, changedAt time.Time
	for {
		info, err := os.Stat(m.app.HeartbeatFile)
		switch {
		case err != nil:
			m.set(false, err.Error())
			lastModTime, changedAt = time.Time{}, time.Time{}
		case lastModTime.IsZero():
			lastModTime, changedAt = info.ModTime(), time.Now().Add(-max(0, time.Since(info.ModTime())))
		case !info.ModTime().Equal(lastModTime):
			lastModTime, changedAt = info.ModTime(), time.Now()
		}
		if err == nil {
			if age := time.Since(changedAt); age <= m.app.HeartbeatAge {
				m.set(true, "")
			} else {
				m.set(false, fmt.Sprintf("%s was last updated %v ago", m.app.HeartbeatFile, age.Round(time.Second)))
			}
		}
		if !clock.Sleep(ctx, m.app.CheckInterval) {
			return
		}
	}
}

// watchProcess watches the application's process. When that has ended, it watches the next process in the PID file.
func (m *appMonitor) watchProcess(ctx context.Context) {
	for {
		err := m.watchOneProcess(ctx)
		if ctx.Err() != nil {
			return
		}
		m.mu.Lock()
		m.process = nil
		m.setLocked(false, err.Error())
		m.mu.Unlock()
		if !clock.Sleep(ctx, m.app.CheckInterval) {
			return
		}
	}
}

// readProcessID returns the configured process id, or reads it from the PID file.
func (m *appMonitor) readProcessID() (id processID, err error) {
	if m.app.PIDFile == "" {
		return processID{pid: m.app.PID}, nil
	}
	info, err := os.Stat(m.app.PIDFile)
	if err != nil {
		return id, err
	}
	text, err := smallfile.Read(m.app.PIDFile)
	if err != nil {
		return id, err
	}
	id.written = info.ModTime().UnixNano()
	line, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n") // PostgreSQL writes further lines
	id.pid, err = strconv.Atoi(strings.TrimSpace(line))
	if err != nil || id.pid <= 0 {
		return id, fmt.Errorf("%s does not contain a process id as its first line", m.app.PIDFile)
	}
	return id, nil
}

// watchOneProcess waits until the application's process has ended. It returns at once if the process does not run. The
// error says why the application is absent.
func (m *appMonitor) watchOneProcess(ctx context.Context) error {
	id, err := m.readProcessID()
	if err != nil {
		return err
	}
	m.noteFirst(id)
	pid := id.pid
	if id == m.ended { // a process that has this id now is not the application
		return fmt.Errorf("process %d has ended", pid)
	}
	process, err := os.FindProcess(pid) // the handle never refers to a later process with the same id
	if err != nil {
		return fmt.Errorf("process %d: %w", pid, err)
	}
	defer func() { _ = process.Release() }()
	watch, err := openProcessWatch(pid)
	if err != nil {
		return fmt.Errorf("process %d: %w", pid, err)
	}
	defer watch.close()
	// If process still exists, its id was not reused, so watch refers to the same process. EPERM means that the
	// process exists, but belongs to another user.
	if err := process.Signal(syscall.Signal(0)); err != nil && !errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("process %d: %w", pid, err)
	}
	if m.isStale(id) {
		return fmt.Errorf("process %d started after %s was written, so it is another program, or the clock was set forward; if it is the application, write the file again", pid, m.app.PIDFile)
	}
	if watch.exited() {
		return fmt.Errorf("process %d has ended, but its parent has not waited for it", pid)
	}
	m.mu.Lock()
	m.process = process
	m.setLocked(true, "")
	m.mu.Unlock()
	if err := watch.waitForExit(ctx); err != nil {
		return fmt.Errorf("process %d: %w", pid, err)
	}
	m.ended = id
	return fmt.Errorf("process %d has ended", pid)
}

// fileTimeSlack is how much too early a file's time may be: some file systems round it down to two seconds.
const fileTimeSlack = 2 * time.Second

// noteFirst records the first read of the PID file. Only this comparison uses the time of day, so later steps of the
// clock do not matter. A file from the future, as on a machine whose clock starts in 1970, was written by now.
func (m *appMonitor) noteFirst(id processID) {
	if m.first == (processID{}) {
		age := time.Since(time.Unix(0, id.written))
		m.first, m.writtenBy = id, clock.Boot()-max(0, age-fileTimeSlack)
	}
}

// isStale reports whether the process is younger than its PID file, as after a reboot. A file that has changed while the
// sidecar runs is never stale, even if its time comes from a wrong clock.
func (m *appMonitor) isStale(id processID) bool {
	start, known := supervise.StartTime(id.pid)
	return known && id.written != 0 && id == m.first && start > m.writtenBy
}

var errNoProcess = errors.New("the application's process does not run")

func (m *appMonitor) signal(sig syscall.Signal) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.process == nil {
		return errNoProcess
	}
	return m.process.Signal(sig)
}
