// Package frametest is a proxy for the stream protocol. A test sees each frame between a client and a member, and
// decides which frames to send on.
package frametest

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A Config configures a [Proxy]. Its functions are called concurrently, and identify a member by its index in Members.
type Config struct {
	Members   []string       // their URLs
	Listeners []net.Listener // for the first members; the others get new ones

	// Admit reports whether a client may connect. If not, the client gets no answer to its handshake. nil admits all.
	Admit func(member int) bool

	// Serve gets each new stream, and usually calls [Stream.Run]. The stream ends when Serve returns.
	Serve func(s *Stream, member int)

	// ServeREST gets the requests for other paths than that of the stream. If it is nil, they get no answer.
	ServeREST func(w http.ResponseWriter, r *http.Request, member int)
}

// A Proxy has an endpoint on loopback for each member.
type Proxy struct {
	Endpoints []string // their URLs, in the order of the members

	tb      testing.TB
	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	servers []*httptest.Server
	streams sync.WaitGroup // the servers do not wait for hijacked connections
}

// Start starts a proxy. The caller must close it.
func Start(tb testing.TB, cfg Config) *Proxy {
	p := &Proxy{tb: tb, cfg: cfg}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	for i := range cfg.Members {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serve(w, r, i) }))
		if i < len(cfg.Listeners) {
			_ = server.Listener.Close() // it is unused
			server.Listener = cfg.Listeners[i]
		}
		server.Start()
		p.servers, p.Endpoints = append(p.servers, server), append(p.Endpoints, server.URL)
	}
	return p
}

// Close ends all streams, and waits until the functions of the Config have returned.
func (p *Proxy) Close() {
	p.cancel()
	for _, server := range p.servers {
		server.Close()
	}
	p.streams.Wait()
}

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request, member int) {
	if r.URL.Path != wire.Path && p.cfg.ServeREST != nil {
		p.cfg.ServeREST(w, r, member)
		return
	}
	if !p.serveStream(w, r, member) {
		panic(http.ErrAbortHandler) //nolint:forbidigo // net/http then closes the connection without an answer
	}
}

// serveStream connects a client to a member, and reports whether their stream has begun.
func (p *Proxy) serveStream(w http.ResponseWriter, r *http.Request, member int) bool {
	p.streams.Add(1)
	defer p.streams.Done()
	url, protocols := p.cfg.Members[member]+r.URL.Path, []string{wire.Subprotocol}
	server, _, err := websocket.Dial(p.ctx, url, &websocket.DialOptions{Subprotocols: protocols}) //nolint:bodyclose // Dial closes it
	if err != nil {
		return false
	}
	defer func() { _ = server.CloseNow() }()
	if p.cfg.Admit != nil && !p.cfg.Admit(member) {
		return false
	}
	client, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: protocols})
	if err != nil {
		return false
	}
	defer func() { _ = client.CloseNow() }()
	p.cfg.Serve(&Stream{Client: client, server: server, proxy: p}, member)
	return true
}

// A Direction is the way that a frame takes.
type Direction int

// The directions of a stream.
const (
	ToMember Direction = iota
	ToClient
)

// String returns an arrow for a trace that has the client on the left.
func (d Direction) String() string { return [...]string{"->", "<-"}[d] }

// A Stream is a client's connection to the proxy, with the proxy's connection to a member.
type Stream struct {
	Client *websocket.Conn // a test may close it, or write its own messages

	server *websocket.Conn
	proxy  *Proxy
}

// Run calls handle with the frames of each message, until both connections have ended. The two directions run
// concurrently, each in its order. A frame passes only if the test calls [Stream.Send].
//
// Run calls clientEnded when the client's connection has ended. If that returns true, the member's connection stays open.
func (s *Stream) Run(handle func(Direction, []wire.Frame), clientEnded func() (linger bool)) {
	var wg sync.WaitGroup
	wg.Go(func() {
		s.read(s.Client, ToMember, handle)
		linger := clientEnded()
		if !linger {
			_ = s.server.CloseNow() // ends the other direction
		}
	})
	s.read(s.server, ToClient, handle)
	_ = s.Client.CloseNow() // ends the other direction
	wg.Wait()
}

func (s *Stream) read(from *websocket.Conn, d Direction, handle func(Direction, []wire.Frame)) {
	from.SetReadLimit(-1)
	for {
		_, message, err := from.Read(s.proxy.ctx)
		if err != nil {
			return
		}
		frames, err := decode(message)
		if err != nil {
			s.proxy.tb.Errorf("the proxy cannot decode the message %x: %v", message, err)
			return
		}
		handle(d, frames)
	}
}

func decode(message []byte) (frames []wire.Frame, err error) {
	for decoder := wire.NewDecoder(message); ; {
		var f wire.Frame
		if err := decoder.Next(&f); errors.Is(err, io.EOF) {
			return frames, nil
		} else if err != nil {
			return nil, err
		}
		frames = append(frames, f)
	}
}

// Send sends the frames, if there are any, in one message. Frames of a broken connection are lost. Send may be called
// concurrently.
func (s *Stream) Send(d Direction, frames []wire.Frame) {
	if len(frames) == 0 {
		return
	}
	var message []byte
	for i := range frames {
		message = wire.AppendFrame(message, &frames[i])
	}
	to := s.Client
	if d == ToMember {
		to = s.server
	}
	_ = to.Write(s.proxy.ctx, websocket.MessageBinary, message)
}
