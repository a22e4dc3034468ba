package stream

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// The reset shows that the kernel has dropped the data that the client had not read.
func TestAbortResetsTheConnection(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*httptest.Server){"without TLS": (*httptest.Server).Start, "with TLS": (*httptest.Server).StartTLS} {
		t.Run(name, func(t *testing.T) {
			srv, err := New(Config{Service: fakeService})
			if err != nil {
				t.Fatal(err)
			}
			streams := make(chan *stream, 1)
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s := newStream(srv, nil)
				if s.upgrade(w, r) {
					streams <- s
				}
			}))
			start(server)
			defer server.Close()
			conn, _, err := websocket.Dial(t.Context(), server.URL, &websocket.DialOptions{HTTPClient: server.Client(), Subprotocols: []string{wire.Subprotocol}})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.CloseNow()
			s, written := <-streams, make(chan error, 1)
			go func() { written <- s.writeMessage(make([]byte, 64<<20)) }() // more than the kernel's buffers hold
			conn.SetReadLimit(-1)
			_, message, err := conn.Reader(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			s.abort()
			if err := <-written; err == nil {
				t.Error("the write succeeded, although the client read nothing")
			}
			if _, err := io.Copy(io.Discard, message); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the client got the error %v; want %v", err, syscall.ECONNRESET)
			}
		})
	}
}
