package stream_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// Each broken stream is closed with the status for its error. Another stream works all the time.
func TestProtocolErrorsCloseOnlyTheirStream(t *testing.T) {
	m := membertest.StartOne(t)
	srv, url := serve(t, m, stream.Limits{MaxFrameBytes: 64 << 10, MaxStreams: 3, HelloTimeout: time.Second, Silence: 3 * time.Second})
	other, s := dialWithSession(t, url)
	stop := make(chan struct{})
	alive := make(chan struct{})
	go func() { // works on the other stream all the time
		defer close(alive)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for i := 0; ; i++ {
			_, c := other.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: fmt.Sprint("other/", i)})
			if f := <-c; f.Kind != wire.OK {
				t.Errorf("acquire on the other stream: %+v", f)
			}
			select {
			case <-tick.C:
			case <-stop:
				return
			}
		}
	}()
	hello := wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})
	for _, tt := range []struct {
		name string
		send func(p *testClient)
		code int
	}{
		{"a text message", func(p *testClient) { p.sendRaw(websocket.MessageText, []byte("hello")) }, wire.CloseNotBinary},
		{"a message of random bytes", func(p *testClient) { p.sendRaw(websocket.MessageBinary, []byte("\xff\xff\xff\xffgarbage")) }, wire.CloseMalformed},
		{"half a frame", func(p *testClient) { p.sendRaw(websocket.MessageBinary, hello[:3]) }, wire.CloseMalformed},
		{"a request with id 0", func(p *testClient) {
			p.sendRaw(websocket.MessageBinary, wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello}))
		}, wire.CloseMalformed},
		{"a request with the id of a subscription", func(p *testClient) {
			sub := wire.AppendFrame(hello, &wire.Frame{Kind: wire.Subscribe, ID: 7})
			p.sendRaw(websocket.MessageBinary, sub)
			p.waitPush(wire.OK)
			p.waitPush(wire.OK)
			p.sendRaw(websocket.MessageBinary, wire.AppendFrame(nil, &wire.Frame{Kind: wire.Touch, ID: 7}))
		}, wire.CloseMalformed},
		{"a message above the limit", func(p *testClient) { p.sendRaw(websocket.MessageBinary, make([]byte, 65<<10)) }, wire.CloseTooLarge},
		{"no HELLO", func(*testClient) {}, wire.CloseRefused},
		{"a silent client", func(p *testClient) { p.mustOK(wire.Frame{Kind: wire.Hello}) }, wire.CloseSilent},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := dial(t, url)
			tt.send(p)
			p.waitClosed(tt.code)
			eventually(t, func() bool { return srv.Len() == 1 })
		})
	}
	t.Run("the client disconnects within a message", func(t *testing.T) {
		p := dial(t, url)
		w, err := p.conn.Writer(context.Background(), websocket.MessageBinary)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = w.Write(hello[:5])
		p.close()
		eventually(t, func() bool { return srv.Len() == 1 })
	})
	t.Run("no subprotocol is named", func(t *testing.T) {
		conn, _, err := websocket.Dial(context.Background(), url, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = conn.Read(context.Background())
		if int(websocket.CloseStatus(err)) != wire.CloseRefused {
			t.Errorf("closed with %v; want status %d", err, wire.CloseRefused)
		}
		_ = conn.CloseNow()
		eventually(t, func() bool { return srv.Len() == 1 })
	})
	t.Run("too many streams", func(t *testing.T) {
		dial(t, url)
		dial(t, url)
		conn, resp, err := websocket.Dial(context.Background(), url, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
		if err == nil {
			_ = conn.CloseNow()
			t.Fatal("the stream above the limit was accepted")
		}
		if resp == nil || resp.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("response %v, error %v; want status 503", resp, err)
		}
	})
	t.Run("a plain HTTP request", func(t *testing.T) {
		resp, err := http.Get("http" + strings.TrimPrefix(url, "ws"))
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("status %d; want 503", resp.StatusCode)
		}
	})
	close(stop)
	<-alive
}

func TestCloseNotifiesClientsAndEndsWaits(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	srv, url := serve(t, m, stream.Limits{})
	p, s := dialWithSession(t, url)
	p.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "a"})
	_, wait := p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "a", WaitMS: -1, Deadlock: "report"})
	p.waitPush(wire.Waiting)
	_, answer := p.send(wire.Frame{Kind: wire.Subscribe, Name: "a"})
	p.await(answer)
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	closed := make(chan error, 1)
	go func() { closed <- srv.Close(ctx) }()
	p.waitPush(wire.Going)
	if f := p.await(wait); f.Code != wire.CodeShuttingDown {
		t.Errorf("answer to the wait: %+v; want shutting_down", f)
	}
	p.waitClosed(wire.CloseGoingAway)
	if err := <-closed; err != nil {
		t.Errorf("Close: %v", err)
	}
}

func TestCloseAbortsStreamsAfterItsDeadline(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	srv, url := serve(t, m, stream.Limits{})
	conn, _, err := websocket.Dial(context.Background(), url, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	if err := srv.Close(ctx); err == nil {
		t.Error("Close returned no error, although a client did not confirm the close")
	}
	if srv.Len() != 0 {
		t.Errorf("%d streams are open after Close", srv.Len())
	}
}

// A broken stream ends its waits. Its sessions and their holds stay, and requests can be repeated.
func TestSessionsSurviveABrokenStream(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	srv, url := serve(t, m, stream.Limits{})
	p, s := dialWithSession(t, url)
	hold := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "b", RequestID: "one"})
	p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "b", WaitMS: -1, RequestID: "two", Deadlock: "report"})
	p.waitPush(wire.Waiting)
	p.close()
	eventually(t, func() bool { return srv.Len() == 0 })
	q, _ := dialWithSession(t, url)
	at := q.mustOK(wire.Frame{Kind: wire.Attach, Session: s})
	if at.Total == 0 || at.Contenders[0].Token != hold.Token {
		t.Errorf("attached %+v", at)
	}
	again := q.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "b", RequestID: "one"})
	if again.Token != hold.Token || !again.RepeatedRequest {
		t.Errorf("repeated %+v", again)
	}
	_, wait := q.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "b", WaitMS: -1, RequestID: "two", Deadlock: "report"})
	q.waitPush(wire.Waiting)
	q.mustOK(wire.Frame{Kind: wire.Release, Session: s, Name: "b", Token: hold.Token})
	if f := q.await(wait); f.Kind != wire.OK {
		t.Errorf("answer to the repeated wait: %+v", f)
	}
}
