package sidecar

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// A handOver is a sidecar that leads, and is asked to hand over.
type handOver struct {
	*testSidecar
	name        string
	app, events *eventStream
	token       int64
	safeTime    time.Time // of the application's keepalive
	ticket      string    // of the successor
}

// startHandOver starts a sidecar whose on-loss hook responds with hookStatus. With 0, it has no hook.
func startHandOver(t *testing.T, ttl time.Duration, hookStatus int, keepAlive bool) *handOver {
	t.Helper()
	claim := Claim{Kind: Election, Name: testName(t, "e"), LockDelay: time.Minute}
	if hookStatus != 0 {
		hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(hookStatus) }))
		t.Cleanup(hook.Close)
		claim.OnLoss = Hook{URL: hook.URL, Timeout: testTimeout}
	}
	r := startSidecar(t, withClaims(claim), func(c *Config) { c.TTL, c.App.Watch, c.Limits.StopTimeout = ttl, WatchConnection, time.Second })
	h := &handOver{testSidecar: r, name: claim.Name, events: openStream(t, r.appURL+"/events"), app: openStream(t, r.appURL+"/app")}
	h.token = waitUntilHeld(t, r.statusURL+"/leader")
	election := "/v1/elections/" + h.name
	if sent := time.Now(); keepAlive {
		h.safeTime = sent.Add(requestOK(t, post, r.appURL+election+"/keepalive", "").millis("deadline_after_ms"))
	}
	request(t, post, member+election+"/enqueue?ttl=1h", "") // leads if the sidecar only resigns
	h.ticket = request(t, post, member+election+"/enqueue?ttl=1h&priority=1", "").string("ticket")
	return h
}

func (h *handOver) awaitSuccessor(t *testing.T) {
	t.Helper()
	requestOK(t, get, member+"/v1/tickets/"+h.ticket+"?wait=50s", "") // shorter than the lock-delay
}

func TestHandOverKeepsTheSafeTimeOfAKeepAlive(t *testing.T) {
	t.Parallel()
	for name, hookStatus := range map[string]int{"without a hook": 0, "the hook fails": http.StatusInternalServerError} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := startHandOver(t, abandonTTL, hookStatus, true)
			h.awaitSuccessor(t)
			if early := time.Until(h.safeTime); early > 0 {
				t.Errorf("the successor leads %v before the safe time", early)
			}
		})
	}
}

func TestHandOverIsImmediateWithoutASafeTimeOrAfterTheHook(t *testing.T) {
	t.Parallel()
	for name, hookStatus := range map[string]int{"without a keepalive": 0, "the hook succeeds": http.StatusOK} {
		t.Run(name, func(t *testing.T) {
			h := startHandOver(t, time.Hour, hookStatus, hookStatus != 0)
			h.awaitSuccessor(t)
			h.events.next(t, Released, h.name, Lost)
		})
	}
}

func TestWaitingHandOverRefusesKeepAlivesAndOutlastsAStop(t *testing.T) {
	t.Parallel()
	h := startHandOver(t, time.Hour, 0, true)
	h.events.next(t, Lost, h.name, Released)
	for _, collection := range []string{"/v1/elections/", "/v1/locks/"} {
		checkProblem(t, request(t, post, h.appURL+collection+h.name+"/keepalive", ""), http.StatusGone, "hold_lost")
	}
	if got := request(t, get, h.appURL+"/leader", ""); got.status != http.StatusServiceUnavailable {
		t.Errorf("/leader = %d; want 503", got.status)
	}
	stopInBackground(t, h.testSidecar)()
	if holderToken(t, h.name) != h.token {
		t.Error("the term has ended before its safe time")
	}
}

func TestWaitingHandOverEndsWithTheApplication(t *testing.T) {
	t.Parallel()
	h := startHandOver(t, time.Hour, 0, true)
	h.events.next(t, Lost, h.name, Released)
	h.app.close()
	eventually(t, "the term ends", func() bool { return holderToken(t, h.name) != h.token })
}
