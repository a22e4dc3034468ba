package presence

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

func TestStepOfTheClockDoesNotOutdateAPIDFile(t *testing.T) {
	t.Parallel()
	pid := startSleep(t)
	synctest.Test(t, func(t *testing.T) { // its clock is the time of day, but not the time since the machine started
		m, id := &processWatcher{}, processID{pid: pid, written: time.Now().UnixNano()}
		m.noteFirst(id)
		<-time.After(24 * time.Hour)
		if m.noteFirst(id); m.isStale(id) {
			t.Error("the application counts as another program after the step")
		}
	})
}

func TestPIDFileFromTheFutureDoesNotNameALaterProcess(t *testing.T) {
	t.Parallel()
	m := &processWatcher{}
	m.noteFirst(processID{pid: 1, written: time.Now().Add(24 * time.Hour).UnixNano()})
	read := clock.Boot()
	eventually(t, "the kernel's next tick", func() bool { return clock.Boot() > read+20*time.Millisecond })
	m.first.pid = startSleep(t) // as if it had got the id in the file
	if !m.isStale(m.first) {
		t.Error("a process that started after the file was read counts as the application")
	}
}

func TestEndlessPIDFileIsRejected(t *testing.T) {
	t.Parallel()
	m := ProcessConfig{PIDFile: "/dev/zero"}
	if _, err := m.readProcessID(); !errors.Is(err, smallfile.ErrTooLarge) {
		t.Errorf("readProcessID = %v; want %v", err, smallfile.ErrTooLarge)
	}
}

// Each brief presence would take the claims and run their hooks.
func TestZombieIsNotPresentEvenForAMoment(t *testing.T) {
	t.Parallel()
	zombie := exec.CommandContext(t.Context(), "true")
	check(t, zombie.Start())
	defer zombie.Wait()
	stat := fmt.Sprintf("/proc/%d/stat", zombie.Process.Pid)
	eventually(t, "the process has ended", func() bool {
		text, _ := os.ReadFile(stat)
		return strings.Contains(string(text), ") Z ")
	})
	w := &processWatcher{ProcessConfig: ProcessConfig{PID: zombie.Process.Pid}}
	if _, _, err := w.find(); err == nil {
		t.Error("the zombie counts as the application")
	}
}

func TestOnlyAStandaloneSidecarRefusesItsOwnProcess(t *testing.T) {
	t.Parallel()
	threads, err := os.ReadDir("/proc/self/task")
	check(t, err)
	file := filepath.Join(t.TempDir(), "pid")
	for _, thread := range threads {
		check(t, os.WriteFile(file, []byte(thread.Name()), 0o600))
		m, log := startWatch(t, ProcessConfig{PIDFile: file, Standalone: true})
		app, reason, _ := m.Status()
		if app != nil || !strings.Contains(reason, "PID namespace") || !strings.Contains(log(), "level=ERROR") {
			t.Errorf("thread %s: present: %t, because %q; the log has %q", thread.Name(), app != nil, reason, log())
		}
		m, _ = startWatch(t, ProcessConfig{PIDFile: file})
		if app, reason, _ := m.Status(); (app != nil) != (thread.Name() == fmt.Sprint(os.Getpid())) {
			t.Errorf("embedded, with thread %s: present: %t, because %q", thread.Name(), app != nil, reason)
		}
	}
	m, log := startWatch(t, ProcessConfig{PID: os.Getpid(), Standalone: true, Signals: true})
	if app, _, _ := m.Status(); app == nil || log() != "" {
		t.Errorf("with its own id: present: %t; the log has %q", app != nil, log())
	}
}

func TestProcessOneGetsAWarning(t *testing.T) {
	t.Parallel()
	m, log := startWatch(t, ProcessConfig{PID: 1})
	if app, _, _ := m.Status(); app == nil || !strings.Contains(log(), "level=WARN") || !strings.Contains(log(), "PID namespace") {
		t.Errorf("present: %t; the log has %q", app != nil, log())
	}
}

func TestLaterProcessWithTheSameIDHasEnded(t *testing.T) {
	t.Parallel()
	process := supervise.FindProcess(startSleep(t))
	if process.HasEnded() {
		t.Fatal("the running process has ended")
	}
	if process.Start -= time.Second; !process.HasEnded() {
		t.Error("a process with another start time counts as the same")
	}
}

func TestWarningOfAProcessInItsParentsGroup(t *testing.T) {
	t.Parallel()
	const (
		subshell = "(sleep 1000; :) & " // keeps the shell's name
		sleep    = "sleep 1000 & until grep -q sleep /proc/$!/comm; do :; done; "
	)
	for name, c := range map[string]struct {
		script        string
		orphan, warns bool
	}{
		"a worker":                {script: subshell + subshell + "echo $!; wait", warns: true},
		"a wrapper's program":     {script: subshell + "echo $!; wait"},
		"beside another program":  {script: sleep + subshell + "echo $!; wait"},
		"a master":                {script: subshell + "echo $$; wait"},
		"a script's setsid":       {script: subshell + "setsid sh -c 'echo $$; sleep 1000; :' & wait"},
		"a job with its group":    {script: timedStep + " & wait"},
		"a daemon or a successor": {script: subshell + subshell + "echo $!", orphan: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shell, pid := startSession(t, c.script)
			defer syscall.Kill(-pid, syscall.SIGKILL)
			if c.orphan {
				eventually(t, "the parent has ended", supervise.FindProcess(shell).HasEnded)
			}
			m, log := startWatch(t, ProcessConfig{PID: pid})
			if app, _, _ := m.Status(); app == nil || strings.Contains(log(), "does not lead its process group") != c.warns {
				t.Errorf("present: %t; the log has %q", app != nil, log())
			}
		})
	}
}
