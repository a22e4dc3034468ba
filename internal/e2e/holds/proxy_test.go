//go:build linux

package holds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A proxy passes the streams of one sequence, and its sidecar's requests, to the members, and injects their faults. It has
// an endpoint for each member.
type proxy struct {
	t         *testing.T
	trace     *trace
	mode      mode
	members   []string
	endpoints []string
	servers   []*httptest.Server
	ctx       context.Context
	cancel    context.CancelFunc
	transport http.Transport
	streams   sync.WaitGroup

	mu       sync.Mutex
	errors   errorRates
	random   *rand.Rand
	links    []*link
	sessions []string         // all that the client has opened
	sent     map[string]bool  // the request ids that a member has received
	enqueued map[string]int64 // for each tag, the greatest token with which a member has answered its enqueue

	cut       bool      // no stream passes
	restStall time.Time // until which the answers to REST requests wait
}

// A link is a client's connection to the proxy, with the proxy's connection to a member.
type link struct {
	client, server *websocket.Conn
	number         int

	// Guarded by proxy.mu.
	progress
	requests      map[uint64]wire.Frame // the latest with each id
	lastKeepAlive time.Time
	stalls        [2]time.Time // until which frames wait, for each direction
	lingers       bool         // the member does not learn that the client's connection has ended
}

// A progress describes a link for the comparison.
type progress struct {
	member    int
	opened    time.Time
	keptAlive time.Time // the arrival of the last keepalive whose answer the client has handled
}

type direction int

const (
	toMember direction = iota
	toClient
)

func (d direction) String() string { return [...]string{"->", "<-"}[d] }

func startProxy(s *sequence) *proxy {
	p := &proxy{
		t: s.t, trace: s.trace, mode: s.mode, members: s.cluster.Endpoints(), sent: map[string]bool{}, enqueued: map[string]int64{},
		errors: randomErrorRates(s), random: rand.New(rand.NewPCG(s.random.Uint64(), 0)),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	for i := range p.members {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serve(w, r, i) }))
		p.servers, p.endpoints = append(p.servers, server), append(p.endpoints, server.URL)
	}
	return p
}

func (p *proxy) close() {
	p.cancel()
	for _, server := range p.servers {
		server.Close()
	}
	p.streams.Wait()
	p.transport.CloseIdleConnections()
}

func (p *proxy) serve(w http.ResponseWriter, r *http.Request, member int) {
	if r.URL.Path != wire.Path {
		p.forward(w, r, member)
		return
	}
	p.streams.Add(1)
	defer p.streams.Done()
	protocols := []string{wire.Subprotocol}
	server, _, err := websocket.Dial(p.ctx, p.members[member]+wire.Path, &websocket.DialOptions{Subprotocols: protocols})
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.CloseNow()
	client, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: protocols})
	if err != nil {
		return
	}
	l := &link{client: client, server: server, progress: progress{member: member, opened: time.Now()}, requests: map[uint64]wire.Frame{}}
	p.mu.Lock()
	if p.cut {
		p.mu.Unlock()
		_ = client.CloseNow() // the client dials again
		return
	}
	p.links = append(p.links, l)
	l.number = len(p.links)
	p.mu.Unlock()

	var wg sync.WaitGroup
	wg.Go(func() {
		p.pump(l, toMember, client, server)
		p.mu.Lock()
		lingers := l.lingers
		p.mu.Unlock()
		if !lingers {
			_ = server.CloseNow() // ends the other pump
		}
	})
	p.pump(l, toClient, server, client)
	_ = client.CloseNow() // ends the other pump
	wg.Wait()
	p.trace.add("        link %d to m%d has ended", l.number, member+1)
}

// forward passes a REST request to a member. The answer may be late, or an error although the request has taken effect.
func (p *proxy) forward(w http.ResponseWriter, r *http.Request, member int) {
	(&httputil.ReverseProxy{
		Transport: &p.transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(p.members[member], "://")
		},
		ModifyResponse: func(response *http.Response) error {
			p.mu.Lock()
			stall, fate := p.restStall, p.sometimes(p.errors.any, "DROPPED")
			p.mu.Unlock()
			p.trace.add("        m%d answers %s %s with %d %s", member+1, r.Method, r.URL.Path, response.StatusCode, fate)
			if time.Sleep(time.Until(stall)); fate != "" {
				return errors.New(fate)
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}).ServeHTTP(w, r)
}

// cutStreams begins or ends a time in which no stream passes.
func (p *proxy) cutStreams(cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cut = cut; cut {
		for _, l := range p.links {
			_ = l.client.CloseNow() // it may be closed already
		}
	}
}

// pump passes the frames of one direction, in their order. Frames of a broken connection are lost.
func (p *proxy) pump(l *link, d direction, from, to *websocket.Conn) {
	from.SetReadLimit(-1)
	for {
		_, message, err := from.Read(p.ctx)
		if err != nil {
			return
		}
		p.mu.Lock()
		stall := l.stalls[d]
		p.mu.Unlock()
		time.Sleep(time.Until(stall))
		passed, returned := p.filter(l, d, message)
		if len(passed) > 0 {
			_ = to.Write(p.ctx, websocket.MessageBinary, passed)
		}
		if len(returned) > 0 {
			_ = from.Write(p.ctx, websocket.MessageBinary, returned)
		}
	}
}

// filter returns the frames of a message that pass, and the proxy's own answers to the others.
func (p *proxy) filter(l *link, d direction, message []byte) (passed, returned []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for frames := wire.NewDecoder(message); ; {
		var f wire.Frame
		if err := frames.Next(&f); err != nil {
			if !errors.Is(err, io.EOF) {
				p.t.Errorf("the proxy cannot decode the message %x: %v", message, err)
			}
			return passed, returned
		}
		text := describeFrame(&f)
		var fate string
		switch {
		case d == toMember:
			if code := p.handleRequest(l, &f); code != "" {
				returned, fate = wire.AppendFrame(returned, injectedError(&f, code)), "REFUSED with "+code
			}
		case p.mode.dropsPushes && (f.Kind == wire.HoldLost || f.Kind == wire.SessionLost):
			fate = "DROPPED"
		case f.Kind == wire.OK:
			if code := p.handleSuccess(l, &f); code != "" {
				passed, fate = wire.AppendFrame(passed, injectedError(&f, code)), "REPLACED by "+code
			}
		}
		if fate == "" {
			passed = wire.AppendFrame(passed, &f)
		}
		if kind := l.requests[f.ID].Kind; kind != wire.Touch && kind != wire.Hello {
			p.trace.add("        link %d %s %s %s", l.number, d, text, fate)
		}
	}
}

// handleRequest returns the code of the error that the client gets at once, if any.
func (p *proxy) handleRequest(l *link, f *wire.Frame) (code string) {
	if f.Kind == wire.Touch {
		l.keptAlive, l.lastKeepAlive = l.lastKeepAlive, time.Now() // a client sends the next one after the answer
		if !p.mode.dropsPushes {
			*f = wire.Frame{Kind: f.Kind, ID: f.ID, Sessions: f.Sessions, PausedMS: f.PausedMS, TTLMS: f.TTLMS}
		}
	}
	if f.Kind != wire.Cancel {
		l.requests[f.ID] = *f
	}
	code = p.refusal(f)
	if code == "" && f.RequestID != "" {
		p.sent[f.RequestID] = true
	}
	return code
}

// handleSuccess returns the code of the error that the client gets instead of an OK, if any.
func (p *proxy) handleSuccess(l *link, f *wire.Frame) (code string) {
	request := l.requests[f.ID]
	if id := sdk.SessionID(f.Session).String(); request.Kind == wire.Open && !slices.Contains(p.sessions, id) {
		p.sessions = append(p.sessions, id)
	}
	if request.Kind == wire.Enqueue || request.Kind == wire.EnqueuePermits {
		tag := request.Metadata["step"]
		p.enqueued[tag] = max(p.enqueued[tag], f.Token)
	}
	return p.failure(&request)
}

// wasReplaced reports whether a repeated enqueue was answered with a later entry than e, which may have ended before.
func (p *proxy) wasReplaced(e entry) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return e.Token < p.enqueued[e.tag()]
}

func (p *proxy) openedSessions() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.sessions)
}

// current returns the progress of the last link that has had more than its HELLO: a client may dial several members at once.
func (p *proxy) current() progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.currentLocked().progress
}

func (p *proxy) currentLocked() *link {
	for _, l := range slices.Backward(p.links) {
		if len(l.requests) > 1 {
			return l
		}
	}
	return p.links[len(p.links)-1]
}

var kindNames = map[wire.Kind]string{
	wire.Open: "OPEN", wire.Attach: "ATTACH", wire.Close: "CLOSE", wire.Acquire: "ACQUIRE", wire.Enqueue: "ENQUEUE",
	wire.Await: "AWAIT", wire.Leave: "LEAVE", wire.Release: "RELEASE", wire.Queue: "QUEUE", wire.Cancel: "CANCEL",
	wire.Downgrade: "DOWNGRADE", wire.AcquireAll: "ACQUIRE_ALL", wire.ReleaseAll: "RELEASE_ALL", wire.Semaphore: "SEMAPHORE",
	wire.AcquirePermits: "ACQUIRE_PERMITS", wire.EnqueuePermits: "ENQUEUE_PERMITS", wire.ReleasePermits: "RELEASE_PERMITS",
	wire.Enter: "ENTER", wire.Exit: "EXIT", wire.Campaign: "CAMPAIGN", wire.Proclaim: "PROCLAIM", wire.HandOver: "HANDOVER",
	wire.OK: "OK", wire.Error: "ERROR", wire.Waiting: "WAITING", wire.SessionLost: "SESSION_LOST", wire.HoldLost: "HOLD_LOST",
	wire.Detached: "DETACHED", wire.Asked: "ASKED",
}

func describeFrame(f *wire.Frame) string {
	text, known := kindNames[f.Kind]
	if !known {
		text = fmt.Sprint("kind ", int(f.Kind))
	}
	for _, field := range [][2]any{
		{"id", f.ID},
		{"target", f.Target},
		{"session", fmt.Sprintf("%x", f.Session)},
		{"name", f.Name},
		{"token", f.Token},
		{"position", f.Position},
		{"request_id", f.RequestID},
		{"code", f.Code},
		{"cause", f.Cause},
	} {
		if value := fmt.Sprint(field[1]); value != "" && value != "0" {
			text += fmt.Sprintf(" %s=%s", field[0], value)
		}
	}
	return text
}
