package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestDeadlineAfterIsRoundedDown(t *testing.T) {
	arrived := time.Now()
	for _, tt := range []struct {
		deadline time.Time
		want     any
	}{
		{arrived.Add(time.Minute + time.Millisecond - 1), 60000.0},
		{arrived.Add(-time.Second), nil},
		{time.Time{}, nil},
	} {
		c := call{started: arrived}
		text, _ := json.Marshal(c.newDeadlineFields(tt.deadline))
		var got map[string]any
		if err := json.Unmarshal(text, &got); err != nil || got["deadline_after_ms"] != tt.want {
			t.Errorf("the response is %s, %v; want deadline_after_ms %v", text, err, tt.want)
		}
	}
}

// checkDeadlineAfter checks a response that had arrived by the time to. Its request arrived between sent and from.
func checkDeadlineAfter(t *testing.T, got map[string]any, sent, from, to time.Time) {
	t.Helper()
	after, _ := got["deadline_after_ms"].(float64)
	ttl, _ := got["ttl_ms"].(float64)
	lasts := time.Duration(after) * time.Millisecond
	if latest := to.Add(time.Duration(ttl) * time.Millisecond); after == 0 || sent.Add(lasts).After(latest) {
		t.Fatalf("the response is %v after %v; want a deadline_after_ms of at most that time plus the TTL", got, to.Sub(sent))
	}
	deadline, err := time.Parse(time.RFC3339Nano, got["deadline"].(string))
	// The difference is the request's arrival. It shows a figure that leaves out the wait, or counts from another attempt.
	arrival := deadline.Add(-lasts)
	if err != nil || arrival.Before(sent.Add(-time.Millisecond)) || arrival.After(from.Add(2*time.Millisecond)) {
		t.Errorf("%v counts from %v after the request was sent, %v; want at most %v", got, arrival.Sub(sent), err, from.Sub(sent))
	}
}

func TestDeadlineAfterCountsFromTheAnsweredAttempt(t *testing.T) {
	const pause = 20 * time.Millisecond // far more than the rounding
	const longWait = time.Second        // its grant has a new deadline
	a, m := newMemberAPI(t)
	for i, recipe := range []struct{ kind, path, fields string }{
		{"a lock", "locks/%s/acquire", ""},
		{"several locks", "multilocks/acquire", `"names":["%s","%s/b"],`},
		{"permits", "semaphores/%s/acquire", `"limit":1,`},
		{"a term", "elections/%s/campaign", ""},
	} {
		for _, oneShot := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, one-shot %v", recipe.kind, oneShot), func(t *testing.T) {
				a := newAPIOf(t, m, nil) // counts only this test's waits
				t.Parallel()
				u, name := restUser{t, a}, fmt.Sprintf("n%d-%v", i, oneShot)
				named := func(format string) string { return strings.ReplaceAll(format, "%s", name) }
				send := func(fields string) *httptest.ResponseRecorder {
					return do(t, a, http.MethodPost, "/v1/"+named(recipe.path), "{"+named(recipe.fields)+fields+"}")
				}
				holdsIn := func(rec *httptest.ResponseRecorder) []any {
					got := wantFields(t, rec, http.StatusOK, nil)
					if holds, ok := got["holds"].([]any); ok {
						return holds
					}
					return []any{got}
				}
				check := func(rec *httptest.ResponseRecorder, sent, from time.Time) map[string]any {
					t.Helper()
					holds, to := holdsIn(rec), time.Now()
					for _, hold := range holds {
						checkDeadlineAfter(t, hold.(map[string]any), sent, from, to)
					}
					return holds[0].(map[string]any)
				}
				atOnce := func(request func() *httptest.ResponseRecorder) map[string]any {
					t.Helper()
					time.Sleep(pause)
					sent := time.Now()
					rec := request()
					return check(rec, sent, time.Now())
				}

				holder := atOnce(func() *httptest.ResponseRecorder { return send(`"ttl":"1m"`) })
				fields := `"wait":"1m","request_id":"` + name + `","ttl":"1m"`
				if !oneShot {
					session := u.post(http.StatusOK, "sessions?ttl=1m")["session"]
					fields = fmt.Sprintf(`"wait":"1m","request_id":"%s","session":"%s"`, name, session)
				}
				var granted *httptest.ResponseRecorder
				var wg sync.WaitGroup
				sent := time.Now()
				wg.Go(func() { granted = send(fields) })
				eventually(t, "the request waits", func() bool { return a.waiting.Load() == 1 })
				waits := time.Now()
				time.Sleep(longWait)
				wantFields(t, do(t, a, http.MethodDelete, fmt.Sprint("/v1/sessions/", holder["session"]), ""), http.StatusOK, nil)
				wg.Wait()
				hold := check(granted, sent, waits)
				if after := hold["deadline_after_ms"].(float64); after < float64((time.Minute + longWait - pause/2).Milliseconds()) {
					t.Errorf("deadline_after_ms is %v; want the TTL from the end of the wait", after)
				}

				if again := atOnce(func() *httptest.ResponseRecorder { return send(fields) }); again["token"] != hold["token"] {
					t.Errorf("the repeated request returns %v; want the hold %v", again, hold)
				}
				atOnce(func() *httptest.ResponseRecorder {
					return do(t, a, http.MethodGet, fmt.Sprint("/v1/tickets/", hold["ticket"]), "")
				})
				atOnce(func() *httptest.ResponseRecorder {
					return do(t, a, http.MethodPost, fmt.Sprint("/v1/sessions/", hold["session"], "/keepalive"), "")
				})
			})
		}
	}
	sent := time.Now()
	entered := restUser{t, a}.post(http.StatusOK, "double-barriers/d/enter?count=1&id=p")
	checkDeadlineAfter(t, entered, sent, time.Now(), time.Now())
}
