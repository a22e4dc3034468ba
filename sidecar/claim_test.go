//go:build linux

package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// script returns a hook that runs a line of shell.
func script(line string) Hook { return Hook{Command: []string{"sh", "-c", line}} }

// The on-gain hook ends before the gain is published. On shutdown, the on-loss hook ends before the release.
// Both hooks wait until the file enough exists.
func TestHooksRunBeforeTheGainAndBeforeTheRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, enough := filepath.Join(dir, "hooks"), filepath.Join(dir, "enough")
	n := testName(t, "e")
	line := fmt.Sprintf(`echo "$LOCKKEEPER_EVENT $LOCKKEEPER_ELECTION_NAME $LOCKKEEPER_TOKEN $LOCKKEEPER_WHY" >> %s; while ! test -e %s; do sleep 0.02; done`, file, enough)
	r := startSidecar(t, withClaims(Claim{Kind: Election, Name: n, OnGain: script(line), OnLoss: script(line)}))
	events := openStream(t, r.appURL+"/events")
	eventually(t, "the on-gain hook runs", func() bool { return lines(file) == 1 })
	if a := request(t, http.MethodGet, r.statusURL+"/leader", ""); a.status != http.StatusServiceUnavailable {
		t.Errorf("/leader before the on-gain hook has ended = %d %s", a.status, a.text)
	}
	must(0, os.WriteFile(enough, nil, 0o600))
	token := waitUntilHeld(t, r.statusURL+"/leader")
	if text := requestOK(t, http.MethodGet, r.statusURL+"/leader/token?election="+n, "").text; text != fmt.Sprintln(token) {
		t.Errorf("/leader/token = %q", text)
	}
	events.next(t, Gained, n)
	must(0, os.Remove(enough))
	stopped := make(chan error, 1)
	go func() { stopped <- r.stop() }() // ends when the hook does
	eventually(t, "the on-loss hook runs", func() bool { return lines(file) == 2 })
	if got := holderToken(t, n); got != token {
		t.Errorf("while the on-loss hook runs the holder is %d; want %d", got, token)
	}
	if a := request(t, http.MethodGet, r.statusURL+"/leader", ""); a.status != http.StatusServiceUnavailable {
		t.Errorf("/leader while the on-loss hook runs = %d %s", a.status, a.text)
	}
	if a := request(t, http.MethodGet, r.statusURL+"/readyz", ""); a.status != http.StatusServiceUnavailable || a.string("status") != "stopping" {
		t.Errorf("/readyz during the shutdown = %d %s", a.status, a.text)
	}
	must(0, os.WriteFile(enough, nil, 0o600))
	if err := <-stopped; err != nil {
		t.Fatal(err)
	}
	events.next(t, Released, n, Lost)
	waitUntilFree(t, n)
	text := string(must(os.ReadFile(file)))
	if want := fmt.Sprintf("gained %s %d \nlost %s %d the sidecar is stopping\n", n, token, n, token); text != want {
		t.Errorf("the hooks wrote\n%swant\n%s", text, want)
	}
}

func lines(file string) int {
	text, _ := os.ReadFile(file) // the file may not exist yet
	return strings.Count(string(text), "\n")
}

// The claim is released and acquired again, with a higher token, until the hook succeeds.
func TestClaimIsRetakenWhenItsGainHookFails(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "hooks")
	line := fmt.Sprintf(`echo $LOCKKEEPER_TOKEN >> %s; test $(wc -l < %s) = 3`, file, file)
	n := testName(t, "l")
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: n, OnGain: script(line)}))
	token := waitUntilHeld(t, r.statusURL+"/held")
	var tokens []int64
	for line := range strings.Lines(string(must(os.ReadFile(file)))) {
		var n int64
		must(fmt.Sscan(line, &n))
		if len(tokens) > 0 && n <= tokens[len(tokens)-1] {
			t.Errorf("token = %d; want above %v", n, tokens)
		}
		tokens = append(tokens, n)
	}
	if len(tokens) != 3 || tokens[2] != token {
		t.Errorf("the hooks saw tokens %v; want three, the last %d", tokens, token)
	}
	if m := requestOK(t, http.MethodGet, r.statusURL+"/metrics", ""); !strings.Contains(m.text, `lockkeeper_sidecar_hooks_total{event="gained",result="failed"} 2`) {
		t.Errorf("metrics: %s", m.text)
	}
}

// The hook's child ignores SIGTERM.
func TestHookIsKilledWithItsChildrenAfterTheTimeout(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := testName(t, "l")
	child := `(trap '' TERM; while echo >> $LOCKKEEPER_TOKEN; do sleep 0.02; done)`
	gain := script(fmt.Sprintf(`cd %s; %s & wait`, dir, child))
	gain.Timeout = 300 * time.Millisecond
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: n, OnGain: gain}))
	events := openStream(t, r.appURL+"/events")
	// Each attempt has its own file. On a busy machine, an attempt can time out before its child has started.
	var beats string
	eventually(t, "an attempt times out while its child runs", func() bool {
		e := events.next(t, HookFailed, n, Gained)
		if !strings.Contains(e.Why, "300ms") {
			t.Fatalf("event = %+v; want the timeout in its reason", e)
		}
		beats = filepath.Join(dir, fmt.Sprint(e.Token))
		return lines(beats) > 0
	})
	before := lines(beats)
	<-time.After(100 * time.Millisecond)
	if after := lines(beats); after != before {
		t.Errorf("the hook's child still runs: its file has grown from %d to %d lines", before, after)
	}
	if a := request(t, http.MethodGet, r.statusURL+"/held", ""); a.status != http.StatusServiceUnavailable {
		t.Errorf("/held = %d %s", a.status, a.text)
	}
}

// The first POST is rejected, so the claim is released and acquired again.
func TestURLHookMustAnswer2xx(t *testing.T) {
	t.Parallel()
	var refuses atomic.Bool
	refuses.Store(true)
	posts := make(chan Event, 100)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Error(err)
		}
		if refuses.CompareAndSwap(true, false) {
			w.WriteHeader(http.StatusConflict)
		}
		posts <- e
	}))
	t.Cleanup(s.Close)
	n := testName(t, "e")
	hook := Hook{URL: s.URL, Timeout: 5 * time.Second}
	r := startSidecar(t, withClaims(Claim{Kind: Election, Name: n, OnGain: hook, OnLoss: hook}))
	token := waitUntilHeld(t, r.statusURL+"/leader")
	for i, want := range []string{Gained, Lost, Gained} { // the first was rejected
		if e := <-posts; e.Event != want || e.Kind != Election || e.Name != n || (i == 2) != (e.Token == token) {
			t.Errorf("posted %+v; want %s", e, want)
		}
	}
	forceRelease(t, n)
	if e := <-posts; e.Event != Lost || e.Token != token || e.Why == "" {
		t.Errorf("posted %+v", e)
	}
	if again := waitUntilHeld(t, r.statusURL+"/leader"); again <= token {
		t.Errorf("token = %d; want above %d", again, token)
	}
}

func TestClaimIsRetakenAfterAForcedRelease(t *testing.T) {
	t.Parallel()
	n := testName(t, "l")
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: n, Reason: "testing"}))
	events := openStream(t, r.appURL+"/events")
	last := int64(0)
	for range 3 {
		eventually(t, "the lock is acquired again", func() bool { return waitUntilHeld(t, r.statusURL+"/held") > last })
		last = waitUntilHeld(t, r.statusURL+"/held")
		forceRelease(t, n)
		if e := events.next(t, Lost, n); e.Token != last {
			t.Errorf("event = %+v; want token %d", e, last)
		}
	}
}

// The leader hands over to a candidate of higher priority, and leads again after that one has stopped.
func TestLeaderHandsOverToAHigherPriority(t *testing.T) {
	t.Parallel()
	n := testName(t, "e")
	low := startSidecar(t, withClaims(Claim{Kind: Election, Name: n}), func(c *Config) { c.Owner = "low:7" })
	token := waitUntilHeld(t, low.statusURL+"/leader")
	if view := requestOK(t, http.MethodGet, member+"/v1/elections/"+n, ""); !strings.Contains(view.text, `"value":"low:7"`) {
		t.Errorf("without a value the leader should publish its owner; got %s", view.text)
	}
	events := openStream(t, low.appURL+"/events")
	high := startSidecar(t, withClaims(Claim{Kind: Election, Name: n, Value: "high", Priority: 9}))
	taken := waitUntilHeld(t, high.statusURL+"/leader")
	if taken <= token {
		t.Errorf("token = %d; want above %d", taken, token)
	}
	if e := events.next(t, Released, n, Lost); !strings.Contains(e.Why, "priority") {
		t.Errorf("event = %+v; want the priority in its reason", e)
	}
	if a := request(t, http.MethodGet, low.statusURL+"/leader", ""); a.status != http.StatusServiceUnavailable {
		t.Errorf("/leader after the hand-over = %d %s", a.status, a.text)
	}
	if view := requestOK(t, http.MethodGet, member+"/v1/elections/"+n, ""); !strings.Contains(view.text, `"high"`) {
		t.Errorf("the election has the wrong leader: %s", view.text)
	}
	if err := high.stop(); err != nil {
		t.Fatal(err)
	}
	if back := waitUntilHeld(t, low.statusURL+"/leader"); back <= taken {
		t.Errorf("token = %d; want above %d", back, taken)
	}
}

// If requests could release the sidecar's own claims or wait for them, /leader and /held could report a hold
// that another client has.
func TestRequestsCannotReleaseTheSidecarsClaims(t *testing.T) {
	t.Parallel()
	l, e, free := testName(t, "l"), testName(t, "e"), testName(t, "free")
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: l}, Claim{Kind: Election, Name: e, Value: "first"}), func(c *Config) {
		c.Limits.StopTimeout = time.Second // the stop waits for the safe time of the keepalive
	})
	token, term := waitUntilHeld(t, r.statusURL+"/held"), waitUntilHeld(t, r.statusURL+"/leader")
	for path, body := range map[string]string{
		"/v1/locks/" + l + "/release":      "",
		"/v1/locks/" + l + "/acquire":      `{"wait":"1m"}`,
		"/v1/locks/" + l + "/enqueue":      "{}",
		"/v1/locks/" + l + "/downgrade":    "",
		"/v1/locks/" + e + "/release":      `{"force":false}`,
		"/v1/elections/" + e + "/resign":   "",
		"/v1/elections/" + e + "/campaign": "",
		"/v1/elections/" + e + "/handover": "",
		"/v1/multilocks/acquire":           fmt.Sprintf(`{"names":[%q,%q]}`, free, l),
		"/v1/multilocks/release":           fmt.Sprintf(`{"names":[%q,%q]}`, free, e),
	} {
		checkProblem(t, request(t, http.MethodPost, r.appURL+path, body), http.StatusConflict, "claimed")
	}
	ticket := requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+l+"/keepalive", "").string("ticket")
	checkProblem(t, request(t, http.MethodDelete, r.appURL+"/v1/tickets/"+ticket, ""), http.StatusConflict, "claimed")
	requestOK(t, http.MethodPost, r.appURL+"/v1/elections/"+e+"/proclaim", `{"value":"second"}`)
	if view := requestOK(t, http.MethodGet, r.appURL+"/v1/elections/"+e, ""); !strings.Contains(view.text, `"second"`) {
		t.Errorf("the election lacks the new value: %s", view.text)
	}
	if again := waitUntilHeld(t, r.statusURL+"/held"); again != token {
		t.Errorf("token = %d; want %d", again, token)
	}
	if again := waitUntilHeld(t, r.statusURL+"/leader"); again != term {
		t.Errorf("token = %d; want %d", again, term)
	}
	if got := heldByRequests(t, r); got != "" {
		t.Errorf("holds of requests = %q; want none", got)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/elections/"+e+"/resign", `{"force":true}`) // every client may use force
	eventually(t, "the sidecar leads again", func() bool { return waitUntilHeld(t, r.statusURL+"/leader") > term })
}

// The application disappears while the on-gain hook runs or is about to start.
func TestLockIsReleasedWhenTheApplicationDiesDuringTheHook(t *testing.T) {
	t.Parallel()
	n := testName(t, "l")
	dir := t.TempDir()
	gain := script("touch " + filepath.Join(dir, "gained") + "; sleep 600")
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: n, OnGain: gain}), func(c *Config) { c.App.Watch = WatchConnection })
	for range 20 {
		l := openStream(t, r.appURL+"/app")
		eventually(t, "the lock is granted", func() bool { return holderToken(t, n) != 0 })
		l.close()
		waitUntilFree(t, n)
	}
}

func TestHookDoesNotStartAfterItsContextEnded(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errAppGone)
	file := filepath.Join(t.TempDir(), "run")
	h := Hook{Command: []string{"touch", file}}
	if err := h.exec(ctx, Event{}, time.Second); !errors.Is(err, errAppGone) {
		t.Errorf("exec = %v; want %v", err, errAppGone)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("the hook was started")
	}
	missing := Hook{Command: []string{filepath.Join(t.TempDir(), "missing")}}
	if err := missing.exec(t.Context(), Event{}, time.Second); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("exec of a missing program = %v; want ErrNotExist", err)
	}
}
