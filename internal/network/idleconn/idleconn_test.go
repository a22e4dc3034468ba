package idleconn

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A socket has a request to read, also after Close, like one whose Read is just returning.
type socket struct {
	net.Conn
	closed bool
}

func (*socket) Read(p []byte) (int, error) { return strings.NewReader("GET /").Read(p) }

func (s *socket) Close() error {
	s.closed = true
	return nil
}

func TestLongestIdleConnectionIsClosedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set Set
		var reused, unused, slowHeader, stream, ended socket
		first := set.Track(&reused)
		SetState(set.Track(&unused), http.StateNew)
		if _, err := set.Track(&slowHeader).Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		SetState(set.Track(&stream), http.StateHijacked)
		SetState(set.Track(&ended), http.StateClosed)
		SetState(first, http.StateActive)
		SetState(first, http.StateIdle)
		if set.CloseOldest() {
			t.Fatal("closed a connection that was just used")
		}
		time.Sleep(After)
		if !set.CloseOldest() || !unused.closed || reused.closed {
			t.Fatalf("closed the unused connection: %v, the reused one: %v; want only the unused one", unused.closed, reused.closed)
		}
		if !set.CloseOldest() || !reused.closed {
			t.Fatal("the reused connection stays open")
		}
		if set.CloseOldest() {
			t.Error("closed a connection that is not idle")
		}
	})
}

func TestRequestThatArrivesDuringTheCloseIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set Set
		c := set.Track(&socket{})
		time.Sleep(After)
		set.CloseOldest()
		if n, err := io.ReadFull(c, make([]byte, 5)); n > 0 || err == nil {
			t.Errorf("Read = %d, %v; want an error and no bytes", n, err)
		}
	})
}

func TestConnectionCanStillBeReset(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c := new(Set).Track(accepted)
	if err := errors.Join(c.(interface{ SetLinger(seconds int) error }).SetLinger(0), c.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(client); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the client reads %v; want a reset", err)
	}
}
