package sidecar

import (
	"bufio"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestSurvivorGetsNoConfirmationAndKeepsItsLocks(t *testing.T) {
	t.Parallel()
	master := exec.CommandContext(t.Context(), "sh", "-c", "sleep 1000 & echo; wait")
	master.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out := must(master.StdoutPipe())
	must(0, master.Start())
	defer master.Wait()
	defer syscall.Kill(-master.Process.Pid, syscall.SIGKILL)
	must(bufio.NewReader(out).ReadString('\n'))
	claimed, requested := testName(t, "c"), testName(t, "r")
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: claimed}), func(c *Config) {
		c.App.Watch, c.App.PID, c.TTL = WatchPID, master.Process.Pid, time.Hour
	})
	events := openStream(t, r.appURL+"/events")
	waitUntilHeld(t, r.appURL+"/held")
	requestOK(t, post, r.appURL+"/v1/locks/"+requested+"/acquire", "")

	killed := time.Now()
	must(0, master.Process.Kill())
	eventually(t, "the master has exited", supervise.FindProcess(master.Process.Pid).HasEnded)
	if resp := request(t, get, r.appURL+"/held", ""); resp.status != http.StatusServiceUnavailable {
		t.Errorf("/held = %d %s after the exit", resp.status, resp.text)
	}
	for _, name := range []string{claimed, requested} {
		checkProblem(t, request(t, post, r.appURL+"/v1/locks/"+name+"/keepalive", ""), http.StatusConflict, "app_absent")
	}
	for lost := 0; lost < 2; {
		if e := <-events.events; e.Event == Lost {
			if lost++; e.Time.Sub(killed) < time.Second {
				t.Errorf("%s is lost %v after the exit; want a second for the worker", e.Name, e.Time.Sub(killed))
			}
			if !strings.HasSuffix(e.Why, "still runs") {
				t.Errorf("%s is lost because %s; want the worker's id", e.Name, e.Why)
			}
		} else if e.Event == Released || e.Event == "" {
			t.Fatalf("got the event %+v; want both holds to be lost", e)
		}
	}
	if holderToken(t, claimed) == 0 || holderToken(t, requested) == 0 {
		t.Error("a lock is free while the worker runs")
	}
	must(0, syscall.Kill(-master.Process.Pid, syscall.SIGKILL))
	waitUntilFree(t, claimed)
	waitUntilFree(t, requested)
}

// The grant arrives after the application's exit, but before the end of its run.
func TestGrantAfterTheExitStartsNoWork(t *testing.T) {
	t.Parallel()
	started := filepath.Join(t.TempDir(), "started")
	for name, onGain := range map[string]Hook{"without a hook": {}, "with on-gain": {Command: []string{"touch", started}}} {
		t.Run(name, func(t *testing.T) {
			run, session := startRun(t)
			s := run.sidecar
			s.metrics = newMetrics(s)
			s.notifier = must(newNotifier(&s.cfg, func(e Event) {
				if e.Event == Gained {
					t.Error("the sidecar reports gained")
				}
			}))
			defer s.notifier.close(t.Context())
			c := &claim{Claim: Claim{Kind: Lock, Name: testName(t, "l"), OnGain: onGain}, sidecar: s}
			hold := must(session.Mutex(c.Name).Lock(t.Context()))
			s.monitor.SetAbsent("it has exited")
			close(run.survivorsKnown)
			time.AfterFunc(200*time.Millisecond, func() { run.cancel(errAppInDoubt) }) // a slow machine can only hide the fault
			c.holdUntilEnd(run, grant{hold: hold})
			if _, err := os.Stat(started); err == nil {
				t.Error("on-gain has run")
			}
		})
	}
}

func TestRenewalAfterTheExitIsNotReported(t *testing.T) {
	t.Parallel()
	run, session := startRun(t)
	s, events := run.sidecar, 0
	s.notifier = must(newNotifier(&s.cfg, func(Event) { events++ }))
	defer s.notifier.close(t.Context())
	tracked := &trackedHold{hold: must(session.Mutex(testName(t, "l")).Lock(t.Context())), delivered: true}
	run.holds.tracked[tracked.key()] = tracked
	run.holds.onState(tracked.hold, sdk.Held)
	s.monitor.SetAbsent("it has exited")
	if run.holds.onState(tracked.hold, sdk.Held); events != 1 {
		t.Errorf("got %d events; want only the one before the exit", events)
	}
}
