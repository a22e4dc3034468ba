//go:build linux

package holds

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
)

// A proxy passes the streams of one sequence to the members, and injects their faults. It has an endpoint for each member.
type proxy struct {
	trace     *trace
	mode      mode
	endpoints []string
	streams   *frametest.Proxy
	hooks     sync.Map // by moment: a *func() that runs before the frame passes

	mu       sync.Mutex
	errors   errorRates
	random   *rand.Rand
	links    []*link
	sessions []string         // all that the client has opened
	sent     map[string]bool  // the request ids that a member has received
	enqueued map[string]int64 // for each tag, the greatest token with which a member has answered its enqueue

	cut    bool                    // no stream passes
	delays map[wire.Kind]time.Time // until which the responses to each kind of request wait
}

// A link is a client's connection to the proxy, with the proxy's connection to a member.
type link struct {
	stream  *frametest.Stream
	client  *websocket.Conn
	number  int
	delayed sync.WaitGroup // sends the frames that later ones may overtake

	// Guarded by proxy.mu.
	progress
	requests      map[uint64]wire.Frame   // the latest with each id
	parts         map[uint64][]wire.Frame // of the responses that are incomplete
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
		trace: s.trace, mode: s.mode, sent: map[string]bool{}, enqueued: map[string]int64{}, delays: map[wire.Kind]time.Time{},
		errors: randomErrorRates(s), random: rand.New(rand.NewPCG(s.random.Uint64(), 0)),
	}
	p.streams = frametest.Start(s.t, frametest.Config{Members: s.cluster.Endpoints(), Serve: p.serve})
	p.endpoints = p.streams.Endpoints
	return p
}

func (p *proxy) close() { p.streams.Close() }

func (p *proxy) serve(stream *frametest.Stream, member int) {
	l := &link{
		stream: stream, client: stream.Client, progress: progress{member: member, opened: time.Now()}, requests: map[uint64]wire.Frame{},
		parts: map[uint64][]wire.Frame{},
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
	l.delayed.Wait()
}

// breakStream ends the client's current stream. The client dials again.
func (p *proxy) breakStream() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.currentLocked().client.CloseNow() // it may be closed already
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

// filter returns the frames of a message that pass at once, and the proxy's own answers to the others.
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
				passed, fate = append(passed, p.schedule(l, d, &f, injectedError(&f, code))...), "REPLACED by "+code
			}
		}
		if fate == "" {
			passed = append(passed, p.schedule(l, d, &f, &f)...)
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
	if getsAnswer(f) {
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
