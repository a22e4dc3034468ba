package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"
)

// After AnnounceShutdown, a member reports at /readyz that it is shutting down, still serves requests, and closes each
// connection after its next response.
func TestAnnouncedShutdownClosesConnectionsAfterTheirNextResponse(t *testing.T) {
	s, addr := serve(t, newFixture())
	conn := dial(t, addr)
	get := func(path string) (int, bool) {
		fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path)
		return readStatus(t, conn)
	}
	if code, closes := get("/readyz"); code != http.StatusOK || closes {
		t.Fatalf("readyz = %d, closed %v", code, closes)
	}
	s.api.AnnounceShutdown()
	if code, closes := get("/v1/locks/a"); code != http.StatusOK || !closes {
		t.Errorf("a read = %d, closed %v; want 200 and a closed connection", code, closes)
	}
	conn = dial(t, addr)
	if code, closes := get("/readyz"); code != http.StatusServiceUnavailable || !closes {
		t.Errorf("readyz = %d, closed %v; want 503 and a closed connection", code, closes)
	}
}

// While a server closes, a request on an open connection gets a response if it arrives within drainGrace. Idle
// connections do not delay the close.
func TestTimedCloseAnswersRequestsOnOpenConnections(t *testing.T) {
	s, addr := serve(t, newFixture())
	used, unused := dial(t, addr), dial(t, addr)
	fmt.Fprint(used, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
	readStatus(t, used)
	eventually(t, "two connections are open", func() bool { return s.openConns.Load() == 2 })
	closed := make(chan time.Duration)
	go func() {
		start := time.Now()
		if err := s.Close(context.Background()); err != nil {
			t.Errorf("close: %v", err)
		}
		closed <- time.Since(start)
	}()
	eventually(t, "the server closes", s.api.shutdownAnnounced.Load)
	fmt.Fprint(used, "GET /v1/locks/a HTTP/1.1\r\nHost: a\r\n\r\n")
	if code, closes := readStatus(t, used); code != http.StatusOK || !closes {
		t.Errorf("request during the close = %d, closed %v; want 200 and a closed connection", code, closes)
	}
	if took := <-closed; took > 3*time.Second {
		t.Errorf("Close took %v; want at most 3s", took)
	}
	if _, err := io.ReadAll(unused); err != nil {
		t.Errorf("connection without a request: %v; want it closed", err)
	}
}
