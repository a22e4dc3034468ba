package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A pipelineScene is a member at which the lock "staging" is held.
type pipelineScene struct {
	t       *testing.T
	member  string
	holder  *sdk.Hold
	forward *httputil.ReverseProxy
}

func newPipelineScene(t *testing.T) *pipelineScene {
	t.Helper()
	service := sdktest.Start(t)
	holder, err := service.Client(t).Mutex("staging").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	member, err := url.Parse(service.Endpoints()[0])
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(member)
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusGatewayTimeout) }
	return &pipelineScene{t, member.String(), holder, forward}
}

// acquire starts the command behind a proxy, and returns a function that checks its exit code.
func (s *pipelineScene) acquire(ctx context.Context, proxy http.HandlerFunc, flags ...string) (wantExit func(int)) {
	server := httptest.NewServer(proxy)
	s.t.Cleanup(server.Close)
	args := append([]string{"acquire", "staging", "--ttl", "1h", "--timeout", "1m", "--endpoints", server.URL}, flags...)
	result := make(chan error, 1)
	go func() { result <- run(ctx, args, nil, io.Discard, io.Discard) }()
	return func(want int) {
		s.t.Helper()
		if err := <-result; exit.Code(err) != want {
			s.t.Fatalf("acquire = %v, exit code %d; want %d", err, exit.Code(err), want)
		}
	}
}

func (s *pipelineScene) call(method, path string) (l lockView) {
	s.t.Helper()
	status, answer, err := request(s.t.Context(), method, s.member+path, "")
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(answer), &l) != nil {
		s.t.Fatalf("%s %s = %d %s, %v", method, path, status, answer, err)
	}
	return l
}

func (s *pipelineScene) lock() lockView { return s.call(http.MethodGet, "/v1/locks/staging") }

func (s *pipelineScene) awaitWaiter() queueEntry {
	s.t.Helper()
	var waiters []queueEntry
	poll.Require(s.t, 20*time.Millisecond, poll.Timeout, "the command waits", func() bool {
		waiters = s.lock().Waiters
		return len(waiters) > 0
	})
	return waiters[0]
}

func TestAcquireKeepsItsPlaceBehindAProxy(t *testing.T) {
	t.Parallel()
	const ttl = 6 * time.Second
	s := newPipelineScene(t)
	var keepAlives atomic.Int64
	wantExit := s.acquire(t.Context(), func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/keepalive") && keepAlives.Add(1) == 1 {
			http.NotFound(w, r)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		s.forward.ServeHTTP(w, r.WithContext(ctx))
	}, "--ttl", ttl.String())
	token := s.awaitWaiter().Token
	time.Sleep(ttl + 2*time.Second) // without keepalives, the waiter would expire
	if err := s.holder.Unlock(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantExit(exit.OK)
	if holder := s.lock().Holder; holder == nil || holder.Token != token {
		t.Errorf("the holder is %+v; want the waiter's first token, %d", holder, token)
	}
}

func TestAcquireLeavesTheQueueIfInterruptedBeforeItHasItsTicket(t *testing.T) {
	t.Parallel()
	s := newPipelineScene(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	s.acquire(ctx, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || ctx.Err() != nil {
			s.forward.ServeHTTP(w, r)
			return
		}
		s.forward.ServeHTTP(httptest.NewRecorder(), r)
		interrupt()
		w.WriteHeader(http.StatusBadGateway)
	})(exit.RunFailure)
	if waiters := s.lock().Waiters; len(waiters) > 0 {
		t.Errorf("the queue still has %+v", waiters)
	}
}

func TestAcquireReportsAWaiterThatItCannotRemove(t *testing.T) {
	t.Parallel()
	s := newPipelineScene(t)
	s.acquire(t.Context(), func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		s.forward.ServeHTTP(w, r)
	}, "--wait", "1ms")(exit.RunUncertain)
}

func TestAcquireQueuesAgainAfterItsSessionButNotAfterAForcedRelease(t *testing.T) {
	t.Parallel()
	s := newPipelineScene(t)
	wantExit := s.acquire(t.Context(), s.forward.ServeHTTP)
	s.call(http.MethodDelete, "/v1/sessions/"+s.awaitWaiter().Session)
	s.call(http.MethodPost, "/v1/locks/staging/release?force=true&token="+strconv.FormatInt(s.awaitWaiter().Token, 10))
	wantExit(exit.Lost)
}

func TestAcquireWithATimeLimitEndsIfEachSessionIsLost(t *testing.T) {
	t.Parallel()
	s := newPipelineScene(t)
	var attempts atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || attempts.Add(1) > 10 {
			s.forward.ServeHTTP(w, r)
			return
		}
		time.Sleep(200 * time.Millisecond) // ten attempts take twice --timeout
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusGone)
		_, _ = io.WriteString(w, `{"code":"session_lost"}`)
	}))
	defer proxy.Close()
	args := []string{"acquire", "free", "--ttl", "1h", "--try", "--timeout", "1s", "--endpoints", proxy.URL}
	err := run(t.Context(), args, nil, io.Discard, io.Discard)
	if code := exit.Code(err); code != exit.RunUnavailable && code != exit.RunUncertain { // a busy machine can time out an attempt
		t.Errorf("acquire = %v, exit code %d, after %d attempts; want it to give up after --timeout", err, code, attempts.Load())
	}
}
