package sidecar

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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

// A pipeListener connects a client and a server in memory, so that synctest's clock applies to them.
type pipeListener struct {
	conns  chan net.Conn
	dialed atomic.Int64
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l *pipeListener) Close() error {
	close(l.conns)
	return nil
}

func (l *pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l.dialed.Add(1)
	l.conns <- server
	return client, nil
}

// With a real clock, lookups time out on a busy machine, and need new connections.
func TestManyWaitersShareFewConnectionsForTheirLookups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const waiters = 3 * maxAllLookups
		var served atomic.Int64
		listener := &pipeListener{conns: make(chan net.Conn)}
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(checkInterval) // so that all lookups overlap
			served.Add(1)
			w.WriteHeader(http.StatusAccepted)
		})}
		go server.Serve(listener)
		defer server.Close()
		cfg := DefaultConfig()
		u := newUpstream(cfg, newHTTPClient(), must(newMemberClient(&cfg, listener.dial)))
		defer u.close()
		answers := make(chan waitState)
		for range 2 {
			for range waiters {
				u.startLookup(t.Context(), cfg.Endpoints[0], newPost("/v1/barriers/b/wait", "wait=10m", ""), &waiterLookups{answers: answers})
			}
			for range waiters {
				<-answers
			}
		}
		if served.Load() != 2*waiters || listener.dialed.Load() != maxAllLookups {
			t.Errorf("%d lookups used %d connections; want %d and %d", served.Load(), listener.dialed.Load(), 2*waiters, maxAllLookups)
		}
	})
}

// The session always has a hold or a waiter, so no lookup shows that the first wait is missing.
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
	var moved [waiters]atomic.Bool
	name := testName(t, "l")
	app := startSidecarBehind(t, "acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if failed.Load() {
			moved[must(strconv.Atoi(r.URL.Query().Get("reason")))].Store(true)
			member.ServeHTTP(w, r)
			return
		}
		member.ServeHTTP(httptest.NewRecorder(), r)
		<-r.Context().Done()
	})
	requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=10m", "")
	for i := range waiters {
		acquireInBackground(t, fmt.Sprint(app, "/v1/locks/", name, "/acquire?wait=10m&reason=", i), "")
		eventually(t, "the thread waits", func() bool { return queueLength(t, name) == i+2 })
	}
	failed.Store(true)
	forceRelease(t, name)
	for i := range moved {
		eventually(t, fmt.Sprint("wait ", i, " is repeated"), moved[i].Load)
	}
	if n := queueLength(t, name); n != waiters {
		t.Errorf("the lock has %d contenders; want %d", n, waiters)
	}
}
