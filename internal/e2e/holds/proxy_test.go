//go:build linux

package holds

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/testkit/frametest"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A proxy passes the streams of one sequence, and its sidecar's requests, to the members, and injects their faults. It has
// an endpoint for each member.
type proxy struct {
	trace     *trace
	mode      mode
	members   []string
	endpoints []string
	streams   *frametest.Proxy
	transport http.Transport
	detour    int      // REST requests go to the member that comes this many places after that of their endpoint
	onGrant   sync.Map // by the path of a REST request: a func() that runs before a successful answer passes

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
	stream *frametest.Stream
	client *websocket.Conn
	number int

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

const toMember, toClient = frametest.ToMember, frametest.ToClient

func startProxy(s *sequence) *proxy {
	p := &proxy{
		trace: s.trace, mode: s.mode, members: s.cluster.Endpoints(), sent: map[string]bool{}, enqueued: map[string]int64{},
		errors: randomErrorRates(s), random: rand.New(rand.NewPCG(s.random.Uint64(), 0)),
	}
	if s.usesSidecar() {
		p.detour = s.random.IntN(len(p.members))
	}
	p.streams = frametest.Start(s.t, frametest.Config{Members: p.members, Serve: p.serve, ServeREST: p.forward})
	p.endpoints = p.streams.Endpoints
	return p
}

func (p *proxy) close() {
	p.streams.Close()
	p.transport.CloseIdleConnections()
}

func (p *proxy) serve(stream *frametest.Stream, member int) {
	l := &link{
		stream: stream, client: stream.Client, progress: progress{member: member, opened: time.Now()}, requests: map[uint64]wire.Frame{},
	}
	p.mu.Lock()
	if p.cut {
		p.mu.Unlock()
		return // the client dials again
	}
	p.links = append(p.links, l)
	l.number = len(p.links)
	p.mu.Unlock()

	stream.Run(func(d frametest.Direction, message []wire.Frame) { p.handle(l, d, message) }, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return l.lingers
	})
	p.trace.add("        link %d to m%d has ended", l.number, member+1)
}

// forward passes a REST request to a member. The answer may be late, or an error although the request has taken effect.
func (p *proxy) forward(w http.ResponseWriter, r *http.Request, member int) {
	member = (member + p.detour) % len(p.members)
	(&httputil.ReverseProxy{
		Transport: &p.transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(p.members[member], "://")
		},
		ModifyResponse: func(response *http.Response) error {
			if hook, ok := p.onGrant.Load(r.URL.Path); ok && response.StatusCode == http.StatusOK {
				hook.(func())()
			}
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

// handle forwards or answers the frames of a message, after the stall of their direction.
func (p *proxy) handle(l *link, d frametest.Direction, message []wire.Frame) {
	p.mu.Lock()
	stall := l.stalls[d]
	p.mu.Unlock()
	time.Sleep(time.Until(stall))
	passed, returned := p.filter(l, d, message)
	l.stream.Send(d, passed)
	l.stream.Send(toClient, returned)
}

// filter returns the frames of a message that pass, and the proxy's own answers to the others.
func (p *proxy) filter(l *link, d frametest.Direction, message []wire.Frame) (passed, returned []wire.Frame) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range message {
		text := frametest.Describe(&f)
		var fate string
		switch {
		case d == toMember:
			if code := p.handleRequest(l, &f); code != "" {
				returned, fate = append(returned, *injectedError(&f, code)), "REFUSED with "+code
			}
		case p.mode.dropsPushes && (f.Kind == wire.HoldLost || f.Kind == wire.SessionLost):
			fate = "DROPPED"
		case f.Kind == wire.OK:
			if code := p.handleSuccess(l, &f); code != "" {
				passed, fate = append(passed, *injectedError(&f, code)), "REPLACED by "+code
			}
		}
		if fate == "" {
			passed = append(passed, f)
		}
		if kind := l.requests[f.ID].Kind; kind != wire.Touch && kind != wire.Hello {
			p.trace.add("        link %d %s %s %s", l.number, d, text, fate)
		}
	}
	return passed, returned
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
