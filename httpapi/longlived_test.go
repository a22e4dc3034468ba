package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
	"github.com/lockkeeper/lockkeeper/lock"
)

func TestRejectedWaitNamesTheLimitAndClosesItsConnection(t *testing.T) {
	const events = "GET /v1/events HTTP/1.1\r\nHost: a\r\n\r\n"
	const stream = "GET /v1/stream HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	for name, tt := range map[string]struct {
		maxConns, budget int
		request, want    string
	}{
		"an event stream at --max-conns":        {10, 100, events, "--max-conns"},
		"an event stream at the limit of files": {100, 10, events, "limit of open files"},
		"a stream at the limit of files":        {100, 10, stream, "limit of open files"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture()
			b.Limits.MaxConns, b.Connections = tt.maxConns, openfiles.NewBudget(tt.budget)
			b.locks.acquire = waitForContext
			s, addr := serve(t, b)
			for range 9 {
				fmt.Fprint(dial(t, addr), "POST /v1/locks/a/acquire?wait=1h HTTP/1.1\r\nHost: a\r\n\r\n")
			}
			eventually(t, "nine requests wait", func() bool { return s.api.waiting.Load() == 9 })
			conn := dial(t, addr)
			fmt.Fprint(conn, tt.request)
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if resp.StatusCode != http.StatusTooManyRequests || !resp.Close {
				t.Fatalf("status %d, closed %v; want 429 and a closed connection", resp.StatusCode, resp.Close)
			}
			text, _ := io.ReadAll(resp.Body)
			if !strings.Contains(string(text), `"code":"too_many_streams"`) || !strings.Contains(string(text), tt.want) {
				t.Errorf("response = %s; want too_many_streams and %q", text, tt.want)
			}
			if n := testutil.ToFloat64(s.api.metrics.rejectedConns); n != 1 {
				t.Errorf("%v refusals are counted; want 1", n)
			}
		})
	}
}

func TestOnlyAWaitThatFailsForItsConnectionCountsAsARefusal(t *testing.T) {
	for name, tt := range map[string]struct {
		maxConns, budget, maxWaiting int
		free                         bool
		status                       int
		refusals                     float64
	}{
		"at --max-conns":                    {2, 100, 100, false, http.StatusTooManyRequests, 1},
		"at the limit of files":             {100, 2, 100, false, http.StatusTooManyRequests, 1},
		"at --max-waiting":                  {100, 100, 1, false, http.StatusTooManyRequests, 0},
		"a free lock at the limit of files": {100, 2, 100, true, http.StatusOK, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture()
			b.Limits.MaxConns, b.Limits.MaxWaiting, b.Connections = tt.maxConns, tt.maxWaiting, openfiles.NewBudget(tt.budget)
			b.locks.acquire = func(ctx context.Context, r lock.Request, wait time.Duration) (lock.Hold, error) {
				if tt.free && wait == time.Minute {
					return lock.Hold{}, nil
				}
				return waitForContext(ctx, r, wait)
			}
			s, addr := serve(t, b)
			fmt.Fprint(dial(t, addr), "POST /v1/locks/a/acquire?wait=1h HTTP/1.1\r\nHost: a\r\n\r\n")
			eventually(t, "a request waits", func() bool { return s.api.waiting.Load() == 1 })
			conn := dial(t, addr)
			fmt.Fprint(conn, "POST /v1/locks/b/acquire?wait=1m HTTP/1.1\r\nHost: a\r\n\r\n")
			status, _ := readStatus(t, conn)
			if n := testutil.ToFloat64(s.api.metrics.rejectedConns); status != tt.status || n != tt.refusals {
				t.Errorf("status %d, %v refusals; want %d and %v", status, n, tt.status, tt.refusals)
			}
		})
	}
}

func TestConnectionsTakeTurnsAtTheLimitOfOpenFiles(t *testing.T) {
	b := newFixture()
	b.Connections = openfiles.NewBudget(1)
	b.Limits.HeaderTimeout, b.Limits.ReadTimeout = time.Hour, 2*time.Hour
	s, addr := serve(t, b)
	busy := dial(t, addr)
	fmt.Fprint(busy, "GET /healthz HTTP/1.1\r\n")
	dial(t, addr)
	eventually(t, "a second connection is rejected", func() bool { return testutil.ToFloat64(s.api.metrics.rejectedConns) == 1 })
	fmt.Fprint(busy, "Host: a\r\n\r\n")
	if code, closes := readStatus(t, busy); code != http.StatusOK || !closes {
		t.Errorf("status %d, closed %v; want 200 and a closed connection", code, closes)
	}
}
