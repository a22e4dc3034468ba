package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

// waitForContext is an acquire that waits until its context ends. It returns the cause.
func waitForContext(ctx context.Context, r lock.Request, _ time.Duration) (lock.Hold, error) {
	if r.OnWait != nil {
		r.OnWait("")
	}
	<-ctx.Done()
	return lock.Hold{}, context.Cause(ctx)
}

// inBackground sends a request and returns the recorder of its response, which is complete after wg.Wait.
// Use it only within synctest.Test.
func inBackground(wg *sync.WaitGroup, a *API, method, target string, ctx context.Context) *httptest.ResponseRecorder {
	rec := httptest.NewRecorder()
	wg.Go(func() {
		a.Handler().ServeHTTP(rec, httptest.NewRequestWithContext(ctx, method, target, http.NoBody))
	})
	synctest.Wait()
	return rec
}

func TestShutdownEndsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.locks.acquire = waitForContext
		a := b.start(t)
		var wg sync.WaitGroup
		waiting := inBackground(&wg, a, http.MethodPost, "/v1/locks/a/acquire?wait=forever", t.Context())
		trying := inBackground(&wg, a, http.MethodPost, "/v1/locks/a/acquire", t.Context())
		if w, f := a.waiting.Load(), a.inFlight.Load(); w != 1 || f != 1 {
			t.Fatalf("waiting, in flight = %d, %d; want 1, 1", w, f)
		}
		a.startShutdown()
		synctest.Wait()
		wantProblem(t, waiting, http.StatusServiceUnavailable, "shutting_down")
		if n := a.inFlight.Load(); n != 1 {
			t.Errorf("in flight = %d; want 1, because a request without a wait continues", n)
		}
		wg.Wait() // the acquire without a wait ends after RequestTimeout
		wantProblem(t, trying, http.StatusServiceUnavailable, "uncertain")
		wantProblem(t, do(t, a, http.MethodPost, "/v1/locks/a/acquire?wait=1s", ""), http.StatusServiceUnavailable, "shutting_down")
		if m := decodeJSON(t, do(t, a, http.MethodGet, "/readyz", "")); m["reason"] != "shutting_down" {
			t.Errorf("readyz = %v; want shutting_down", m)
		}
	})
}

func TestWaitCancelledByShutdownReportsShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.locks.await = func(ctx context.Context, _ string, _ time.Duration) (lock.Hold, error) {
			<-ctx.Done()
			return lock.Hold{}, ctx.Err()
		}
		a := b.start(t)
		var wg sync.WaitGroup
		rec := inBackground(&wg, a, http.MethodGet, "/v1/tickets/t?wait=1m", t.Context())
		a.startShutdown()
		wg.Wait()
		wantProblem(t, rec, http.StatusServiceUnavailable, "shutting_down")
	})
}

func TestDisconnectEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.locks.acquire = waitForContext
		a := b.start(t)
		ctx, disconnect := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		rec := inBackground(&wg, a, http.MethodPost, "/v1/locks/a/acquire?wait=1m", ctx)
		disconnect()
		wg.Wait()
		if rec.Body.Len() > 0 || a.waiting.Load() != 0 {
			t.Errorf("response %q, %d waiting; want no response and 0", rec.Body, a.waiting.Load())
		}
	})
}

// A request ends after its wait plus RequestTimeout, even if the service does not return by itself.
func TestWaitsAndRequestsHaveATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.locks.acquire = waitForContext
		a := b.start(t)
		start := time.Now()
		do(t, a, http.MethodPost, "/v1/locks/a/acquire?wait=1m", "")
		if took := time.Since(start); took != time.Minute+10*time.Second {
			t.Errorf("a wait of 1m took %v; want 1m10s", took)
		}
		start = time.Now()
		do(t, a, http.MethodPost, "/v1/locks/a/acquire", "")
		if took := time.Since(start); took != 10*time.Second {
			t.Errorf("a request without a wait took %v; want 10s", took)
		}
	})
}

func TestRequestsAndWaitsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.Limits.MaxInFlight, b.Limits.MaxWaiting = 8, 2
		b.locks.acquire = waitForContext
		b.locks.release = func(ctx context.Context, _ lock.Release) (lock.ReleaseResult, error) {
			<-ctx.Done()
			return lock.ReleaseResult{}, store.ErrUnavailable
		}
		a := b.start(t)
		var wg sync.WaitGroup
		ctx, disconnect := context.WithCancel(t.Context())
		defer wg.Wait()
		defer disconnect()

		for range 2 {
			inBackground(&wg, a, http.MethodPost, "/v1/locks/a/acquire?wait=1h", ctx)
		}
		wantProblem(t, do(t, a, http.MethodPost, "/v1/locks/a/acquire?wait=1h", ""), http.StatusTooManyRequests, "too_many_waits")

		// Waits do not count as in flight.
		for range 7 {
			inBackground(&wg, a, http.MethodPost, "/v1/locks/a/acquire", ctx)
		}
		wantProblem(t, do(t, a, http.MethodPost, "/v1/locks/a/acquire", ""), http.StatusTooManyRequests, "too_many_requests")
		wantProblem(t, do(t, a, http.MethodGet, "/v1/locks/a", ""), http.StatusTooManyRequests, "too_many_requests")

		// The last eighth of MaxInFlight is reserved for releases.
		const release = "/v1/locks/a/release?session=0000000000000007"
		inBackground(&wg, a, http.MethodPost, release, ctx)
		if n := a.inFlight.Load(); n != 8 {
			t.Errorf("in flight = %d; want 8, including the release", n)
		}
		wantProblem(t, do(t, a, http.MethodPost, release, ""), http.StatusTooManyRequests, "too_many_requests")

		// Keepalives, health checks and metrics still work.
		if rec := do(t, a, http.MethodPost, "/v1/locks/a/keepalive?session=0000000000000007", ""); rec.Code != http.StatusOK {
			t.Errorf("keepalive under overload = %d; want 200", rec.Code)
		}
		for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
			if rec := do(t, a, http.MethodGet, path, ""); rec.Code != http.StatusOK {
				t.Errorf("%s under overload = %d; want 200", path, rec.Code)
			}
		}
		disconnect()
		wg.Wait()
		if w, f := a.waiting.Load(), a.inFlight.Load(); w != 0 || f != 0 {
			t.Errorf("waiting, in flight = %d, %d at the end; want 0, 0", w, f)
		}
	})
}

func TestRequestsAboveTheLimitWaitForTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.Limits.MaxInFlight = 1
		served := make(chan string, 4)
		b.locks.acquire = func(_ context.Context, r lock.Request, _ time.Duration) (lock.Hold, error) {
			time.Sleep(maxTurnWait * 2 / 5)
			served <- r.Name
			return lock.Hold{}, lock.ErrTooManyWaiters
		}
		a := b.start(t)
		var wg sync.WaitGroup
		var last *httptest.ResponseRecorder
		for _, name := range []string{"a", "b", "c", "d"} {
			last = inBackground(&wg, a, http.MethodPost, "/v1/locks/"+name+"/acquire", t.Context())
		}
		wg.Wait()
		if n := len(served); n != 3 {
			t.Fatalf("%d requests were served; want the 3 whose turn came within a second", n)
		}
		if order := <-served + <-served + <-served; order != "abc" {
			t.Errorf("served in the order %q; want that of their arrival", order)
		}
		wantProblem(t, last, http.StatusTooManyRequests, "too_many_requests")
	})
}
