package sidecar

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestLateAttemptOfTheSidecarAcquiresNothing(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ route, take, give string }{
		{"locks", "acquire", "release?TOKEN"},
		{"double-barriers", "enter?count=1&id=me", "leave?id=me"},
	} {
		delayed := make(chan string, 1)
		action, _, _ := strings.Cut(tt.take, "?")
		app := startSidecarBehind(t, action, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
			select {
			case delayed <- r.URL.RequestURI():
				breakStream()
			default:
				member.ServeHTTP(w, r)
			}
		})
		name := app + "/v1/" + tt.route + "/" + testName(t, tt.route) + "/"
		taken := requestOK(t, http.MethodPost, name+tt.take, "")
		requestOK(t, http.MethodPost, name+strings.Replace(tt.give, "?TOKEN", taken.tokenQuery(), 1), "")
		checkProblem(t, request(t, http.MethodPost, member+<-delayed, ""), http.StatusConflict, "request_ended")
	}
}

// The member refuses the second attempt, but its response is lost. So the third finds that the request has ended.
func TestLostRefusalIsAFailureThatTheApplicationCanRetry(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int64
	app := startSidecarBehind(t, "acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if attempts.Add(1) > 2 {
			member.ServeHTTP(w, r)
			return
		}
		member.ServeHTTP(httptest.NewRecorder(), r)
		refuse(w, http.StatusServiceUnavailable, "uncertain", "the leader has changed", "")
	}, func(c *Config) { c.Limits.RetryTimeout = testTimeout })
	lock := "/v1/locks/" + testName(t, "l")
	holder := requestOK(t, http.MethodPost, member+lock+"/acquire?ttl=10m", "")

	got := request(t, http.MethodPost, app+lock+"/acquire?wait=1s", "")
	checkProblem(t, got, http.StatusServiceUnavailable, "uncertain")
	if !strings.Contains(got.text, "the leader has changed") {
		t.Errorf("acquire = %s; want the reason why the response was lost", got.text)
	}
	requestOK(t, http.MethodPost, member+lock+"/release?session="+holder.string("session"), "")
	requestOK(t, http.MethodPost, app+lock+"/acquire", "")
}

// The member does each release, but the first answer is lost.
func TestSidecarRepeatsOnlyReleasesThatEndOneAcquire(t *testing.T) {
	t.Parallel()
	var lose atomic.Bool
	app := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if !lose.Swap(false) {
			member.ServeHTTP(w, r)
			return
		}
		member.ServeHTTP(httptest.NewRecorder(), r)
		refuse(w, http.StatusServiceUnavailable, "uncertain", "the answer is lost", "")
	})
	lock := app + "/v1/locks/" + testName(t, "l")
	plain := requestOK(t, http.MethodPost, lock+"/acquire", "")
	lose.Store(true)
	requestOK(t, http.MethodPost, lock+"/release"+plain.tokenQuery(), "")

	outer := requestOK(t, http.MethodPost, lock+"/acquire?reentrant=true", "")
	requestOK(t, http.MethodPost, lock+"/acquire?reentrant=true", "")
	lose.Store(true)
	if a := request(t, http.MethodPost, lock+"/release"+outer.tokenQuery(), ""); a.string("code") != "uncertain" {
		t.Errorf("the inner release = %s; want uncertain", a.text)
	}
	if a := requestOK(t, http.MethodPost, lock+"/keepalive", ""); a.token() != outer.token() {
		t.Errorf("keepalive = %s; want the outer hold", a.text)
	}
}

// The member does each release, but the first answer is lost.
func TestEachHoldDecidesWhetherItsReleaseByTokenIsRepeated(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		before, acquire string
		maxHolds, want  int
	}{
		"reentrant is false":              {"b/acquire", "reentrant=false", 9, http.StatusOK},
		"another lock is reentrant":       {"b/acquire?reentrant=true", "", 9, http.StatusOK},
		"another reader is reentrant":     {"a/acquire?reentrant=true&mode=read", "mode=read", 9, http.StatusOK},
		"a plain hold is not watched":     {"b/acquire?reentrant=true", "reentrant=false", 1, http.StatusOK},
		"a reentrant hold is not watched": {"b/acquire", "reentrant=true", 1, http.StatusServiceUnavailable},
		"a plain hold in another session": {"b/acquire", "session=", 9, http.StatusOK},
		"the hold is in another session":  {"b/acquire", "reentrant=true&session=", 9, http.StatusServiceUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var releases atomic.Int32
			at := startSidecarBehind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
				if releases.Add(1) == 1 {
					member.ServeHTTP(httptest.NewRecorder(), r)
					breakStream()
				}
				member.ServeHTTP(w, r)
			}, withMaxHolds(tt.maxHolds)) + "/v1/locks/" + testName(t, "")
			if strings.HasSuffix(tt.acquire, "session=") {
				tt.acquire += requestOK(t, http.MethodPost, member+"/v1/sessions?ttl=10m", "").string("session")
			}
			requestOK(t, http.MethodPost, at+tt.before, "")
			hold := requestOK(t, http.MethodPost, at+"a/acquire?"+tt.acquire, "")
			release := fmt.Sprint(at, "a/release?token=", hold.token(), "&session=", hold.string("session"))
			if got := request(t, http.MethodPost, release, ""); got.status != tt.want {
				t.Errorf("the release = %d %s; want %d", got.status, got.text, tt.want)
			}
		})
	}
}

// withMaxHolds also shortens the stop, which waits for holds beyond that limit.
func withMaxHolds(n int) func(*Config) {
	return func(c *Config) { c.Limits.MaxHolds, c.Limits.StopTimeout = n, 250*time.Millisecond }
}
