package httpapi

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// The log must show operators who lost a lock to a forced release, from which address it came, and why.
func TestForcedReleaseIsLogged(t *testing.T) {
	var log bytes.Buffer // safe: slog's handlers write one line at a time
	a, _ := newLoggingMemberAPI(t, slog.New(slog.NewTextHandler(&log, nil)))
	session := "" // session of the last hold
	acquire := func(path, body string) string {
		t.Helper()
		hold := wantFields(t, do(t, a, http.MethodPost, path, body), http.StatusOK, nil)
		session = hold["session"].(string)
		return fmt.Sprintf("%.0f", hold["token"])
	}
	wantLine := func(name, token, holder, reason string) {
		t.Helper()
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		log.Reset()
		if len(lines) != 1 {
			t.Fatalf("the log has %d lines %q; want 1", len(lines), lines)
		}
		for _, want := range []string{"level=INFO", `msg="released by force"`, "name=" + name, "token=" + token, "holder=" + holder, "reason=" + reason, "remote=1", "session=" + session} {
			if !strings.Contains(lines[0], want) {
				t.Errorf("log line %q; want %s in it", lines[0], want)
			}
		}
	}

	token := acquire("/v1/locks/a/acquire", `{"ttl":"30s","owner":"ann"}`)
	do(t, a, http.MethodPost, "/v1/locks/a/release", `{"force":true,"reason":"stuck"}`)
	wantLine("a", token, "ann", "stuck")

	token = acquire("/v1/semaphores/s/acquire", `{"ttl":"30s","owner":"bob","limit":2}`)
	do(t, a, http.MethodPost, "/v1/semaphores/s/release", `{"force":true,"token":`+token+`,"reason":"gone"}`)
	wantLine("s", token, "bob", "gone")

	token = acquire("/v1/locks/b/acquire", `{"ttl":"30s","owner":"eve"}`)
	server := httptest.NewServer(a.Handler())
	defer server.Close()
	conn, _, err := websocket.Dial(t.Context(), server.URL+wire.Path, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.CloseNow() }()
	batch := wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})
	batch = wire.AppendFrame(batch, &wire.Frame{Kind: wire.Release, ID: 2, Name: "b", Force: true, Reason: "late"})
	if err := conn.Write(t.Context(), websocket.MessageBinary, batch); err != nil {
		t.Fatal(err)
	}
	for id := uint64(0); id != 2; {
		_, answer, err := conn.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var f wire.Frame
		for d := wire.NewDecoder(answer); id != 2 && d.Next(&f) == nil; { // the answer to HELLO may follow
			id = f.ID
		}
	}
	wantLine("b", token, "eve", "late")

	// A release by the holder is not logged.
	one := wantFields(t, do(t, a, http.MethodPost, "/v1/locks/a/acquire", ""), http.StatusOK, nil)
	do(t, a, http.MethodPost, "/v1/locks/a/release", `{"session":"`+one["session"].(string)+`"}`)
	if log.Len() != 0 {
		t.Errorf("log = %q; want it empty", log.String())
	}
}
