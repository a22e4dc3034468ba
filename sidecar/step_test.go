package sidecar

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// stepDelay is a lock-delay that ends after each deadline, as any lock-delay does while a renewal is overdue.
const stepDelay = abandonTTL + 3*time.Second

func TestStepMayTakeTheLockDelayAfterAPoll(t *testing.T) {
	t.Parallel()
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	t.Cleanup(failing.Close)
	for name, c := range map[string]struct {
		kind                      Kind
		path                      string
		onLoss                    Hook
		always, asks, doubt, stop bool
	}{
		"a hand-over after /leader":       {kind: Election, path: "/leader", asks: true},
		"a hand-over after /leader/token": {kind: Election, path: "/leader/token", asks: true},
		"a hand-over whose hook fails":    {kind: Election, path: "/leader/token", asks: true, onLoss: Hook{URL: failing.URL}},
		"a stop during a hand-over":       {kind: Election, path: "/leader/token", asks: true, stop: true, always: true},
		"a stop":                          {kind: Lock, path: "/held", stop: true},
		"a stop with --app-always":        {kind: Lock, path: "/held/token", stop: true, always: true},
		"a doubt":                         {kind: Lock, path: "/held/token", doubt: true},
		"a doubt whose hook fails":        {kind: Lock, path: "/held", doubt: true, onLoss: Hook{URL: failing.URL}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			claim := Claim{Kind: c.kind, Name: testName(t, "c"), LockDelay: stepDelay, OnLoss: c.onLoss}
			r, busy := startDoubtingSidecar(t, abandonTTL, withClaims(claim), func(cfg *Config) {
				if c.always {
					cfg.App.Watch, cfg.App.HealthURL = WatchAlways, ""
				}
			})
			events := openStream(t, r.appURL+"/events")
			waitUntilHeld(t, r.statusURL+c.path)
			stepEnd := time.Now().Add(stepDelay)
			requestOK(t, get, r.appURL+c.path, "")

			enqueue := "/v1/locks/" + claim.Name + "/enqueue?ttl=1h"
			if c.asks {
				enqueue = "/v1/elections/" + claim.Name + "/enqueue?ttl=1h&priority=1"
			}
			ticket := request(t, post, member+enqueue, "").string("ticket")
			if c.asks {
				events.next(t, Lost, claim.Name, Released)
			}
			busy.Store(c.doubt)
			if c.stop {
				stopInBackground(t, r)()
			}
			requestOK(t, get, member+"/v1/tickets/"+ticket+"?wait=1m", "")
			if early := time.Until(stepEnd); early > 0 {
				t.Errorf("the next holder starts %v before the step ends", early)
			}
		})
	}
}

// In an outage, /leader fails at its deadline, whatever the lock-delay.
func TestDeadlineOfAPollOmitsTheLockDelay(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, withClaims(Claim{Kind: Election, Name: testName(t, "e"), LockDelay: time.Minute}), func(c *Config) {
		c.TTL, c.App.Watch = abandonTTL, WatchConnection
	})
	app := openStream(t, r.appURL+"/app")
	defer app.close()
	waitUntilHeld(t, r.statusURL+"/leader")
	deadline, err := time.Parse(timeLayout, requestOK(t, get, r.appURL+"/leader", "").string("deadline"))
	if left := time.Until(deadline); err != nil || left > abandonTTL {
		t.Errorf("the deadline is %v away (%v); want at most the TTL", left, err)
	}
}

func TestPollWithALockDelayDelaysNothingOnceTheWorkHasStopped(t *testing.T) {
	t.Parallel()
	for name, hasHook := range map[string]bool{"the hook succeeds": true, "the application is gone": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			claim := Claim{Kind: Election, Name: testName(t, "e"), LockDelay: time.Minute}
			if hasHook {
				hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
				t.Cleanup(hook.Close)
				claim.OnLoss = Hook{URL: hook.URL, Timeout: testTimeout}
			}
			r := startSidecar(t, withClaims(claim), func(c *Config) { c.TTL, c.App.Watch = time.Hour, WatchConnection })
			app := openStream(t, r.appURL+"/app")
			waitUntilHeld(t, r.appURL+"/leader")
			ticket := request(t, post, member+"/v1/elections/"+claim.Name+"/enqueue?ttl=1h&priority=1", "").string("ticket")
			if !hasHook {
				app.next(t, Lost, claim.Name, Released)
				app.close()
			}
			requestOK(t, get, member+"/v1/tickets/"+ticket+"?wait=50s", "") // shorter than the lock-delay
		})
	}
}
