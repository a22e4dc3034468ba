package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/internal/openfiles"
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
