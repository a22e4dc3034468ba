package localuser

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// connect returns both ends of a connection to a listener at host.
func connect(t *testing.T, host string) (client, server net.Conn) {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	if server, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	return client, server
}

func TestOwnUserIsAdmittedAndLookedUpOnce(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "127.0.0.2", "::1"} {
		client, server := connect(t, host)
		// A client such as netcat closes its direction after the request.
		if err := client.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		ctx := NewGuard(slog.New(slog.DiscardHandler), "--http-listen").ConnContext(t.Context(), server)
		if err := errors.Join(Check(ctx), client.Close(), Check(ctx)); err != nil {
			t.Errorf("at %s: %v", host, err)
		}
	}
}

// The kernel shows root as the user of a closed socket. Its request may still be unread.
func TestClosedSocketIsRefusedWithoutAWarning(t *testing.T) {
	client, server := connect(t, "127.0.0.1")
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	err := NewGuard(slog.New(slog.NewTextHandler(&log, nil)), "--http-listen").Checker(server)()
	if !errors.Is(err, errNoSocket) || log.Len() > 0 {
		t.Errorf("the check returns %v, and logs %q; want errNoSocket, and no line", err, &log)
	}
}

// The user of a listener at the port of a client that has gone is not that client's user.
func TestListenerAtTheClientsPortDoesNotCount(t *testing.T) {
	port := freeport.Ports(t, 1)[0]
	client := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
	l, err := net.ListenTCP("tcp", client)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, server := connect(t, "127.0.0.1")
	if user, err := userOf(connFrom{server, client}); !errors.Is(err, errNoSocket) {
		t.Errorf("the user is %d, %v; want errNoSocket", user, err)
	}
}

// A connFrom is a connection with another remote address.
type connFrom struct {
	net.Conn
	client net.Addr
}

func (c connFrom) RemoteAddr() net.Addr { return c.client }
