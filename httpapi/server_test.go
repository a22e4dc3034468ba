package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// serve runs a server for b on a free port until the test ends. It returns the server and its address.
func serve(t *testing.T, b *fixture) (*Server, string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := NewServer(b.start(t))
	done := make(chan error, 1)
	go func() { done <- s.Serve(Listener{Listener: l}) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		_ = s.Close(ctx)
		if err := <-done; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return s, l.Addr().String()
}

func dial(t *testing.T, addr string) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(poll.Timeout))
	return conn.(*net.TCPConn)
}

// eventually waits until ok returns true. After poll.Timeout it fails the test; condition describes what
// should have happened.
func eventually(t *testing.T, condition string, ok func() bool) {
	t.Helper()
	poll.Require(t, 2*time.Millisecond, poll.Timeout, condition, ok)
}

// readStatus reads a response from conn. It returns the status and whether the server closes the
// connection.
func readStatus(t *testing.T, conn net.Conn) (int, bool) {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("read response: %v", err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		t.Fatalf("read response body: %v", err)
	}
	return resp.StatusCode, resp.Close
}

func TestHugeBodyIsRejectedUnread(t *testing.T) {
	_, addr := serve(t, newFixture())
	for name, header := range map[string]string{
		"content length": "Content-Length: 104857600\r\n\r\n",
		"chunked":        "Transfer-Encoding: chunked\r\n\r\n6400000\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			conn := dial(t, addr)
			fmt.Fprint(conn, "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: a\r\n"+header)
			if name == "chunked" {
				fmt.Fprint(conn, strings.Repeat(" ", 64<<10+1))
			}
			if code, closes := readStatus(t, conn); code != http.StatusRequestEntityTooLarge || !closes {
				t.Errorf("status = %d, closed %v; want 413 and a closed connection", code, closes)
			}
		})
	}
}

func TestSlowSendersAreDisconnected(t *testing.T) {
	b := newFixture()
	b.Limits.HeaderTimeout, b.Limits.RequestTimeout, b.Limits.ReadTimeout = time.Second, 100*time.Millisecond, 1500*time.Millisecond
	s, addr := serve(t, b)

	header := dial(t, addr)
	fmt.Fprint(header, "POST /v1/locks/a/acq")
	if _, err := io.ReadAll(header); err != nil {
		t.Errorf("incomplete header: %v; want the connection closed", err)
	}
	body := dial(t, addr)
	fmt.Fprint(body, "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n{")
	if code, closes := readStatus(t, body); code != http.StatusRequestTimeout || !closes {
		t.Errorf("incomplete body: status %d, closed %v; want 408 and a closed connection", code, closes)
	}
	if n := s.api.inFlight.Load(); n != 0 {
		t.Errorf("in flight = %d; want 0, because incomplete requests do not count", n)
	}
}

// A wait can last longer than the timeouts for requests and responses. The connection then still works.
func TestWaitsOutlastTheServersDeadlines(t *testing.T) {
	b := newFixture()
	b.Limits = Limits{HeaderTimeout: 300 * time.Millisecond, RequestTimeout: 300 * time.Millisecond, ReadTimeout: 700 * time.Millisecond, WriteTimeout: 300 * time.Millisecond}
	b.locks.acquire = func(ctx context.Context, _ lock.Request, wait time.Duration) (lock.Hold, error) {
		select {
		case <-time.After(wait):
			return hold9, nil
		case <-ctx.Done():
			return lock.Hold{}, context.Cause(ctx)
		}
	}
	_, addr := serve(t, b)
	conn := dial(t, addr)
	for _, request := range []struct{ query, body string }{{"?wait=2s", ""}, {"", `{"owner":"ann"}`}} {
		fmt.Fprintf(conn, "POST /v1/locks/a/acquire%s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", request.query, len(request.body), request.body)
		if code, closes := readStatus(t, conn); code != http.StatusOK || closes {
			t.Errorf("status = %d, closed %v; want 200 and an open connection", code, closes)
		}
	}
}

func TestClosedConnectionCancelsTheWait(t *testing.T) {
	b := newFixture()
	ended := make(chan error, 1)
	b.locks.acquire = func(ctx context.Context, r lock.Request, wait time.Duration) (lock.Hold, error) {
		h, err := waitForContext(ctx, r, wait)
		ended <- err
		return h, err
	}
	s, addr := serve(t, b)
	conn := dial(t, addr)
	fmt.Fprint(conn, "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: a\r\nContent-Length: 13\r\n\r\n{\"wait\":\"1h\"}")
	eventually(t, "the request waits", func() bool { return s.api.waiting.Load() == 1 })
	conn.Close()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the wait ended with %v; want context.Canceled", err)
	}
}

func TestSlowReaderIsDisconnected(t *testing.T) {
	b := newFixture()
	b.Limits.WriteTimeout = 100 * time.Millisecond
	s, addr := serve(t, b)
	conn := dial(t, addr)
	_ = conn.SetReadBuffer(4 << 10)
	fmt.Fprint(conn, "GET /v1/events HTTP/1.1\r\nHost: a\r\n\r\n")
	eventually(t, "the stream is open", func() bool { return s.api.eventStreams.Load() == 1 })
	big := acquired
	big.Owner = strings.Repeat("x", 256<<10)
	eventually(t, "the stream is closed", func() bool {
		select {
		case b.sub.events <- big:
		default:
		}
		return s.api.eventStreams.Load() == 0
	})
	other := dial(t, addr)
	fmt.Fprint(other, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
	if code, _ := readStatus(t, other); code != http.StatusOK {
		t.Errorf("request of another client = %d; want 200", code)
	}
}

func TestConnectionsAboveTheLimitAreRejected(t *testing.T) {
	b := newFixture()
	b.Limits.MaxConns, b.Limits.RequestTimeout, b.Limits.ReadTimeout = 2, time.Hour, 2*time.Hour
	b.locks.acquire = waitForContext
	s, addr := serve(t, b)
	first, second := dial(t, addr), dial(t, addr)
	fmt.Fprint(first, "POST /v1/locks/a/acquire?wait=1h HTTP/1.1\r\nHost: a\r\n\r\n")
	fmt.Fprint(second, "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: a\r\n\r\n")
	eventually(t, "both requests run", func() bool { return s.api.waiting.Load() == 1 && s.api.inFlight.Load() == 1 })
	if text, _ := io.ReadAll(dial(t, addr)); len(text) > 0 {
		t.Errorf("a client gets %q before its request; want nothing", text)
	}
	third := dial(t, addr)
	fmt.Fprint(third, "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}")
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://a/v1/locks/a/acquire", strings.NewReader("{}"))
	resp, err := http.ReadResponse(bufio.NewReader(third), nil)
	if err != nil {
		t.Fatalf("no response on the third connection: %v", err)
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	checkResponse(t, req, "{}", resp.StatusCode, resp.Header, text)
	if !strings.Contains(string(text), `"code":"too_many_connections"`) {
		t.Errorf("response = %s; want too_many_connections", text)
	}
	first.Close()
	eventually(t, "the first connection is closed", func() bool { return s.openConns.Load() == 1 })
	fourth := dial(t, addr)
	fmt.Fprint(fourth, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
	if code, _ := readStatus(t, fourth); code != http.StatusOK {
		t.Errorf("request after one connection closed = %d; want 200", code)
	}
}

func TestIdleConnectionIsClosedForANewOne(t *testing.T) {
	b := newFixture()
	b.Limits.MaxConns = 2
	b.locks.acquire = waitForContext
	s, addr := serve(t, b)
	fmt.Fprint(dial(t, addr), "POST /v1/locks/a/acquire?wait=1h HTTP/1.1\r\nHost: a\r\n\r\n")
	eventually(t, "the request waits", func() bool { return s.api.waiting.Load() == 1 })
	idle := dial(t, addr)
	fmt.Fprint(idle, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
	if code, _ := readStatus(t, idle); code != http.StatusOK {
		t.Fatalf("status = %d; want 200", code)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	eventually(t, "a third client is served", func() bool {
		resp, err := client.Get("http://" + addr + "/healthz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
	if text, err := io.ReadAll(idle); len(text) > 0 || err != nil {
		t.Errorf("the idle client reads %q, %v; want the end of the connection", text, err)
	}
	if waiting, evicted := s.api.waiting.Load(), testutil.ToFloat64(s.api.metrics.evictedConns); waiting != 1 || evicted != 1 {
		t.Errorf("%d requests wait, and %v connections were closed; want 1 and 1", waiting, evicted)
	}
}

func TestConnectionsTakeTurnsAtTheLimit(t *testing.T) {
	b := newFixture()
	b.Limits.MaxConns = 1
	s, addr := serve(t, b)
	const start, end = "GET /healthz HTTP/1.1\r\n", "Host: a\r\n\r\n"
	busy := dial(t, addr)
	fmt.Fprint(busy, start+end)
	if _, closes := readStatus(t, busy); closes {
		t.Fatal("the connection is closed, although no other client needs it")
	}
	fmt.Fprint(busy, start)
	dial(t, addr)
	eventually(t, "a second connection is rejected", func() bool { return testutil.ToFloat64(s.api.metrics.rejectedConns) == 1 })
	fmt.Fprint(busy, end)
	if code, closes := readStatus(t, busy); code != http.StatusOK || !closes {
		t.Errorf("status %d, closed %v; want 200 and a closed connection", code, closes)
	}
}

func TestMalformedRequestsAreRejected(t *testing.T) {
	_, addr := serve(t, newFixture())
	for _, garbage := range []string{
		"\x00\x01\x02\xff\r\n\r\n", "GET\r\n\r\n", "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n",
		"GET /" + strings.Repeat("x", 64<<10) + " HTTP/1.1\r\nHost: a\r\n\r\n",
	} {
		conn := dial(t, addr)
		fmt.Fprint(conn, garbage)
		if code, closes := readStatus(t, conn); code < 400 || code >= 500 || !closes {
			t.Errorf("%.20q: status %d, closed %v; want 4xx and a closed connection", garbage, code, closes)
		}
	}
}

func TestCloseWaitsForRequestsInFlight(t *testing.T) {
	b := newFixture()
	started, finish := make(chan struct{}), make(chan struct{})
	b.locks.release = func(context.Context, lock.Release) (lock.ReleaseResult, error) {
		close(started)
		<-finish
		return lock.ReleaseResult{Name: "a", Token: 9, Revision: 1}, nil
	}
	b.locks.acquire = waitForContext
	s, addr := serve(t, b)
	waits, works := dial(t, addr), dial(t, addr)
	fmt.Fprint(waits, "POST /v1/locks/a/acquire?wait=1h HTTP/1.1\r\nHost: a\r\n\r\n")
	eventually(t, "the request waits", func() bool { return s.api.waiting.Load() == 1 })
	fmt.Fprint(works, "POST /v1/locks/a/release?session=0000000000000007 HTTP/1.1\r\nHost: a\r\n\r\n")
	<-started

	closed := make(chan error, 1)
	go func() { closed <- s.Close(t.Context()) }()
	if code, _ := readStatus(t, waits); code != http.StatusServiceUnavailable {
		t.Errorf("the wait returned %d; want 503", code)
	}
	select {
	case err := <-closed:
		t.Fatalf("Close returned %v before the release was done", err)
	default:
	}
	close(finish)
	if code, _ := readStatus(t, works); code != http.StatusOK {
		t.Errorf("the release returned %d; want 200", code)
	}
	if err := <-closed; err != nil {
		t.Errorf("Close: %v", err)
	}
	if l, err := net.Listen("tcp", "127.0.0.1:0"); err == nil {
		if err := s.Serve(Listener{Listener: l}); err != nil {
			t.Errorf("Serve after Close: %v; want nil immediately", err)
		}
	}
}
