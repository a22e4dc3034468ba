package sidecar

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// stopInBackground stops a sidecar. The function that it returns waits for that, and returns how long it has taken.
func stopInBackground(t *testing.T, r *testSidecar) (wait func() time.Duration) {
	began, stopped := time.Now(), make(chan error, 1)
	go func() { stopped <- r.stop() }()
	return func() time.Duration {
		if err := <-stopped; err != nil {
			t.Errorf("stop the sidecar: %v", err)
		}
		return time.Since(began)
	}
}

func TestStopReportsLossesAndWaitsForTheApplication(t *testing.T) {
	t.Parallel()
	for _, reaction := range []string{"releases", "ends"} {
		t.Run("the application "+reaction, func(t *testing.T) {
			t.Parallel()
			name, claimed := testName(t, "l"), testName(t, "claim")
			r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: claimed}), func(c *Config) {
				c.App.Watch, c.TTL, c.Limits.StopTimeout = WatchConnection, time.Hour, time.Hour
			})
			events, lock := openStream(t, r.appURL+"/app"), r.appURL+"/v1/locks/"+name
			waitUntilHeld(t, r.statusURL+"/held")
			hold := requestOK(t, http.MethodPost, lock+"/acquire", "")
			token, session := hold.token(), "/v1/sessions/"+hold.string("session")
			wait := stopInBackground(t, r)
			events.next(t, Lost, name)
			waitUntilFree(t, claimed)
			waitUntilOrphaned(t, r)
			checkProblem(t, request(t, http.MethodPost, r.appURL+session+"/keepalive", ""), http.StatusConflict, "app_absent")
			checkProblem(t, request(t, http.MethodPost, lock+"/keepalive", ""), http.StatusConflict, "app_absent")
			checkProblem(t, request(t, http.MethodPost, lock+"/other/acquire", ""), http.StatusConflict, "app_absent")
			if got := holderToken(t, name); got != token {
				t.Errorf("the holder has the token %d; want %d, because the application has not reacted yet", got, token)
			}
			switch reaction {
			case "releases":
				requestOK(t, http.MethodPost, fmt.Sprint(lock, "/release?token=", token), "")
			case "ends":
				events.close()
			}
			wait()
			if closed := request(t, http.MethodGet, member+session, "").status == http.StatusGone; closed != (reaction == "ends") {
				t.Errorf("the session is closed: %t; want that only if the application is gone", closed)
			}
			if holderToken(t, name) != 0 {
				t.Error("the lock is held after the stop")
			}
		})
	}
}

func TestTimedStopInAnOutageWaitsOnce(t *testing.T) {
	t.Parallel()
	const timeout = releaseTimeout // the close of a session waits at least this long
	for name, pause := range map[string]time.Duration{"right after the application": 0, "after the first wait has ended": timeout} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			relay := relaytest.Start(t, strings.TrimPrefix(member, "http://"))
			r := startSidecar(t, func(c *Config) {
				c.Endpoints, c.App.Watch, c.TTL, c.Limits.StopTimeout = []string{"http://" + relay.Address}, WatchConnection, time.Hour, timeout
			})
			events, app := openStream(t, r.appURL+"/events"), openStream(t, r.appURL+"/app")
			requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+testName(t, "l")+"/acquire", "")
			relay.SilenceAll()
			app.close()
			events.next(t, AppGone, "")
			time.Sleep(pause)
			began := time.Now()
			stopInBackground(t, r)()
			if took := time.Since(began); took < timeout || took >= timeout*9/5 {
				t.Errorf("the stop took %v; want one wait of %v", took, timeout)
			}
		})
	}
}

// The sidecar's stream shows the end of the last hold while its release has no answer yet.
func TestStopWaitsForTheAnswerToARelease(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	r := startSidecar(t, behind(t, "/release", func(w http.ResponseWriter, req *http.Request, proxy http.Handler) {
		_, _ = send(t.Context(), http.MethodPost, member+"/v1/locks/"+name+"/release?force=true", "") // the answer shows a failure
		select {
		case <-req.Context().Done():
		case <-time.After(250 * time.Millisecond):
			proxy.ServeHTTP(w, req)
		}
	}))
	events, lock := openStream(t, r.appURL+"/events"), r.appURL+"/v1/locks/"+name
	token := requestOK(t, http.MethodPost, lock+"/acquire", "").token()
	defer stopInBackground(t, r)()
	events.next(t, Lost, name)
	checkProblem(t, request(t, http.MethodPost, fmt.Sprint(lock, "/release?token=", token), ""), http.StatusGone, "hold_lost")
}

// An event stream that falls behind is closed. If it is GET /app, the application misses its losses.
func TestStopReportsMoreLossesThanAStreamQueues(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, func(c *Config) { c.App.Watch = WatchConnection })
	events := openStream(t, r.appURL+"/app")
	const requests, names = 12, 32
	for i := range requests {
		var list []string
		for j := range names {
			list = append(list, fmt.Sprintf("%q", testName(t, fmt.Sprint(i, "-", j))))
		}
		requestOK(t, http.MethodPost, r.appURL+"/v1/multilocks/acquire", `{"names":[`+strings.Join(list, ",")+`]}`)
	}
	defer stopInBackground(t, r)()
	defer events.close()
	lost := 0
	for e := range events.events {
		if e.Event == Lost {
			lost++
		}
		if lost == requests*names {
			return
		}
	}
	t.Errorf("the stream ended after %d of %d losses", lost, requests*names)
}

// The next process of the application must not inherit the holds of its predecessor.
func TestRunEndsIfTheApplicationWasGoneOnlyForAMoment(t *testing.T) {
	s := &sidecar{monitor: presence.NewMonitor(slog.New(slog.DiscardHandler))}
	app := s.monitor.SetPresent()
	s.monitor.SetAbsent("it has restarted")
	s.monitor.SetPresent()
	if newAppRun(s, app).isActive() {
		t.Error("the run continues until the sidecar stops")
	}
}
