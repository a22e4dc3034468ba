package sdk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func TestBadEndpointErrorSaysWhatToWrite(t *testing.T) {
	for text, want := range map[string]string{
		"::1":                       "as in http://[::1]:7070",
		"http://::1":                "as in http://[::1]:7070",
		"ftp://host.example.com":    "write http://host:port or https://host:port",
		"http://":                   "write http://host:port",
		":":                         "write http://host:port",
		":7070/v1":                  "write http://127.0.0.1:7070",
		"":                          "write http://host:port",
		"host.example.com:70700":    "members use 7070 by default",
		"host.example.com:7070/v1":  "write http://host.example.com:7070",
		"host.example.com:port":     "write http://host:port",
		"https://host.example.com?": "",
	} {
		_, err := ParseEndpoints([]string{text})
		if want == "" {
			if err != nil {
				t.Errorf("ParseEndpoints(%q) = %v; want nil", text, err)
			}
			continue
		}
		if !errors.Is(err, ErrInput) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("ParseEndpoints(%q) = %v; want an error that ends with %q", text, err, want)
		}
	}
	for text, want := range map[string]string{
		"127.0.0.1:7070": "http://127.0.0.1:7070", "[::1]:7070": "http://[::1]:7070", " https://host.example.com/ ": "https://host.example.com",
		":7070": "http://127.0.0.1:7070", "http://:7070": "http://127.0.0.1:7070", "HTTP://127.0.0.1:7070": "http://127.0.0.1:7070",
	} {
		if got, err := ParseEndpoints([]string{text}); err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("ParseEndpoints(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

// serveRaw starts a server that sends text on each new connection. It returns the server's address.
func serveRaw(t *testing.T, text string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write([]byte(text))
			_, _ = conn.Read(make([]byte, 4096)) // read the request, otherwise Close resets the connection
			_ = conn.Close()
		}
	}()
	t.Cleanup(func() { _ = l.Close(); <-done })
	return l.Addr().String()
}

func TestDialErrorSaysWhatAnsweredAtTheEndpoint(t *testing.T) {
	missing := func(w http.ResponseWriter, _ *http.Request) { http.NotFound(w, nil) }
	plain, secure := httptest.NewServer(http.HandlerFunc(missing)), httptest.NewTLSServer(http.HandlerFunc(missing))
	defer plain.Close()
	defer secure.Close()
	closed := fakemember.ClosedEndpoint(t)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer proxy.Close()
	noUpgrade := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer noUpgrade.Close()
	const http2Settings = "\x00\x00\x06\x04\x00\x00\x00\x00\x00\x00\x05\x00\x00\x40\x00" // sent first by etcd's client port
	for name, tt := range map[string]struct{ endpoint, want string }{
		"nothing":                             {closed, "connection refused"},
		"etcd's client port":                  {"http://" + serveRaw(t, http2Settings), "this is not Lockkeeper's HTTP port; it is 7070 unless --http-listen says otherwise"},
		"a server that closes the connection": {"http://" + serveRaw(t, ""), "it closed the connection without an answer; Lockkeeper's HTTP port is 7070"},
		"another web server":                  {plain.URL, "this is not Lockkeeper's HTTP port"},
		"a proxy":                             {proxy.URL, "it answered 502 Bad Gateway"},
		"a proxy without WebSockets":          {noUpgrade.URL, "it answered 403 Forbidden; if it is a proxy, let it pass on WebSockets (Envoy: upgrade_configs); otherwise " + wrongPort},
		"HTTPS without TLS in the URL":        {"http" + strings.TrimPrefix(secure.URL, "https"), "the member speaks HTTPS; write " + secure.URL},
		"HTTP with TLS in the URL":            {"https" + strings.TrimPrefix(plain.URL, "http"), "the member speaks HTTP and not HTTPS; write " + plain.URL},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
			defer cancel()
			cfg := &config{}
			client, err := cfg.httpClient([]string{tt.endpoint})
			if err != nil {
				t.Fatal(err)
			}
			_, err = cfg.dialWebSocket(client)(ctx, tt.endpoint)
			e := &UnreachableError{Endpoints: []string{tt.endpoint}, Failures: map[string]error{tt.endpoint: err}}
			if want := fmt.Sprintf("no member answers at %s (%s", tt.endpoint, tt.want); err == nil || !strings.HasPrefix(e.Error(), want) {
				t.Errorf("the error is %q; want it to begin with %q", e, want)
			}
			if hint := strings.HasSuffix(e.Error(), "'lockkeeper serve' starts one"); hint != (name == "nothing") {
				t.Errorf("the error is %q; want the hint to start a member only if nothing runs there", e)
			}
		})
	}
}

// An invalidAnswer is a transport that receives its text once.
type invalidAnswer struct {
	transport
	text []byte
}

func (*invalidAnswer) Write([]byte) error { return nil }

func (a *invalidAnswer) Read() ([]byte, error) {
	if a.text == nil {
		return nil, io.EOF
	}
	text := a.text
	a.text = nil
	return text, nil
}

func TestDialErrorReportsAnInvalidAnswer(t *testing.T) {
	_, err := handshake(&invalidAnswer{text: []byte("\xff\xff\xff\xff")}, "")
	if err == nil || !strings.HasPrefix(err.Error(), "invalid message") {
		t.Errorf("handshake = %v; want an error about the invalid message", err)
	}
}

func TestDialErrorNamesTheDefaultPort(t *testing.T) {
	const endpoint = "http://127.0.0.1"
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	e := &UnreachableError{Endpoints: []string{endpoint}, Failures: map[string]error{endpoint: refused}}
	if want := "no member answers at http://127.0.0.1 (connection refused; the URL has no port, and members use 7070 by default)"; e.Error() != want {
		t.Errorf("the error is %q; want %q", e, want)
	}
}

func TestDialLogsAWarningWhenNoMemberAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.down[memberA], f.down[memberB] = true, true
		var log bytes.Buffer
		dialed := make(chan error)
		go func() {
			c, err := Dial(context.Background(), []string{memberA, memberB}, f.option(), WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			if err == nil {
				c.stop()
			}
			dialed <- err
		}()
		time.Sleep(dialWarnAfter + time.Second)
		synctest.Wait()
		if text := log.String(); !strings.Contains(text, "level=WARN") || !strings.Contains(text, "no member answers at http://a") {
			t.Errorf("the log is %q; want a warning that names the members", text)
		}
		f.locked(func() { clear(f.down) }) // Dial must find a service that starts later
		if err := <-dialed; err != nil {
			t.Error(err)
		}
	})
	if cfg, err := newConfig(nil); err != nil || cfg.waitLog != slog.Default() {
		t.Errorf("without WithLogger the warning goes to %v, %v; want slog.Default()", cfg.waitLog, err)
	}
}

func TestErrorShortensALongName(t *testing.T) {
	long := strings.Repeat("x", 1100)
	want := `lock "` + long[:60] + `"… is held`
	if got := (&HeldError{Name: long}).Error(); got != want {
		t.Errorf("the error is %q; want %q", got, want)
	}
}

func TestDialReportsWhyEachMemberIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.down[memberA], f.down[memberB] = true, true
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := Dial(ctx, []string{memberA, memberB}, f.option())
		wantError(t, "Dial", err, ErrUnreachable)
		e, ok := errors.AsType[*UnreachableError](err)
		if !ok || e.Failures[memberA] == nil || e.Failures[memberB] == nil {
			t.Errorf("Dial = %v; want the reason for each member", err)
		}
	})
}

func TestDialRejectsBadInput(t *testing.T) {
	for name, call := range map[string]func() error{
		"no endpoints":   func() error { _, err := Dial(t.Context(), nil); return err },
		"a bad endpoint": func() error { _, err := Dial(t.Context(), []string{"ftp://x"}); return err },
		"a negative TTL": func() error { _, err := Dial(t.Context(), []string{"x:1"}, WithTTL(-1)); return err },
		"a bad limit":    func() error { _, err := Dial(t.Context(), []string{"x:1"}, WithMaxPending(0)); return err },
		"swapped pauses": func() error { _, err := Dial(t.Context(), []string{"x:1"}, WithRedial(2, 1)); return err },
		"a bad lock option": func() error {
			_, err := Dial(t.Context(), []string{"x:1"}, WithLockOptions(WithMaxHold(0)))
			return err
		},
	} {
		wantError(t, name, call(), ErrInput)
	}
}

func TestACallThatWaitsForAConnectionLogsOneWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		var log bytes.Buffer
		c := f.client(t, func(c *config) { c.waitLog = slog.New(slog.NewTextHandler(&log, nil)) })
		wantWarnings := func(when string, want int) {
			t.Helper()
			time.Sleep(time.Minute)
			synctest.Wait()
			if got := strings.Count(log.String(), "no member answers at http://a"); got != want {
				t.Errorf("%s, the log has %d warnings; want %d\n%s", when, got, want, &log)
			}
		}
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		wantWarnings("without a call", 0)
		result := startLock(t.Context(), c.Mutex("x"))
		wantWarnings("while Lock waits", 1)
		f.locked(func() { clear(f.down) })
		wantError(t, "Lock", <-result, nil)
	})
}
