package server_test

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A query for the rate of a counter compares samples. If a series began with the first error, as 1, the
// query would miss that error. The series of requests are the exception, because there would be thousands.
func TestEveryMetricExistsFromTheStart(t *testing.T) {
	t.Parallel()
	s := sdktest.Start(t)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	base := s.Endpoints()[0]
	send := func(method, path, body string) string {
		t.Helper()
		r := httpcall.Request{Method: method, URL: base + path, Body: body}
		if body != "" {
			r.Header = http.Header{"Content-Type": {"application/json"}}
		}
		resp, err := httpcall.Send(ctx, r)
		if err != nil {
			t.Fatal(err)
		}
		return string(resp.Body)
	}
	series := func() (names []string) {
		for line := range strings.Lines(send(http.MethodGet, "/metrics", "")) {
			if name := line[:max(strings.LastIndexByte(line, ' '), 0)]; strings.HasPrefix(name, "lockkeeper_") {
				names = append(names, name)
			}
		}
		return names
	}
	before := series()

	c := s.Client(t)
	m := c.Mutex("m")
	h, err := m.Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Client(t).Mutex("m").TryLock(ctx); err == nil {
		t.Error("TryLock acquired a lock that is held")
	}
	_ = c.ForceRelease(ctx, "m", 0, "test")
	<-h.Lost()
	_, _ = c.Semaphore("s", sdk.WithLimit(1)).TryAcquire(ctx, 2)
	_, _ = c.Semaphore("t").TryAcquire(ctx, 1)
	_ = c.Barrier("a//b").Set(ctx)
	for _, r := range []struct{ method, path, body string }{
		{http.MethodPost, "/v1/locks/a/acquire", `{"ttl":"10m"}`},
		{http.MethodPost, "/v1/locks/a/acquire", `{}`},
		{http.MethodPost, "/v1/locks/a/acquire", `{`},
		{http.MethodPost, "/v1/locks/a/enqueue", `{}`},
		{http.MethodPost, "/v1/locks/a/release", `{"session":"1"}`},
		{http.MethodGet, "/v1/data/none", ""},
		{http.MethodGet, "/v1/none", ""},
		{http.MethodPut, "/v1/locks/a", ""},
		{http.MethodGet, "/v1/sessions/1", ""},
		{http.MethodGet, "/v1/stream", ""},
		{http.MethodDelete, "/v1/members/1", ""},
		{http.MethodPost, "/v1/fences/f/check", `{"token":2}`},
		{http.MethodPost, "/v1/fences/f/check", `{"token":1}`},
		{http.MethodPut, "/v1/barriers/b", ""},
		{http.MethodPost, "/v1/barriers/b/wait", "{}"},
	} {
		send(r.method, r.path, r.body)
	}
	after := series()
	ofRequests := regexp.MustCompile(`^lockkeeper_(http|stream)_request[a-z_]*`)
	for _, name := range after {
		want := cmp.Or(ofRequests.FindString(name), name)
		if !slices.ContainsFunc(before, func(s string) bool { return strings.HasPrefix(s, want) }) {
			t.Errorf("%s is missing before the first event", want)
		}
	}
	for _, want := range []string{
		`lockkeeper_http_requests_total{code="423",route="POST /v1/locks/{name}/acquire"}`,
		`lockkeeper_stream_requests_total{code="lock_held",kind="acquire"}`,
	} {
		if slices.Contains(before, want) || !slices.Contains(after, want) {
			t.Errorf("%s must appear with its first request", want)
		}
	}
	if len(before) < 100 {
		t.Errorf("%d series; want at least 100", len(before))
	}
}
