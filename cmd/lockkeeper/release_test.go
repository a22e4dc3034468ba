package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
)

// wantReleaseWarning runs "release --force", which must succeed and warn.
func wantReleaseWarning(t *testing.T, endpoint, want string, args ...string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	err := run(t.Context(), append([]string{"release", "--force", "--endpoints", endpoint}, args...), nil, &stdout, &stderr)
	if err != nil || !strings.Contains(stderr.String(), want) {
		t.Errorf("release %v = %v, %q; want the warning %q", args, err, stderr.String(), want)
	}
}

func TestReleaseWarnsIfItCannotReadTheSession(t *testing.T) {
	s := sdktest.Start(t)
	h, err := s.Client(t).Mutex("orders").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	member, err := url.Parse(s.Endpoints()[0])
	if err != nil {
		t.Fatal(err)
	}
	routes := http.NewServeMux()
	routes.Handle("/", httputil.NewSingleHostReverseProxy(member))
	routes.HandleFunc("/v1/sessions/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	proxy := httptest.NewServer(routes)
	defer proxy.Close()

	wantReleaseWarning(t, proxy.URL, "may still be working; its last keepalive is not known: cannot read the session", "orders")
	<-h.Lost()
}

func TestReleaseWarnsIfTheMemberDoesNotListTheHolder(t *testing.T) {
	s := sdktest.Start(t)
	semaphore := s.Client(t).Semaphore("encoders", sdk.WithLimit(200))
	var last *sdk.Hold
	for range 101 { // one more than a member lists
		var err error
		if last, err = semaphore.Acquire(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
	}
	token := strconv.FormatInt(int64(last.Token()), 10)
	wantReleaseWarning(t, s.Endpoints()[0], "the client with token "+token+" may still be working", "encoders", "--semaphore", "--token", token)
	<-last.Lost()
}

func TestReleaseChecksTheSessionIfTheAnswerToItsCloseIsLost(t *testing.T) {
	s := sdktest.Start(t)
	member, err := url.Parse(s.Endpoints()[0])
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(member)
	for name, want := range map[string]int{"arrives": exit.OK, "lost": exit.Uncertain} {
		if _, err := s.Client(t).Mutex(name).Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		routes := http.NewServeMux()
		routes.Handle("/", forward)
		routes.HandleFunc("DELETE /v1/sessions/", func(w http.ResponseWriter, r *http.Request) {
			if name == "arrives" {
				forward.ServeHTTP(httptest.NewRecorder(), r)
			}
			w.WriteHeader(http.StatusGatewayTimeout)
		})
		proxy := httptest.NewServer(routes)
		var output bytes.Buffer
		args := []string{"release", name, "--force", "--close-session", "--timeout", "1m", "--endpoints", proxy.URL}
		if err := run(t.Context(), args, nil, &output, &output); exit.Code(err) != want {
			t.Errorf("request %s: %v, %q; want exit code %d", name, err, &output, want)
		}
		proxy.Close()
	}
}

func TestReleaseWarnsOfASilentReservation(t *testing.T) {
	t.Parallel()
	s := newPipelineScene(t)
	s.forward.ModifyResponse = func(r *http.Response) error { // 50 minutes have passed
		body, err := io.ReadAll(r.Body)
		r.Body.Close()
		body = regexp.MustCompile(`"keepalive_age_ms":\d+|"keepalive_unknown":"[^"]*"`).ReplaceAll(body, []byte(`"keepalive_age_ms":3000000`))
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.Header.Del("Content-Length")
		return err
	}
	proxy := httptest.NewServer(s.forward)
	defer proxy.Close()
	args := []string{"acquire", "marked", "--ttl", "1h", "--timeout", "1m", "--endpoints", s.member}
	if err := run(t.Context(), args, nil, io.Discard, io.Discard); err != nil {
		t.Fatal(err)
	}
	wantReleaseWarning(t, proxy.URL, "has a reservation", "marked", "--timeout", "1m")
	s.call(http.MethodPost, "/v1/locks/unmarked/acquire?ttl=1h")
	wantReleaseWarning(t, proxy.URL, "may be a reservation", "unmarked", "--timeout", "1m")
}

func TestHoldersReleaseFailsAfterACommandHasClosedItsSession(t *testing.T) {
	t.Parallel()
	s := sdktest.Start(t)
	command := func(args ...string) error {
		return run(t.Context(), append(args, "--timeout", "1m", "--endpoints", s.Endpoints()[0]), nil, io.Discard, io.Discard)
	}
	for _, closeSession := range []func(id string) error{
		func(id string) error { return command("sessions", "close", id, "--force") },
		func(string) error { return command("release", "orders", "--force", "--close-session") },
	} {
		h, err := s.Client(t).Mutex("orders").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		session := h.Session().ID().String()
		var stock struct{ Ticket string }
		status, answer, err := request(t.Context(), http.MethodPost, s.Endpoints()[0]+"/v1/locks/stock/enqueue?session="+session, "")
		if err != nil || status != http.StatusOK || json.Unmarshal([]byte(answer), &stock) != nil {
			t.Fatalf("enqueue = %d %s, %v", status, answer, err)
		}
		if err := closeSession(session); err != nil {
			t.Fatal(err)
		}
		err = command("release", "--ticket", stock.Ticket)
		if exit.Code(err) != exit.NotFound || !strings.Contains(err.Error(), "session closed by another client") {
			t.Errorf("release --ticket = %v; want the loss and its reason", err)
		}
	}
}
