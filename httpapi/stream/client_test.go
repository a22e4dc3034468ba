package stream_test

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A testClient is the client of one stream. It finds answers by their ids, and keeps pushes in order.
type testClient struct {
	tb   testing.TB
	conn *websocket.Conn
	done sync.WaitGroup

	mu      sync.Mutex
	next    uint64 // the last id
	out     []byte // frames to send
	answers map[uint64]chan wire.Frame
	pushes  chan wire.Frame
	err     error // of the connection
	wake    chan struct{}
}

func dial(tb testing.TB, url string) *testClient {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		tb.Fatalf("dial the stream: %v", err)
	}
	conn.SetReadLimit(8 << 20)
	p := &testClient{tb: tb, conn: conn, answers: map[uint64]chan wire.Frame{}, pushes: make(chan wire.Frame, 10000), wake: make(chan struct{}, 1)}
	p.done.Go(p.read)
	p.done.Go(p.write)
	tb.Cleanup(p.close)
	return p
}

// testTTL outlasts a test, also on a slow machine. A testClient does not renew its sessions.
const testTTL = 10 * time.Minute

// open opens a session with testTTL.
func (p *testClient) open() uint64 {
	return p.mustOK(wire.Frame{Kind: wire.Open, TTLMS: testTTL.Milliseconds()}).Session
}

// dialWithSession dials, sends HELLO and opens a session.
func dialWithSession(tb testing.TB, url string) (*testClient, uint64) {
	tb.Helper()
	p := dial(tb, url)
	p.mustOK(wire.Frame{Kind: wire.Hello, Client: "test"})
	return p, p.open()
}

func (p *testClient) close() {
	_ = p.conn.CloseNow()
	p.done.Wait()
}

func (p *testClient) read() {
	defer close(p.pushes)
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, c := range p.answers {
			close(c)
		}
		p.answers = nil
		close(p.wake)
	}()
	for {
		_, b, err := p.conn.Read(context.Background())
		if err != nil {
			p.mu.Lock()
			p.err = err
			p.mu.Unlock()
			return
		}
		d := wire.NewDecoder(b)
		for {
			var f wire.Frame
			if err := d.Next(&f); err != nil {
				if !errors.Is(err, io.EOF) {
					p.tb.Errorf("the server sent a malformed message: %v", err)
				}
				break
			}
			if f.Kind == wire.OK || f.Kind == wire.Error {
				p.mu.Lock()
				c := p.answers[f.ID]
				delete(p.answers, f.ID)
				p.mu.Unlock()
				if c != nil {
					c <- f
					continue
				}
			}
			p.pushes <- f
		}
	}
}

func (p *testClient) write() {
	for range p.wake {
		p.mu.Lock()
		b := p.out
		p.out = nil
		p.mu.Unlock()
		if len(b) > 0 {
			_ = p.conn.Write(context.Background(), websocket.MessageBinary, b)
		}
	}
}

// send sends a request and returns a channel for its answer, which is closed if the stream ends first.
func (p *testClient) send(f wire.Frame) (id uint64, answer <-chan wire.Frame) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next++
	f.ID = p.next
	c := make(chan wire.Frame, 1)
	if p.answers == nil {
		close(c)
		return f.ID, c
	}
	if f.Kind != wire.Cancel {
		p.answers[f.ID] = c
	}
	p.out = wire.AppendFrame(p.out, &f)
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return f.ID, c
}

// sendRaw sends bytes as one message.
func (p *testClient) sendRaw(kind websocket.MessageType, b []byte) {
	p.tb.Helper()
	if err := p.conn.Write(context.Background(), kind, b); err != nil {
		p.tb.Fatal(err)
	}
}

func (p *testClient) await(c <-chan wire.Frame) wire.Frame {
	p.tb.Helper()
	select {
	case a, ok := <-c:
		if !ok {
			p.tb.Fatalf("the stream ended early: %v", p.connErr())
		}
		return a
	case <-time.After(poll.Timeout):
		p.tb.Fatalf("no answer within %v", poll.Timeout)
	}
	return wire.Frame{}
}

// call sends a request and returns its answer.
func (p *testClient) call(f wire.Frame) wire.Frame {
	p.tb.Helper()
	_, c := p.send(f)
	return p.await(c)
}

// mustOK sends a request and fails the test if the answer is an error.
func (p *testClient) mustOK(f wire.Frame) wire.Frame {
	p.tb.Helper()
	a := p.call(f)
	if a.Kind != wire.OK {
		p.tb.Fatalf("request of kind %d failed: %s: %s", f.Kind, a.Code, a.Message)
	}
	return a
}

// mustFail sends a request and fails the test unless the answer is an error with this code.
func (p *testClient) mustFail(f wire.Frame, code string) wire.Frame {
	p.tb.Helper()
	a := p.call(f)
	if a.Kind != wire.Error || a.Code != code {
		p.tb.Fatalf("request of kind %d got answer %d, code %q: %s; want code %s", f.Kind, a.Kind, a.Code, a.Message, code)
	}
	return a
}

// waitPush waits for the next push of a kind, and drops others.
func (p *testClient) waitPush(kind wire.Kind) wire.Frame {
	p.tb.Helper()
	timeout := time.After(poll.Timeout)
	for {
		select {
		case f, ok := <-p.pushes:
			if !ok {
				p.tb.Fatalf("the stream ended early: %v", p.connErr())
			}
			if f.Kind == kind {
				return f
			}
		case <-timeout:
			p.tb.Fatalf("no push of kind %d within %v", kind, poll.Timeout)
		}
	}
}

func (p *testClient) connErr() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// waitClosed waits until the stream is closed, and checks the status code.
func (p *testClient) waitClosed(code int) {
	p.tb.Helper()
	p.done.Wait()
	if got := int(websocket.CloseStatus(p.connErr())); got != code {
		p.tb.Fatalf("the stream closed with status %d, error %v; want status %d", got, p.connErr(), code)
	}
}
