package sidecar

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/smallfile"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
)

func TestProcessYoungerThanItsPIDFileIsNotTheApplication(t *testing.T) {
	t.Parallel()
	file, pid := filepath.Join(t.TempDir(), "pid"), startSleep(t).Process.Pid
	write := func(age time.Duration) {
		then := time.Now().Add(-age)
		if err := errors.Join(os.WriteFile(file, fmt.Appendln(nil, pid), 0o600), os.Chtimes(file, then, then)); err != nil {
			t.Fatal(err)
		}
	}
	write(24 * time.Hour)
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: testName(t, "l")}), func(c *Config) { c.App.Watch, c.App.PIDFile = WatchPID, file })
	quorumtest.Eventually(t, "the sidecar rejects the process", func() bool {
		return strings.Contains(request(t, http.MethodGet, r.appURL+"/state", "").text, "it is another program")
	})
	write(time.Hour) // now, on a file server whose clock is slow
	waitUntilHeld(t, r.statusURL+"/held")
}

func TestStepOfTheClockDoesNotOutdateAPIDFile(t *testing.T) {
	t.Parallel()
	pid := startSleep(t).Process.Pid
	synctest.Test(t, func(t *testing.T) { // its clock is the time of day, but not the time since the machine started
		m, id := &appMonitor{}, processID{pid: pid, written: time.Now().UnixNano()}
		m.noteFirst(id)
		<-time.After(24 * time.Hour)
		if m.noteFirst(id); m.isStale(id) {
			t.Error("the application counts as another program after the step")
		}
	})
}

func TestPIDFileFromTheFutureDoesNotNameALaterProcess(t *testing.T) {
	t.Parallel()
	m := &appMonitor{}
	m.noteFirst(processID{pid: 1, written: time.Now().Add(24 * time.Hour).UnixNano()})
	read := clock.Boot()
	eventually(t, "the kernel's next tick", func() bool { return clock.Boot() > read+20*time.Millisecond })
	m.first.pid = startSleep(t).Process.Pid // as if it had got the id in the file
	if !m.isStale(m.first) {
		t.Error("a process that started after the file was read counts as the application")
	}
}

func TestEndlessPIDFileIsRejected(t *testing.T) {
	t.Parallel()
	m := &appMonitor{app: App{PIDFile: "/dev/zero"}}
	if _, err := m.readProcessID(); !errors.Is(err, smallfile.ErrTooLarge) {
		t.Errorf("readProcessID = %v; want %v", err, smallfile.ErrTooLarge)
	}
}

// Each brief presence would take the claims and run their hooks.
func TestZombieIsNotPresentEvenForAMoment(t *testing.T) {
	t.Parallel()
	zombie := exec.CommandContext(t.Context(), "true")
	must(0, zombie.Start())
	defer zombie.Wait()
	stat := fmt.Sprintf("/proc/%d/stat", zombie.Process.Pid)
	eventually(t, "the process has ended", func() bool { return strings.Contains(string(must(os.ReadFile(stat))), ") Z ") })
	m := newAppMonitor(App{Watch: WatchPID, PID: zombie.Process.Pid}, slog.New(slog.DiscardHandler))
	err := m.watchOneProcess(t.Context())
	if present, _, _ := m.status(); present {
		t.Errorf("the application was present until %v", err)
	}
}
