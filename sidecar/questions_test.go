package sidecar

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// The application has not got the hold that the member's answer shows, as during each hand-over between two of its threads.
func TestAnotherHoldOfTheSessionIsNoGrant(t *testing.T) {
	t.Parallel()
	b, path := &balancer{}, "/v1/locks/"+testName(t, "l")
	app := startSidecarBehind(t, "", b.handle)
	session := requestOK(t, post, app+path+"-other/acquire?wait=10m", "").string("session")
	token := requestOK(t, post, member+path+"/acquire?session="+session, "").token()
	before, asked := b.acquires.Load(), b.keepAlives.Load()
	answer := acquireInBackground(t, app+path+"/acquire?wait=10m", "")
	eventually(t, "the sidecar has asked about the waiter", func() bool { return b.keepAlives.Load() >= asked+3 })
	if n := b.acquires.Load() - before; n != 1 {
		t.Errorf("the wait was sent %d times", n)
	}
	requestOK(t, post, fmt.Sprint(member, path, "/release?session=", session, "&token=", token), "")
	if got := <-answer; got.status != http.StatusOK {
		t.Errorf("the wait = %d %s", got.status, got.text)
	}
}

func TestManyWaitersShareFewConnectionsForTheirQuestions(t *testing.T) {
	t.Parallel()
	const waiters = 3 * maxAllQuestions
	var mu sync.Mutex
	connections, questions := map[string]bool{}, 0
	app := startSidecarBehind(t, "keepalive", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		clock.Sleep(r.Context(), checkInterval) // so that all questions overlap
		w.WriteHeader(http.StatusAccepted)
		mu.Lock()
		defer mu.Unlock()
		connections[r.RemoteAddr], questions = true, questions+1
	})
	path := "/v1/locks/" + testName(t, "l")
	requestOK(t, post, member+path+"/acquire?ttl=10m", "")
	for range waiters {
		acquireInBackground(t, app+path+"/acquire?wait=10m", "")
	}
	eventually(t, "two rounds of questions use few connections", func() bool { // on a busy machine, questions time out and need new ones
		mu.Lock()
		defer mu.Unlock()
		if len(connections) > maxAllQuestions {
			connections, questions = map[string]bool{}, 0
		}
		return questions >= 2*waiters
	})
}

// The session always has a hold or a waiter, so no question shows that the first wait is missing.
func TestLostWaitDoesNotStarveBehindOtherThreads(t *testing.T) {
	t.Parallel()
	for _, reentrant := range []bool{false, true} {
		t.Run(fmt.Sprint(reentrant), func(t *testing.T) {
			t.Parallel()
			testLostWait(t, func() string { return fmt.Sprint("/acquire?wait=10m&reentrant=", reentrant, "&owner=", rand.Text()) })
		})
	}
}

func testLostWait(t *testing.T, acquire func() string) {
	var lose atomic.Bool
	name := testName(t, "l")
	lock := startSidecarBehind(t, "acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if lose.Swap(false) {
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
			return
		}
		member.ServeHTTP(w, r)
	}) + "/v1/locks/" + name
	holder := requestOK(t, post, lock+acquire(), "")
	lose.Store(true)
	lost := acquireInBackground(t, lock+acquire(), "")
	eventually(t, "the wait is lost", func() bool { return !lose.Load() })
	for {
		next := acquireInBackground(t, lock+acquire(), "")
		eventually(t, "a thread waits", func() bool { return queueLength(t, name) > 1 })
		time.Sleep(checkInterval) // the holder's work
		requestOK(t, post, fmt.Sprint(lock, "/release?token=", holder.token()), "")
		select {
		case holder = <-next:
		case got := <-lost:
			if got.status != http.StatusOK {
				t.Errorf("the lost wait = %d %s", got.status, got.text)
			}
			return
		}
	}
}

// The first waiter keeps the lock, so the others never have their turn.
func TestOneLostGrantMovesAllWaitsForTheName(t *testing.T) {
	t.Parallel()
	const waiters = 5
	var failed atomic.Bool
	var moved atomic.Int64
	name := testName(t, "l")
	app := startSidecarBehind(t, "acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if failed.Load() {
			moved.Add(1)
			member.ServeHTTP(w, r)
			return
		}
		member.ServeHTTP(httptest.NewRecorder(), r)
		<-r.Context().Done()
	})
	requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=10m", "")
	for i := range waiters {
		acquireInBackground(t, app+"/v1/locks/"+name+"/acquire?wait=10m", "")
		eventually(t, "the thread waits", func() bool { return queueLength(t, name) == i+2 })
	}
	failed.Store(true)
	forceRelease(t, name)
	eventually(t, "all waits are repeated", func() bool { return moved.Load() >= waiters })
}
