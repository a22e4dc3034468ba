package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The first attempt takes effect, but its response is lost. The second attempt and the first undo fail.
func TestFailedRequestIsUndone(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ route, take string }{
		{"locks", "acquire"},
		{"elections", "campaign"},
		{"semaphores", "acquire?limit=1"},
		{"double-barriers", "enter?count=1"},
	} {
		action, _, _ := strings.Cut(tt.take, "?")
		for _, status := range []int{http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusForbidden} {
			name := testName(t, tt.route+"/"+strings.ReplaceAll(http.StatusText(status), " ", ""))
			var mu sync.Mutex // the sidecar repeats a request that is slow
			var attempts, undos int
			undone := make(chan int, 1)
			app := startSidecarBehind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
				if r.Method != http.MethodPost {
					member.ServeHTTP(w, r)
					return
				}
				mu.Lock()
				defer mu.Unlock()
				isAttempt := strings.HasSuffix(r.URL.Path, action)
				if isAttempt {
					attempts++
				} else {
					undos++
				}
				response := httptest.NewRecorder()
				switch {
				case isAttempt && attempts == 1:
					member.ServeHTTP(response, r)
					breakStream()
				case isAttempt, undos == 1:
					w.WriteHeader(status)
				default:
					member.ServeHTTP(response, r)
					w.WriteHeader(response.Code)
					_, _ = response.Body.WriteTo(w)
					if len(undone) == 0 && r.Context().Err() == nil { // else the sidecar has given up this slow copy
						undone <- response.Code
					}
				}
			})
			path := "/v1/" + tt.route + "/" + name
			if resp, _ := send(t.Context(), http.MethodPost, app+path+"/"+tt.take, ""); resp.status != status {
				t.Errorf("%s: the application gets %d; want %d", path, resp.status, status)
			}
			eventually(t, path+" is undone", func() bool { return len(undone) == 1 })
			if code := <-undone; code != http.StatusOK {
				t.Errorf("%s: the member answers the undo with %d; want 200", path, code)
			}
		}
	}
}

// The sidecar's keepalives confirm its holds, and find this one missing while the response to its release is delayed.
func TestSlowReleaseIsNoLoss(t *testing.T) {
	t.Parallel()
	delay, deliver := context.WithCancel(t.Context())
	defer deliver()
	app := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		response := httptest.NewRecorder()
		member.ServeHTTP(response, r)
		<-delay.Done()
		w.Write(response.Body.Bytes())
	}, func(c *Config) { c.TTL = 6 * time.Second })
	name := testName(t, "lock")
	events := openStream(t, app+"/events")
	hold := requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/acquire", "")
	released := make(chan error, 1)
	go func() {
		_, err := send(t.Context(), http.MethodPost, app+"/v1/locks/"+name+"/release"+hold.tokenQuery(), "")
		released <- err
	}()
	eventually(t, "the hold is found missing", func() bool {
		return !strings.Contains(requestOK(t, http.MethodGet, app+"/state", "").text, `"held"`)
	})
	deliver()
	if err := <-released; err != nil {
		t.Fatal(err)
	}
	next := requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/acquire", "").token()
	forceRelease(t, name)
	if e := events.next(t, Lost, name); e.Token != next {
		t.Errorf("the first loss is %+v; want that of token %d", e, next)
	}
}

func TestReleaseThatNamesItsHoldOutlastsAFailureAndItsCaller(t *testing.T) {
	t.Parallel()
	for _, callerLeaves := range []bool{false, true} {
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		var releases atomic.Int32
		app := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
			switch {
			case releases.Add(1) > 1:
				member.ServeHTTP(w, r)
			case callerLeaves:
				leave()
				<-r.Context().Done()
			default:
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		name := testName(t, fmt.Sprint(callerLeaves))
		token := requestOK(t, http.MethodPost, app+"/v1/locks/"+name+"/acquire", "").token()
		if resp, _ := send(ctx, http.MethodPost, fmt.Sprint(app, "/v1/locks/", name, "/release?token=", token), ""); !callerLeaves {
			checkProblem(t, resp, http.StatusServiceUnavailable, "uncertain")
		}
		waitUntilFree(t, name)
	}
}

// The codes unavailable and too_many_requests promise that nothing was done.
func TestOutcomeIsUncertainAfterAnyAttemptInDoubt(t *testing.T) {
	t.Parallel()
	status := map[string]int{"too_many_requests": http.StatusTooManyRequests}
	for _, tt := range []struct{ first, later, want string }{
		{"unavailable", "unavailable", "unavailable"},
		{"uncertain", "unavailable", "uncertain"},
		{"uncertain", "too_many_requests", "uncertain"},
	} {
		var attempts atomic.Int32
		app := startSidecarBehind(t, "/acquire", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			code := tt.later
			if attempts.Add(1) == 1 {
				code = tt.first
			}
			refuse(w, cmp.Or(status[code], http.StatusServiceUnavailable), code, "a test", "")
		}, func(c *Config) { c.Limits.RetryTimeout = time.Second })
		eventually(t, "the sidecar has a session", func() bool { return request(t, http.MethodPost, app+"/v1/sessions", "").status == http.StatusOK })
		checkProblem(t, request(t, http.MethodPost, app+"/v1/locks/l/acquire?request_id=mine", ""), http.StatusServiceUnavailable, tt.want)
	}
}

func TestParticipantsBehindOneSidecarLeaveTogether(t *testing.T) {
	t.Parallel()
	at := startSidecar(t).appURL + "/v1/double-barriers/" + testName(t, "d")
	for _, action := range []string{"enter", "leave"} {
		var participants sync.WaitGroup
		for i, id := range []string{"a", "b"} {
			body := fmt.Sprintf(`{"id":%q,"wait":"1m"}`, id)
			if action == "enter" {
				body = strings.Replace(body, "{", `{"count":2,`, 1)
			}
			participants.Go(func() {
				if resp, err := send(t.Context(), http.MethodPost, at+"/"+action, body); err != nil || resp.status != http.StatusOK {
					t.Errorf("%s of %s = %s, %v", action, id, resp.text, err)
				}
			})
			if i == 0 {
				<-time.After(200 * time.Millisecond) // the first one waits then, unless the machine is slow
			}
		}
		participants.Wait()
	}
}

func TestReleasesInTheBackgroundAreLimited(t *testing.T) {
	t.Parallel()
	var fail atomic.Bool
	app := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if fail.Load() {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		member.ServeHTTP(w, r)
	}, func(c *Config) { c.Limits.MaxRequests = 2 })
	at := app + "/v1/locks/" + testName(t, "l")
	fail.Store(true)
	for i := range 3 {
		token := requestOK(t, http.MethodPost, fmt.Sprint(at, i, "/acquire"), "").token()
		for range 3 { // the copies count once
			resp := request(t, http.MethodPost, fmt.Sprint(at, i, "/release?token=", token), "")
			checkProblem(t, resp, http.StatusServiceUnavailable, "uncertain")
		}
	}
	checkProblem(t, request(t, http.MethodPost, at+"/acquire", ""), http.StatusTooManyRequests, "too_many_requests")
	fail.Store(false)
	eventually(t, "an acquire succeeds", func() bool { return request(t, http.MethodPost, at+"/acquire", "").status == http.StatusOK })
}

func TestWaitersKeepOutNeitherKeepAlivesNorTheRelease(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	app := startSidecar(t, func(c *Config) { c.Limits.MaxRequests = 2 }).appURL
	lock := app + "/v1/locks/" + name
	hold := requestOK(t, http.MethodPost, lock+"/acquire", "")
	for want := 1.0; want <= 2; want++ {
		acquireInBackground(t, lock+"/acquire?wait=10m", "")
		eventually(t, "a thread waits", func() bool {
			return requestOK(t, http.MethodGet, member+"/v1/locks/"+name, "").fields["waiting"] == want
		})
	}
	requestOK(t, post, lock+"/keepalive", "")
	requestOK(t, post, app+"/v1/sessions/"+hold.string("session")+"/keepalive", "")
	requestOK(t, get, app+"/v1/tickets/"+hold.string("ticket"), "")
	checkProblem(t, request(t, get, app+"/v1/tickets/"+hold.string("ticket")+"?wait=1m", ""), http.StatusTooManyRequests, "too_many_requests")
	requestOK(t, http.MethodPost, fmt.Sprint(lock, "/release?token=", hold.token()), "")
}

func TestOnlyAMembersResponseSettlesARequest(t *testing.T) {
	t.Parallel()
	var status atomic.Int64
	var streams balancer
	gateway := startGateway(t, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if code := status.Load(); code != 0 {
			http.Error(w, `{"message":"no route"}`, int(code))
			return
		}
		streams.handle(w, r, member)
	})
	app := startSidecar(t, withEndpoints(gateway), func(c *Config) { c.TTL, c.Limits.RetryTimeout = time.Hour, 300*time.Millisecond }).appURL
	for _, code := range []int64{http.StatusOK, http.StatusFound, http.StatusForbidden, http.StatusNotFound} {
		name := testName(t, fmt.Sprint(code))
		lock := app + "/v1/locks/" + name
		eventually(t, "the lock is held", func() bool { return request(t, post, lock+"/acquire?request_id=mine", "").status == http.StatusOK })
		status.Store(code)
		streams.endStreams()
		checkProblem(t, request(t, post, lock+"/keepalive", ""), http.StatusServiceUnavailable, "unavailable")
		checkProblem(t, request(t, post, lock+"/release?request_id=mine", ""), http.StatusServiceUnavailable, "uncertain")
		if got := request(t, post, lock+"/other/acquire", ""); got.status < http.StatusBadRequest {
			t.Errorf("an acquire that no member has seen = %d %s", got.status, got.text)
		}
		status.Store(0)
		waitUntilFree(t, name)
	}
}

func TestRefusedRequestOfACallerThatHasLeftNeedsNoUndo(t *testing.T) {
	t.Parallel()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	undoing, beginUndo := context.WithCancel(t.Context())
	defer beginUndo()
	var last atomic.Pointer[time.Time]
	app := startSidecarBehind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		switch actionOf(r.URL.Path) {
		case "acquire":
			leave()
			<-undoing.Done()
		case "release":
			last.Store(new(time.Now()))
			beginUndo()
		default:
			member.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(http.StatusForbidden)
	})
	_, _ = send(ctx, http.MethodPost, app+"/v1/locks/"+testName(t, "l")+"/acquire?request_id=", "") // the caller leaves
	eventually(t, "the sidecar begins its undo", func() bool { return undoing.Err() != nil })
	eventually(t, "the sidecar sends no more releases", func() bool { return time.Since(*last.Load()) > maxUndoDelay+time.Second })
}

// A second forced release would take the lock from the next holder.
func TestRequestThatCannotBeRepeatedIsSentOnceIfItsConnectionBreaks(t *testing.T) {
	t.Parallel()
	var copies atomic.Int32
	app := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if copies.Add(1) == 1 {
			breakStream()
		}
		member.ServeHTTP(w, r)
	})
	resp := request(t, http.MethodPost, app+"/v1/locks/"+testName(t, "l")+"/release?force=true", "")
	checkProblem(t, resp, http.StatusServiceUnavailable, "uncertain")
}
