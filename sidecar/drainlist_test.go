package sidecar

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// useSession makes the sidecar open its session, and returns it empty.
func useSession(t *testing.T, r *testSidecar) string {
	t.Helper()
	hold := requestOK(t, post, r.appURL+"/v1/locks/"+testName(t, "first")+"/acquire", "")
	requestOK(t, del, r.appURL+"/v1/tickets/"+hold.string("ticket"), "")
	return hold.string("session")
}

// claimSession waits until the sidecar holds its configured lock, and returns the session.
func claimSession(t *testing.T, r *testSidecar, name string) string {
	t.Helper()
	waitUntilHeld(t, r.statusURL+"/held")
	holder, _ := requestOK(t, get, member+"/v1/locks/"+name+"?consistency=linearizable", "").fields["holder"].(map[string]any)
	return fmt.Sprint(holder["session"])
}

func TestDrainWaitsForContendersThatOnlyTheClusterKnows(t *testing.T) {
	t.Parallel()
	var lists atomic.Int64
	counting := behind(t, "/holds", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		lists.Add(1)
		member.ServeHTTP(w, r)
	})
	claimed, name := testName(t, "claim"), testName(t, "l")
	r, busy := startDoubtingSidecar(t, time.Hour, counting, withClaims(Claim{Kind: Lock, Name: claimed}))
	session := claimSession(t, r, claimed)
	other := requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=1h", "")
	own := request(t, post, member+"/v1/locks/"+name+"/enqueue?session="+session, "")
	busy.Store(true)
	for _, ending := range []response{other, own} { // first it waits, and then it holds
		before := lists.Load()
		eventually(t, "the sidecar asks again", func() bool { return lists.Load() > before+2 })
		if n := countContenders(t, session); n != 1 {
			t.Fatalf("the session has %d contenders; want 1", n)
		}
		requestOK(t, del, member+"/v1/tickets/"+ending.string("ticket"), "")
	}
	busy.Store(false)
	if next := claimSession(t, r, claimed); next == session {
		t.Errorf("the recovered application has the former session %s", session)
	}
}

func TestRetryAtAMemberAfterTheListKeepsItsHold(t *testing.T) {
	t.Parallel()
	for name, learnSession := range map[string]func(t *testing.T, r *testSidecar, claimed string) string{
		"fetched":       func(t *testing.T, r *testSidecar, _ string) string { return openAppSession(t, r.appURL) },
		"from a hold":   func(t *testing.T, r *testSidecar, _ string) string { return useSession(t, r) },
		"from a member": claimSession,
		"from the state": func(t *testing.T, r *testSidecar, _ string) string {
			return requestOK(t, get, r.appURL+"/state", "").string("session")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			claimed, lock := testName(t, "claim"), testName(t, "l")
			var once sync.Once // the sidecar repeats the read when its stream changes, and must get the same empty list
			list := httptest.NewRecorder()
			lateRetry := behind(t, "/holds", func(w http.ResponseWriter, r *http.Request, proxy http.Handler) {
				once.Do(func() {
					proxy.ServeHTTP(list, r.WithContext(t.Context()))
					send(t.Context(), post, member+"/v1/locks/"+lock+"/acquire?request_id=mine&session="+path.Base(path.Dir(r.URL.Path)), "")
				})
				w.Write(list.Body.Bytes())
			})
			patient := func(c *Config) { c.Limits.StopTimeout = time.Hour } // so that only the list ends the drain
			r, _ := startDoubtingSidecar(t, time.Hour, lateRetry, withClaims(Claim{Kind: Lock, Name: claimed}), patient)
			waitUntilHeld(t, r.statusURL+"/held")
			session := learnSession(t, r, claimed)
			stopInBackground(t, r)()
			eventually(t, "the retry has its hold", func() bool { return countContenders(t, session) == 1 })
		})
	}
}

func TestEmptySessionDelaysNoExit(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, func(c *Config) { c.TTL, c.Limits.StopTimeout = time.Hour, time.Hour })
	session := openAppSession(t, r.appURL)
	stopInBackground(t, r)()
	requestOK(t, get, member+"/v1/sessions/"+session, "")
}

func TestFailedListDelaysNothing(t *testing.T) {
	t.Parallel()
	for name, respond := range map[string]http.HandlerFunc{
		"unknown": func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusNotFound, "unknown_route", "", "") },
		"overloaded": func(w http.ResponseWriter, _ *http.Request) {
			refuse(w, http.StatusTooManyRequests, "too_many_requests", "", "")
		},
		"silent": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			failing := behind(t, "/holds", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { respond(w, r) })
			claimed := testName(t, "claim")
			r, busy := startDoubtingSidecar(t, time.Hour, failing, withClaims(Claim{Kind: Lock, Name: claimed}), func(c *Config) {
				c.Limits.StopTimeout, c.Limits.RetryTimeout = time.Hour, time.Hour
			})
			first := claimSession(t, r, claimed)
			busy.Store(true)
			waitUntilFree(t, claimed)
			busy.Store(false)
			second := claimSession(t, r, claimed)
			stopInBackground(t, r)()
			for _, session := range []string{first, second} {
				requestOK(t, get, member+"/v1/sessions/"+session, "")
			}
		})
	}
}

func TestUndoDelaysNoExitAfterAFailedList(t *testing.T) {
	t.Parallel()
	acquiring := make(chan struct{})
	noteAcquire := sync.OnceFunc(func() { close(acquiring) })
	r := startSidecar(t, behind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		switch path.Base(r.URL.Path) {
		case "acquire":
			noteAcquire()
			fallthrough
		case "release", "holds":
			refuse(w, http.StatusServiceUnavailable, "uncertain", "", "")
		default:
			member.ServeHTTP(w, r)
		}
	}), func(c *Config) { c.TTL, c.Limits.StopTimeout, c.Limits.RetryTimeout = time.Hour, time.Hour, time.Hour })
	acquired := acquireInBackground(t, r.appURL+"/v1/locks/"+testName(t, "l")+"/acquire", "")
	<-acquiring
	stopInBackground(t, r)()
	if resp := <-acquired; resp.status != http.StatusConflict {
		t.Errorf("the acquire gets %d %s; want 409", resp.status, resp.text)
	}
}

func TestPartialListForbidsTheClose(t *testing.T) {
	t.Parallel()
	partial := behind(t, "/holds", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		fmt.Fprint(w, `{"holds":[],"total":1,"revision":7}`)
	})
	claimed, name := testName(t, "claim"), testName(t, "l")
	r, _ := startDoubtingSidecar(t, time.Hour, partial, withClaims(Claim{Kind: Lock, Name: claimed}))
	requestOK(t, post, member+"/v1/locks/"+name+"/acquire?session="+claimSession(t, r, claimed), "")
	if stopInBackground(t, r)(); holderToken(t, name) == 0 {
		t.Error("the lock that the list has left out is free after the stop")
	}
}

func TestDrainLetsTheReleaseOfAnUnwatchedHoldRespond(t *testing.T) {
	t.Parallel()
	slowResponse := behind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		response := httptest.NewRecorder()
		member.ServeHTTP(response, r)
		time.Sleep(listTimeout + 2*listInterval)
		response.Body.WriteTo(w)
	})
	r := startSidecar(t, slowResponse, func(c *Config) { c.TTL, c.Limits.StopTimeout = time.Hour, time.Hour })
	lock := "/v1/locks/" + testName(t, "l")
	token := requestOK(t, post, member+lock+"/acquire?session="+useSession(t, r), "").token()
	defer stopInBackground(t, r)()
	waitUntilOrphaned(t, r)
	requestOK(t, post, fmt.Sprint(r.appURL, lock, "/release?token=", token), "")
}

func TestDrainLetsAReleaseRespondAfterAFailedList(t *testing.T) {
	t.Parallel()
	releasing, listed := make(chan struct{}), make(chan struct{})
	noteRelease, noteList := sync.OnceFunc(func() { close(releasing) }), sync.OnceFunc(func() { close(listed) })
	r := startSidecar(t, behind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		switch path.Base(r.URL.Path) {
		case "holds":
			noteList()
			http.NotFound(w, r)
			return
		case "release":
			noteRelease()
			<-listed
			time.Sleep(listTimeout + 2*listInterval)
		}
		member.ServeHTTP(w, r)
	}), func(c *Config) { c.TTL, c.Limits.StopTimeout, c.Limits.RetryTimeout = time.Hour, time.Hour, time.Hour })
	defer noteList()
	lock := "/v1/locks/" + testName(t, "l")
	token := requestOK(t, post, member+lock+"/acquire?session="+useSession(t, r), "").token()
	released := acquireInBackground(t, fmt.Sprint(r.appURL, lock, "/release?token=", token), "")
	<-releasing
	stopInBackground(t, r)()
	if resp := <-released; resp.status != http.StatusOK {
		t.Errorf("the release gets %d %s; want 200", resp.status, resp.text)
	}
}

// holdInOwnSession takes a lock at a member, and returns the path of a release that the sidecar can retry.
func holdInOwnSession(t *testing.T, name string) string {
	t.Helper()
	lock, id := "/v1/locks/"+testName(t, name), "&request_id="+rand.Text()
	hold := requestOK(t, post, member+lock+"/acquire?ttl=1h"+id, "")
	return lock + "/release?session=" + hold.string("session") + id
}

func TestDrainLetsAReleaseRespondAfterTheLossOfTheSession(t *testing.T) {
	t.Parallel()
	began, stopping := make(chan struct{}), make(chan struct{})
	noteRelease, noteStop := sync.OnceFunc(func() { close(began) }), sync.OnceFunc(func() { close(stopping) })
	r := startSidecar(t, behind(t, "/release", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		noteRelease()
		<-stopping
		time.Sleep(2 * listInterval)
		member.ServeHTTP(w, r)
	}), func(c *Config) { c.TTL, c.Limits.StopTimeout, c.Limits.RetryTimeout = time.Hour, time.Hour, time.Hour })
	defer noteStop()
	session := openAppSession(t, r.appURL)
	released := acquireInBackground(t, r.appURL+holdInOwnSession(t, "l"), "")
	<-began
	requestOK(t, del, member+"/v1/sessions/"+session, "")
	eventually(t, "the sidecar has lost its session", func() bool {
		return requestOK(t, get, r.appURL+"/state", "").string("session") != session
	})
	noteStop()
	stopInBackground(t, r)()
	if resp := <-released; resp.status != http.StatusOK {
		t.Errorf("the release gets %d %s; want 200", resp.status, resp.text)
	}
}

func TestDrainLetsAReleaseRespondThatWaitsForASession(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	beforeOutage, cut := context.WithCancel(t.Context())
	defer cut()
	r := startSidecar(t, behind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		switch {
		case beforeOutage.Err() == nil:
			member.ServeHTTP(w, r.WithContext(beforeOutage))
		case down.Load():
			refuse(w, http.StatusServiceUnavailable, "unavailable", "", "")
		default:
			member.ServeHTTP(w, r)
		}
	}), func(c *Config) { c.TTL, c.Limits.StopTimeout, c.Limits.RetryTimeout = time.Hour, time.Hour, time.Hour })
	session := openAppSession(t, r.appURL)
	requestOK(t, del, member+"/v1/sessions/"+session, "")
	eventually(t, "the sidecar has lost its session", func() bool {
		return requestOK(t, get, r.appURL+"/state", "").string("session") != session
	})
	down.Store(true)
	cut()
	eventually(t, "the sidecar reaches no member", func() bool {
		return request(t, get, r.statusURL+"/readyz", "").string("status") == "unreachable"
	})
	released := acquireInBackground(t, r.appURL+holdInOwnSession(t, "l"), "")
	time.Sleep(time.Second) // nothing shows that the release has begun to wait
	r.beginStop()
	down.Store(false)
	stopInBackground(t, r)()
	if resp := <-released; resp.status != http.StatusOK {
		t.Errorf("the release gets %d %s; want 200", resp.status, resp.text)
	}
}

func TestDrainLetsAReleaseRespondThatBeginsWhileItWaits(t *testing.T) {
	t.Parallel()
	first, second := holdInOwnSession(t, "first"), holdInOwnSession(t, "second")
	firstBegan, secondBegan, listed := make(chan struct{}), make(chan struct{}), make(chan struct{})
	noteFirst, noteSecond := sync.OnceFunc(func() { close(firstBegan) }), sync.OnceFunc(func() { close(secondBegan) })
	noteList := sync.OnceFunc(func() { close(listed) })
	r := startSidecar(t, behind(t, "", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		switch {
		case path.Base(r.URL.Path) == "holds":
			noteList()
			http.NotFound(w, r)
			return
		case strings.HasPrefix(first, r.URL.Path):
			noteFirst()
			<-secondBegan
		case strings.HasPrefix(second, r.URL.Path):
			noteSecond()
			time.Sleep(2 * listInterval) // so that the first release responds first
		}
		member.ServeHTTP(w, r)
	}), func(c *Config) { c.TTL, c.Limits.StopTimeout, c.Limits.RetryTimeout = time.Hour, time.Hour, time.Hour })
	defer noteSecond()
	released := acquireInBackground(t, r.appURL+first, "")
	<-firstBegan
	defer stopInBackground(t, r)()
	<-listed
	time.Sleep(listTimeout + 2*listInterval) // the drain gives up the list, and begins its wait
	requestOK(t, post, r.appURL+second, "")
	if resp := <-released; resp.status != http.StatusOK {
		t.Errorf("the first release gets %d %s; want 200", resp.status, resp.text)
	}
}

func TestWaiterThatIsGrantedAtAMemberAfterTheListKeepsItsHold(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	first := requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=1h", "").string("ticket")
	r, busy := startDoubtingSidecar(t, time.Hour, behind(t, "/holds", func(w http.ResponseWriter, r *http.Request, proxy http.Handler) {
		list := httptest.NewRecorder()
		proxy.ServeHTTP(list, r)
		send(t.Context(), del, member+"/v1/tickets/"+first, "")
		list.Body.WriteTo(w)
	}))
	ticket := request(t, post, r.appURL+"/v1/locks/"+name+"/enqueue", "").string("ticket")
	busy.Store(true)
	waitUntilOrphaned(t, r)
	requestOK(t, get, member+"/v1/tickets/"+ticket+"?wait=1m", "")
}
