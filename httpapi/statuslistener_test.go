package httpapi

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
)

// serveAlso serves another listener until the test ends, and returns its address.
func serveAlso(t *testing.T, s *Server, l Listener) string {
	t.Helper()
	var err error
	if l.Listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = l.Close()
		<-done // the listener is closed
	})
	return l.Addr().String()
}

func TestStatusListenerServesOnlyProbesAndMetrics(t *testing.T) {
	b := newFixture()
	b.Limits.RequestTimeout, b.Limits.ReadTimeout = time.Minute, 2*time.Minute // the race detector slows /metrics down
	s, _ := serve(t, b)
	url := "http://" + serveAlso(t, s, Listener{Policy: access.Policy{StatusOnly: true}})
	for path, want := range map[string]int{
		"/healthz": http.StatusOK, "/readyz": http.StatusOK, "/metrics": http.StatusOK,
		"/v1/status": http.StatusNotFound, "/v1/locks/a": http.StatusNotFound, "/openapi.yaml": http.StatusNotFound, "/": http.StatusNotFound,
	} {
		resp, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("GET %s: status %d; want %d", path, resp.StatusCode, want)
		}
	}
}

func TestProbesAnswerHeadAndOptionsLikeGet(t *testing.T) {
	s, address := serve(t, newFixture())
	url := "http://" + address
	starting := httptest.NewServer(StartingHandler("a", "dev", nil, func() []AwaitedMember { return nil }))
	defer starting.Close()
	status := "http://" + serveAlso(t, s, Listener{Policy: access.Policy{StatusOnly: true}})
	for probe, want := range map[string]int{
		url + "/healthz": http.StatusOK, url + "/readyz": http.StatusOK, status + "/healthz": http.StatusOK, status + "/readyz": http.StatusOK,
		starting.URL + "//healthz": http.StatusOK, starting.URL + "//readyz": http.StatusServiceUnavailable,
		starting.URL + "/v1/locks/a//b": http.StatusServiceUnavailable,
		starting.URL + "/healthz":       http.StatusOK, starting.URL + "/readyz": http.StatusServiceUnavailable,
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
			req, err := http.NewRequestWithContext(t.Context(), method, probe, http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := http.DefaultTransport.RoundTrip(req) // follows no redirect
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s %s: status %d; want %d", method, probe, resp.StatusCode, want)
			}
		}
	}
}

// Clients above the limit of one listener do not lock out those of another, such as a local administrator.
func TestEachListenerHasItsOwnConnectionLimit(t *testing.T) {
	b := newFixture()
	b.Limits.MaxConns = 1
	s, address := serve(t, b)
	other := serveAlso(t, s, Listener{})
	for _, conn := range []net.Conn{dial(t, address), dial(t, other)} {
		fmt.Fprint(conn, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
		if code, _ := readStatus(t, conn); code != http.StatusOK {
			t.Errorf("the first client of a listener gets the status %d; want 200", code)
		}
	}
}

// A surplus client that expects TLS cannot read a response in plain text.
func TestSurplusTLSConnectionIsClosedWithoutAResponse(t *testing.T) {
	b := newFixture()
	b.Limits.MaxConns = 1
	s, _ := serve(t, b)
	address := serveAlso(t, s, Listener{TLS: &tls.Config{}})
	fmt.Fprint(dial(t, address), "\x16") // begins a handshake, and so is not idle
	eventually(t, "the first client is connected", func() bool { return s.openConns.Load() == 1 })
	if text, _ := io.ReadAll(dial(t, address)); len(text) > 0 {
		t.Errorf("the second client gets %q; want only a closed connection", text)
	}
}
