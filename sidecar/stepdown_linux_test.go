package sidecar

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestEachProbeOfTheApplicationConfirmsItsDeadline(t *testing.T) {
	t.Parallel()
	for path, kind := range map[string]Kind{"/leader": Election, "/leader/token": Election, "/held": Lock, "/held/token": Lock} {
		t.Run(path[1:], func(t *testing.T) {
			t.Parallel()
			name := testName(t, "c")
			r, _ := startDoubtingSidecar(t, time.Hour, withClaims(Claim{Kind: kind, Name: name}))
			events := openStream(t, r.appURL+"/events")
			waitUntilHeld(t, r.appURL+path)
			stopInBackground(t, r)()
			if events.next(t, Lost, name, Released); holderToken(t, name) == 0 {
				t.Error("the name is free after the stop")
			}
		})
	}
}

func TestConfirmedTimeThatHasPassedDelaysNothing(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	r, _ := startDoubtingSidecar(t, abandonTTL, withClaims(Claim{Kind: Lock, Name: name}))
	waitUntilHeld(t, r.appURL+"/held")
	requestOK(t, post, r.appURL+"/v1/locks/"+name+"/keepalive", "")
	time.Sleep(abandonTTL)
	events := openStream(t, r.appURL+"/events")
	stopInBackground(t, r)()
	events.next(t, Released, name, Lost)
}

func TestFailedGainHookIsRetriedWithoutASignal(t *testing.T) {
	t.Parallel()
	for name, onLoss := range map[string]Hook{"without on-loss": {}, "on-loss fails": script("false")} {
		t.Run(name, func(t *testing.T) {
			app, file := startSleep(t), filepath.Join(t.TempDir(), "failed")
			failOnce := Hook{Command: []string{"sh", "-c", `test -e "$0" || ! touch "$0"`, file}}
			r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: testName(t, "l"), OnGain: failOnce, OnLoss: onLoss}), func(c *Config) {
				c.App.Watch, c.App.PID, c.Notify.Signal, c.TTL = WatchPID, app.Process.Pid, syscall.SIGTERM, time.Hour
			})
			waitUntilHeld(t, r.statusURL+"/held")
			must(0, app.Process.Kill())
			if err := app.Wait(); !strings.Contains(err.Error(), "killed") {
				t.Errorf("the application has ended with %v", err)
			}
		})
	}
}

func TestStopEndsTheWaitForPollsIfTheApplicationEndsWithTheSidecar(t *testing.T) {
	t.Parallel()
	name := testName(t, "e")
	r := startSidecar(t, withClaims(Claim{Kind: Election, Name: name}), func(c *Config) { c.TTL = time.Hour })
	events := openStream(t, r.appURL+"/events")
	waitUntilHeld(t, r.appURL+"/leader")
	ticket := request(t, post, member+"/v1/elections/"+name+"/enqueue?ttl=1h&priority=1", "").string("ticket")
	events.next(t, Lost, name, Released)
	stopInBackground(t, r)()
	requestOK(t, get, member+"/v1/tickets/"+ticket, "")
}

func TestApplicationMayTakeTheLockDelayAfterTheSignalOfAHandOver(t *testing.T) {
	t.Parallel()
	name, app := testName(t, "e"), startSleep(t)
	r := startSidecar(t, withClaims(Claim{Kind: Election, Name: name, LockDelay: stepDelay}), func(c *Config) {
		c.App.Watch, c.App.PID, c.TTL = WatchPID, app.Process.Pid, abandonTTL
		c.Notify.Signal = syscall.SIGWINCH // which the application outlives
	})
	waitUntilHeld(t, r.statusURL+"/leader")
	workEnd := time.Now().Add(stepDelay)
	ticket := request(t, post, member+"/v1/elections/"+name+"/enqueue?ttl=1h&priority=1", "").string("ticket")
	requestOK(t, get, member+"/v1/tickets/"+ticket+"?wait=1m", "")
	if early := time.Until(workEnd); early > 0 {
		t.Errorf("the next leader starts %v before the application must have stopped", early)
	}
}
