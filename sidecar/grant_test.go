package sidecar

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A recipe is a request that acquires something. NAME stands for the name.
type recipe struct{ path, body string }

var recipes = map[string]recipe{
	"a lock":              {"locks/NAME/acquire", `{"wait":"10m"}`},
	"an empty request_id": {"locks/NAME/acquire", `{"wait":"10m","request_id":""}`},
	"an encoded slash":    {"locks/NAME%2Facquire?wait=10m&request_id=", ""},
	"several locks":       {"multilocks/acquire", `{"wait":"10m","names":["NAME","NAME/other"]}`},
	"permits":             {"semaphores/NAME/acquire", `{"wait":"10m","limit":1}`},
	"a campaign":          {"elections/NAME/campaign", `{"wait":"10m"}`},
}

func (r recipe) with(name string) (path, body string) {
	return "/v1/" + strings.ReplaceAll(r.path, "NAME", name), strings.ReplaceAll(r.body, "NAME", name)
}

// openAppSession returns the id of the sidecar's session.
func openAppSession(t *testing.T, app string) string {
	t.Helper()
	return requestOK(t, http.MethodPost, app+"/v1/sessions", "").string("session")
}

// countContenders returns the number of holds and waiters that the cluster has for a session.
func countContenders(t *testing.T, session string) int {
	t.Helper()
	n, _ := requestOK(t, http.MethodGet, member+"/v1/sessions/"+session+"/holds?consistency=linearizable", "").fields["total"].(float64)
	return int(n)
}

// takeSession makes a sidecar lose its session, which stays alive in the cluster.
func takeSession(t *testing.T, app, session string) {
	t.Helper()
	conn, _, err := websocket.Dial(t.Context(), member+wire.Path, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.CloseNow() })
	batch := wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})
	batch = wire.AppendFrame(batch, &wire.Frame{Kind: wire.Attach, ID: 2, Session: must(strconv.ParseUint(session, 16, 64)), TTLMS: 600_000})
	if err := conn.Write(t.Context(), websocket.MessageBinary, batch); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the sidecar has lost its session", func() bool {
		return requestOK(t, http.MethodGet, app+"/state", "").string("session") != session
	})
}

// relay forwards a request to the member, and calls meanwhile before it returns the response.
func relay(w http.ResponseWriter, r *http.Request, member http.Handler, meanwhile func()) {
	response := httptest.NewRecorder()
	member.ServeHTTP(response, r)
	meanwhile()
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	w.Write(response.Body.Bytes())
}

// The loss of another hold makes the sidecar ask for the new one. That read gets no answer, so the watch cannot start.
func TestGrantIsUndoneIfTheCallerLeavesBeforeTheWatchStarts(t *testing.T) {
	t.Parallel()
	for what, recipe := range recipes {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			answer, sendAnswer := context.WithCancel(t.Context())
			defer sendAnswer()
			var asked atomic.Bool
			path, body := recipe.with(testName(t, "n"))
			other := testName(t, "other")
			app := startPatient(t, func(f *wire.Frame) bool {
				isRead := f.Kind == wire.Queue || f.Kind == wire.Semaphore
				asked.CompareAndSwap(false, isRead)
				return !isRead
			}, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
				relay(w, r, member, func() {
					action := actionOf(r.URL.Path)
					if !strings.Contains(r.URL.Path, other) && (action == "acquire" || action == "campaign") {
						<-answer.Done()
					}
				})
			}, func(c *Config) { c.Limits.RetryTimeout = testTimeout })
			events := openStream(t, app+"/events")
			session := requestOK(t, post, app+"/v1/locks/"+other+"/acquire", "").string("session")
			conn := must(net.Dial("tcp", strings.TrimPrefix(app, "http://")))
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(testTimeout))
			fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
			eventually(t, "the member has granted it", func() bool { return countContenders(t, session) > 1 })
			forceRelease(t, other)
			events.next(t, Lost, other)
			sendAnswer()
			eventually(t, "the sidecar asks for the hold", asked.Load)
			conn.(*net.TCPConn).CloseWrite()
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil || resp.StatusCode != http.StatusServiceUnavailable {
				t.Fatalf("the response is %+v, %v; want 503", resp, err)
			}
			resp.Body.Close()
			eventually(t, "the grant is undone", func() bool { return countContenders(t, session) == 0 })
		})
	}
}

func TestWaitEndsWithTheSidecarsSession(t *testing.T) {
	t.Parallel()
	for what, recipe := range recipes {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			app := startSidecar(t).appURL
			path, body := recipe.with(testName(t, "n"))
			requestOK(t, http.MethodPost, startSidecar(t).appURL+path, body)
			session := openAppSession(t, app)
			answer := acquireInBackground(t, app+path, body)
			eventually(t, "the application waits", func() bool { return countContenders(t, session) > 0 })
			takeSession(t, app, session)
			checkProblem(t, <-answer, http.StatusGone, "session_lost")
			eventually(t, "the waiter has left", func() bool { return countContenders(t, session) == 0 })
		})
	}
}

func TestFormerSessionOnlyReleases(t *testing.T) {
	t.Parallel()
	app, name := startSidecar(t, func(c *Config) { c.Limits.MaxHolds = 1 }).appURL, testName(t, "l")
	lock := app + "/v1/locks/" + name
	first := requestOK(t, http.MethodPost, lock+"/enqueue", "")
	session, ticket := first.string("session"), app+"/v1/tickets/"+first.string("ticket")
	takeSession(t, app, session)
	requestOK(t, http.MethodPost, lock+"/next/acquire", "") // opens a new session, and reaches MaxHolds
	checkProblem(t, request(t, http.MethodGet, ticket, ""), http.StatusGone, "session_lost")
	for _, url := range []string{
		lock + "/keepalive?session=" + session,
		lock + "/other/acquire?request_id=mine&session=" + session,
		app + "/v1/double-barriers/" + name + "/barrier/enter?count=1&session=" + session,
		app + "/v1/sessions/" + session + "/keepalive",
	} {
		checkProblem(t, request(t, http.MethodPost, url, ""), http.StatusGone, "session_lost")
	}
	requestOK(t, http.MethodDelete, ticket, "")
	if n := countContenders(t, session); n != 0 {
		t.Errorf("the former session has %d holds; want none", n)
	}
}

// One of two locks is taken away, and the report of that overtakes the member's grant.
func TestHoldThatHasEndedIsNotDelivered(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	s := startTapped(t)
	s.beforeAnswer.Store("acquire", func() { s.takeAway(t, name+"/other") })
	path, body := recipes["several locks"].with(name)
	checkProblem(t, request(t, http.MethodPost, s.app+path, body), http.StatusGone, "hold_lost")
	waitUntilFree(t, name)
}

func TestHeadOfATicketStartsTheWatch(t *testing.T) {
	t.Parallel()
	r, name := startSidecar(t), testName(t, "l")
	requestOK(t, http.MethodPost, member+"/v1/locks/"+name+"/acquire?ttl=10m", "")
	place := request(t, http.MethodPost, r.appURL+"/v1/locks/"+name+"/enqueue", "")
	forceRelease(t, name)
	requestOK(t, http.MethodHead, r.appURL+"/v1/tickets/"+place.string("ticket")+"?wait=10m", "")
	if got, want := heldByRequests(t, r), fmt.Sprint("lock ", name, " ", place.token()); got != want {
		t.Errorf("holds = %q; want %q", got, want)
	}
}

// The application asks whether its failed acquire has taken the lock, while the sidecar still tries to undo it.
func TestKeepAliveDoesNotReturnAHoldThatIsBeingUndone(t *testing.T) {
	t.Parallel()
	var releases atomic.Int32
	app := startSidecarBehind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		switch action := actionOf(r.URL.Path); {
		case action == "acquire":
			member.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusInternalServerError)
		case action == "release" && releases.Add(1) == 1:
			w.WriteHeader(http.StatusInternalServerError)
		default:
			member.ServeHTTP(w, r)
		}
	}, func(c *Config) { c.Limits.RetryTimeout = testTimeout })
	lock := app + "/v1/locks/" + testName(t, "l")
	request(t, http.MethodPost, lock+"/acquire", "")
	checkProblem(t, request(t, http.MethodPost, lock+"/keepalive", ""), http.StatusConflict, "not_held")
}

func TestKeepAliveDoesNotReturnAHoldWhoseReleaseIsRepeated(t *testing.T) {
	t.Parallel()
	var releases atomic.Int32
	app := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if releases.Add(1) <= 2 { // the third comes after a pause
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		member.ServeHTTP(w, r)
	}, func(c *Config) { c.Limits.RetryTimeout = testTimeout })
	lock := app + "/v1/locks/" + testName(t, "l")
	token := requestOK(t, http.MethodPost, lock+"/acquire", "").token()
	request(t, http.MethodPost, fmt.Sprint(lock, "/release?token=", token), "")
	checkProblem(t, request(t, http.MethodPost, lock+"/keepalive", ""), http.StatusConflict, "not_held")
}

func TestHoldOfAnUnsettledAcquireReachesNoOtherRequest(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		query         string
		acquire, want int
	}{
		"the acquire fails":           {"", http.StatusInternalServerError, http.StatusConflict},
		"the reentrant acquire fails": {"?reentrant=true&owner=me", http.StatusInternalServerError, http.StatusConflict},
		"the acquire succeeds":        {"", http.StatusOK, http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			keptAlive, onKeepAlive := context.WithCancel(t.Context())
			defer onKeepAlive()
			app := startSidecarBehind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
				switch actionOf(r.URL.Path) {
				case "keepalive":
					member.ServeHTTP(w, r)
					time.AfterFunc(200*time.Millisecond, onKeepAlive) // the sidecar has time to pass the answer on
				case "acquire":
					answer := httptest.NewRecorder()
					member.ServeHTTP(answer, r)
					<-keptAlive.Done()
					w.WriteHeader(tt.acquire)
					_, _ = answer.Body.WriteTo(w)
				default:
					member.ServeHTTP(w, r)
				}
			}, func(c *Config) { c.Limits.RetryTimeout = testTimeout })
			lock := testName(t, "l")
			acquired := acquireInBackground(t, app+"/v1/locks/"+lock+"/acquire"+tt.query, "")
			eventually(t, "the lock is granted", func() bool { return holderToken(t, lock) != 0 })
			got := request(t, http.MethodPost, app+"/v1/locks/"+lock+"/keepalive", "")
			<-acquired
			if held := holderToken(t, lock) != 0; got.status != tt.want || held != (tt.want == http.StatusOK) {
				t.Errorf("the keepalive returned %d %v, and the lock is held: %t; want %d", got.status, got.fields, held, tt.want)
			}
		})
	}
}

// The holder may be another thread of the application.
func TestForcedReleaseThroughTheSidecarIsALoss(t *testing.T) {
	t.Parallel()
	app, name := startSidecar(t).appURL, testName(t, "l")
	events := openStream(t, app+"/events")
	for range 10 { // the response and the member's report arrive in either order
		requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/acquire", "")
		requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/release?force=true", "")
		events.next(t, Lost, name)
	}
}

// A crashed sidecar leaves its session behind. Here a client with its identity has that session.
func TestRestartedSidecarNeitherRenewsNorHandsOutWhatItsPredecessorHad(t *testing.T) {
	t.Parallel()
	app, other := startSidecar(t).appURL, startSidecar(t).appURL
	before := must(sdk.Dial(t.Context(), []string{member}, sdk.WithProgram(identityAt(strings.TrimPrefix(app, "http://")))))
	defer before.Close(t.Context())
	session, lock := must(before.OpenSession(t.Context())).ID().String(), "/v1/locks/"+testName(t, "l")
	ticket := "/v1/tickets/" + requestOK(t, http.MethodPost, member+lock+"/acquire?session="+session, "").string("ticket")

	checkProblem(t, request(t, http.MethodGet, app+ticket, ""), http.StatusGone, "session_lost")
	for _, path := range []string{lock + "/enqueue?session=" + session, "/v1/sessions/" + session + "/keepalive"} {
		checkProblem(t, request(t, http.MethodPost, app+path, ""), http.StatusGone, "session_lost")
	}
	requestOK(t, http.MethodGet, other+ticket, "")
	requestOK(t, http.MethodDelete, app+ticket, "")
}

// The member returns either of the session's two holds of the lock.
func TestKeepAliveOfAReaderDoesNotWaitForAnotherThread(t *testing.T) {
	t.Parallel()
	app := startSidecar(t).appURL
	for i := range 6 {
		name := testName(t, fmt.Sprint(i))
		requestOK(t, http.MethodPost, member+"/v1/locks/"+name+"z/acquire?ttl=1m", "")
		token := requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/acquire?mode=read", "").token()
		acquireInBackground(t, app+"/v1/multilocks/acquire", fmt.Sprintf(`{"names":[%q,"%[1]sz"],"mode":"read","wait":"10m"}`, name))
		eventually(t, "the other thread waits", func() bool {
			return requestOK(t, http.MethodGet, member+"/v1/locks/"+name+"z", "").fields["waiting"] == 1.0
		})
		if got := requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/keepalive", "").token(); got != token {
			t.Errorf("the keepalive returns the token %d; want %d", got, token)
		}
	}
}

func TestReleaseInTheApplicationsOwnSessionGetsNoTokenOfTheSidecar(t *testing.T) {
	t.Parallel()
	lock := startSidecar(t).appURL + "/v1/locks/" + testName(t, "l")
	own := requestOK(t, http.MethodPost, member+"/v1/sessions?ttl=1m", "").string("session")
	requestOK(t, http.MethodPost, lock+"/acquire?mode=read", "")
	requestOK(t, http.MethodPost, lock+"/acquire?mode=read&session="+own, "")
	requestOK(t, http.MethodPost, lock+"/release?session="+own, "")
}

func TestOwnSessionIsRenewedAtAnOverloadedMember(t *testing.T) {
	t.Parallel()
	session := requestOK(t, http.MethodPost, member+"/v1/sessions?ttl=1m", "").string("session")
	app := startSidecarBehind(t, session, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(http.StatusTooManyRequests)
	})
	requestOK(t, http.MethodPost, app+"/v1/sessions/"+session+"/keepalive", "")
}

// The first attempt gets the hold, but its answer is lost. The second finds the hold again.
func TestGrantKeepsTheDeadlineAfterOfTheAnsweredAttempt(t *testing.T) {
	t.Parallel()
	field := regexp.MustCompile(`"deadline_after_ms":\d+`)
	for what, recipe := range recipes {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			var attempts atomic.Int64
			var answered atomic.Value
			app := startSidecarBehind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
				if action := actionOf(r.URL.Path); action != "acquire" && action != "campaign" {
					member.ServeHTTP(w, r)
					return
				}
				response := httptest.NewRecorder()
				member.ServeHTTP(response, r)
				if attempts.Add(1) == 1 {
					breakStream()
				}
				// A figure that the sidecar cannot compute shows that it passes the member's on.
				body := field.ReplaceAllString(response.Body.String(), `"deadline_after_ms":1234`)
				answered.Store(body)
				w.WriteHeader(response.Code)
				fmt.Fprint(w, body)
			}, func(c *Config) { c.TTL, c.Limits.RetryTimeout = 10*time.Minute, testTimeout })
			path, body := recipe.with(testName(t, "n"))
			got := requestOK(t, http.MethodPost, app+path, body)
			if !field.MatchString(got.text) || got.text != answered.Load() {
				t.Errorf("the application gets %s; want the member's response with deadline_after_ms, %v", got.text, answered.Load())
			}
		})
	}
}
