package httpapi

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A stream uses the same server as all other requests, and ends when the server closes.
func TestStreamEndsWithTheServer(t *testing.T) {
	b := newFixture()
	b.Limits.MaxConns = 1
	a := b.start(t)
	s := NewServer(a)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(Listener{Listener: l}) }()

	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	url := "http://" + l.Addr().String()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	conn, _, err := websocket.Dial(ctx, url+wire.Path, &websocket.DialOptions{HTTPClient: client, Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	// MaxConns is 1, but does not include streams. So another connection is possible, soon after the server has
	// sent its response to the handshake.
	eventually(t, "a connection beside the stream", func() bool {
		resp, err := client.Get(url + "/v1/status")
		if err != nil {
			return false
		}
		_ = resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})

	if err := conn.Write(ctx, websocket.MessageBinary, wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})); err != nil {
		t.Fatal(err)
	}
	if f := readFrame(t, ctx, conn); f.Kind != wire.OK || f.Member != "m1" || f.Version != "v0.0.1" || f.MaxInFlight != 1024 {
		t.Errorf("response to HELLO = %+v; want the member's data", f)
	}
	closed := make(chan error, 1)
	go func() { closed <- s.Close(ctx) }()
	if f := readFrame(t, ctx, conn); f.Kind != wire.Going {
		t.Errorf("notification = %+v; want GOING", f)
	}
	if _, _, err := conn.Read(ctx); int(websocket.CloseStatus(err)) != wire.CloseGoingAway {
		t.Errorf("the stream ended with %v; want CloseGoingAway", err)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
	if n := s.openConns.Load(); n != 0 {
		t.Errorf("%d connections are still counted; want 0", n)
	}
	if n := testutil.ToFloat64(a.metrics.requests.WithLabelValues("GET "+wire.Path, "101")); n != 1 {
		t.Errorf("%v requests were counted with status 101; want 1", n)
	}
}

// The end of a subscription is no reason for an operator to act.
func TestCancelledSubscriptionIsNotLogged(t *testing.T) {
	var log bytes.Buffer
	a, _ := newLoggingMemberAPI(t, slog.New(slog.NewTextHandler(&log, nil)))
	server := httptest.NewServer(a.Handler())
	defer server.Close()
	conn, _, err := websocket.Dial(t.Context(), server.URL+wire.Path, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	var last wire.Frame
	for _, f := range []wire.Frame{{Kind: wire.Hello, ID: 1}, {Kind: wire.Subscribe, ID: 2}, {Kind: wire.Cancel, Target: 2}} {
		if err := conn.Write(t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &f)); err != nil {
			t.Fatal(err)
		}
		last = readFrame(t, t.Context(), conn)
	}
	if last.ID != 2 || last.Code != wire.CodeCancelled || log.Len() != 0 {
		t.Errorf("answer %+v and log %q; want the code cancelled and no log", last, log.String())
	}
}

// readFrame reads a message that contains one frame.
func readFrame(t *testing.T, ctx context.Context, conn *websocket.Conn) (f wire.Frame) {
	t.Helper()
	_, b, err := conn.Read(ctx)
	if err != nil {
		t.Fatal(err)
	}
	d := wire.NewDecoder(b)
	if err := d.Next(&f); err != nil {
		t.Fatal(err)
	}
	var rest wire.Frame
	if err := d.Next(&rest); err != io.EOF {
		t.Errorf("second frame = %+v, %v; want EOF", rest, err)
	}
	return f
}

// Every error code in package wire is in the table of errors, or only for streams.
func TestStreamCodesAreKnown(t *testing.T) {
	known := map[string]bool{
		wire.CodeCancelled: true, wire.CodeEventsGone: true, wire.CodeTooSlow: true,
		wire.CodeUnknownKind: true, wire.CodeHelloRequired: true,
	}
	for _, p := range problems {
		known[p.code] = true
	}
	for _, code := range wire.Codes {
		if !known[code] {
			t.Errorf("the table of errors has no code %s", code)
		}
	}
}
