package stream

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A faultyListener accepts connections whose writes fail with writeErr as soon as it is set.
type faultyListener struct {
	net.Listener
	writeErr atomic.Pointer[error]
}

type faultyConn struct {
	net.Conn
	listener *faultyListener
}

func (l *faultyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return faultyConn{conn, l}, err
}

func (c faultyConn) Write(b []byte) (int, error) {
	if err := c.listener.writeErr.Load(); err != nil {
		return 0, *err
	}
	return c.Conn.Write(b)
}

func TestStreamsAreCountedByTheReasonForTheirEnd(t *testing.T) {
	t.Parallel()
	hello := wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})
	for _, tt := range []struct {
		name     string
		message  []byte // the client's first
		writeErr error  // of the member's answer; nil: none
		code     int
	}{
		{"the connection breaks during the answer", hello, errors.New("broken pipe"), 1006},
		{"the client does not read the answer in time", hello, os.ErrDeadlineExceeded, wire.CloseSlowReader},
		{"the client's message is too large", make([]byte, 1<<20), nil, wire.CloseTooLarge},
	} {
		t.Run(tt.name, func(t *testing.T) {
			srv, err := New(Config{
				Service: fakeService, Member: 1,
				ErrorCode: func(error) (string, bool) { return "any", false },
			})
			if err != nil {
				t.Fatal(err)
			}
			s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = srv.Serve(w, r) }))
			listener := &faultyListener{Listener: s.Listener}
			s.Listener = listener
			s.Start()
			defer s.Close()
			ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
			defer cancel()
			conn, _, err := websocket.Dial(ctx, s.URL, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.CloseNow()
			if tt.writeErr != nil {
				listener.writeErr.Store(&tt.writeErr)
			}
			_ = conn.Write(ctx, websocket.MessageBinary, tt.message) // fails if the member closes the connection first
			if _, _, err := conn.Read(ctx); err == nil {
				t.Error("the client got an answer; want the end of the stream")
			}
			quorumtest.Eventually(t, "the end of the stream", func() bool { return srv.Len() == 0 })
			for _, code := range wire.CloseCodes {
				want := 0.0
				if code == tt.code {
					want = 1
				}
				if got := testutil.ToFloat64(srv.metrics.closed.WithLabelValues(strconv.Itoa(code))); got != want {
					t.Errorf("%v streams were counted with status %d; want %v", got, code, want)
				}
			}
		})
	}
}

// A client can close its stream with any of thousands of status codes. They must not become label values.
func TestUnknownStatusCodesAreCountedTogether(t *testing.T) {
	t.Parallel()
	srv, err := New(Config{Service: fakeService, Member: 1, ErrorCode: func(error) (string, bool) { return "any", false }})
	if err != nil {
		t.Fatal(err)
	}
	closed := srv.metrics.closed
	before := testutil.CollectAndCount(closed)
	for code := range 100 {
		srv.metrics.countClosed(nil, websocket.CloseError{Code: websocket.StatusCode(3000 + code)})
	}
	srv.metrics.countClosed(nil, websocket.CloseError{Code: 1000})
	if after := testutil.CollectAndCount(closed); after != before {
		t.Errorf("the metric has %d series; want %d, as at the start", after, before)
	}
	if other, normal := testutil.ToFloat64(closed.WithLabelValues("other")), testutil.ToFloat64(closed.WithLabelValues("1000")); other != 100 || normal != 1 {
		t.Errorf("%v streams were counted as other, %v with status 1000; want 100 and 1", other, normal)
	}
}
