package sidecar

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/lockkeeper/lockkeeper/internal/clock"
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
	lastDoubt    int           // absenceCount after the last absence that does not prove the application's end
	checked      bool          // the first check has its result
	changed      chan struct{} // closed at the next change of present or checked
	connections  int           // open connections to GET /app
	dropped      bool          // the sidecar has closed one of them since there was none, so its reader may still run
	process      *os.Process   // for WatchPID, while the process runs
	name         string        // of process; see processName

	// Only watchOneProcess uses these.
	first     processID     // the PID file as it was first read
	writtenBy time.Duration // the latest time when first was written, as the time since the machine started
	ended     processID     // the last process that has ended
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

// hasEndedSince reports whether the application is known to have ended since absences returned that count. After a
// doubt, an end proves nothing: it may be that of another process.
func (m *appMonitor) hasEndedSince(absences int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.absenceCount > absences && m.lastDoubt <= absences
}

// await waits until done returns true after a change of the status. It returns false if ctx ends first.
func (m *appMonitor) await(ctx context.Context, done func() bool) bool {
	for {
		_, _, changed := m.status()
		if done() {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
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
	if m.present && !present {
		m.absenceCount++
		m.lastDoubt = m.absenceCount
	}
	if m.present != present || !m.checked {
		m.present, m.checked = present, true
		close(m.changed)
		m.changed = make(chan struct{})
	}
}

// setEndedLocked records that the application is known to be gone.
func (m *appMonitor) setEndedLocked(reason string) {
	lastDoubt := m.lastDoubt
	m.setLocked(false, reason)
	m.lastDoubt = lastDoubt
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
func (m *appMonitor) connectionOpened() (closed func(bySidecar bool)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.connections++; m.app.Watch == WatchConnection {
		m.setLocked(true, "")
	}
	return func(bySidecar bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.connections--
		m.dropped = m.dropped || bySidecar
		switch {
		case m.connections > 0 || m.app.Watch != WatchConnection:
		case m.dropped:
			m.dropped = false
			m.setLocked(false, "the sidecar has closed a connection to GET /app that was not read")
		default:
			m.setEndedLocked("it has closed its connection to GET /app")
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
