package sidecar

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
)

// A restHandler gets the request in a REST frame, and writes the response that the sidecar receives. member sends the request on
// over the same stream. A panic with [http.ErrAbortHandler] breaks that stream.
//
// The handler also gets each new stream, as a request for its path. member then serves it until the request's context ends.
type restHandler = func(w http.ResponseWriter, r *http.Request, member http.Handler)

// A restProxy is between a sidecar and the member.
type restProxy struct {
	action string                 // handle gets the requests whose paths end with it
	handle restHandler            // nil: all requests pass
	pass   func(*wire.Frame) bool // sees each frame first, and reports whether it may pass; nil: all do
	admit  func(member int) bool  // see [frametest.Config]

	// delay may return a channel. Later frames then overtake the frame, until that channel is closed.
	delay func(*wire.Frame) <-chan struct{}
}

// startSidecarBehind starts a sidecar whose requests that end with action pass through handle, and returns its URL.
func startSidecarBehind(t *testing.T, action string, handle restHandler, tweaks ...func(*Config)) string {
	return startSidecar(t, append(tweaks, behind(t, action, handle))...).appURL
}

// behind is the tweak of startSidecarBehind.
func behind(t *testing.T, action string, handle restHandler) func(*Config) {
	return withEndpoints(restProxy{action: action, handle: handle}.start(t, member))
}

func withEndpoints(endpoints ...string) func(*Config) {
	return func(c *Config) { c.Endpoints = endpoints }
}

// actionOf returns the last segment of a path.
func actionOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// breakStream ends a restHandler, and the stream of its request.
func breakStream() {
	panic(http.ErrAbortHandler) //nolint:forbidigo // as in an HTTP handler
}

// start returns the endpoint of a proxy for the member with that URL.
func (p restProxy) start(t *testing.T, url string) string {
	proxy := frametest.Start(t, frametest.Config{Members: []string{url}, Admit: p.admit, Serve: func(stream *frametest.Stream, _ int) {
		s := &proxiedStream{restProxy: p, stream: stream}
		if r := httptest.NewRequest(get, wire.Path, nil); p.handles(r) {
			p.handle(httptest.NewRecorder(), r, s)
		} else {
			s.ServeHTTP(nil, r)
		}
	}})
	t.Cleanup(proxy.Close)
	return proxy.Endpoints[0]
}

func (p restProxy) handles(r *http.Request) bool {
	return p.handle != nil && strings.HasSuffix(r.URL.Path, p.action)
}

// A proxiedStream is one stream through a restProxy.
type proxiedStream struct {
	restProxy
	stream   *frametest.Stream
	ctx      context.Context // ends with the stream
	requests sync.Map        // by its id, each *proxiedRequest whose handler runs
}

// A proxiedRequest is the member of a restHandler.
type proxiedRequest struct {
	*proxiedStream
	frame   wire.Frame
	cancel  context.CancelFunc
	answers chan wire.Frame
}

// ServeHTTP serves the stream.
func (s *proxiedStream) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	defer context.AfterFunc(r.Context(), func() { _ = s.stream.Client.CloseNow() })()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	s.ctx = ctx
	s.stream.Run(func(d frametest.Direction, frames []wire.Frame) {
		var passing []wire.Frame
		for _, f := range frames {
			if (s.pass == nil || s.pass(&f)) && !s.holdBack(d, f) && !s.divert(&f) {
				passing = append(passing, f)
			}
		}
		s.stream.Send(d, passing)
	}, func() bool { cancel(); return false })
}

// holdBack reports whether the frame is delayed, and sends it later.
func (s *proxiedStream) holdBack(d frametest.Direction, f wire.Frame) bool {
	if s.delay == nil {
		return false
	}
	until := s.delay(&f)
	if until != nil {
		go func() {
			select {
			case <-until:
				s.stream.Send(d, []wire.Frame{f})
			case <-s.ctx.Done():
			}
		}()
	}
	return until != nil
}

// divert reports whether a frame belongs to a request of the handler, and passes it there.
func (s *proxiedStream) divert(f *wire.Frame) bool {
	id := f.ID
	if f.Kind == wire.Cancel {
		id = f.Target
	}
	found, running := s.requests.Load(id)
	switch {
	case f.Kind == wire.REST:
		return s.startHandler(f)
	case !running, f.Kind == wire.Waiting, f.Events:
		return false
	case f.Kind == wire.Cancel:
		found.(*proxiedRequest).cancel()
	default:
		found.(*proxiedRequest).answers <- *f
	}
	return true
}

// startHandler reports whether the handler gets the request. A stream does not wait for its handlers, which may wait for the test.
func (s *proxiedStream) startHandler(f *wire.Frame) bool {
	r := httptest.NewRequest(f.Method, string(f.URI), bytes.NewReader(f.Data))
	if !s.handles(r) {
		return false
	}
	restframe.Copy(r.Header, f.Headers, restframe.RequestHeaders)
	ctx, cancel := context.WithCancel(s.ctx)
	q := &proxiedRequest{s, *f, cancel, make(chan wire.Frame, 64)}
	s.requests.Store(f.ID, q)
	go q.respond(r.WithContext(ctx))
	return true
}

func (q *proxiedRequest) respond(r *http.Request) {
	defer q.cancel()
	defer func() {
		if failure := recover(); failure == http.ErrAbortHandler { //nolint:errorlint // net/http compares it so
			_ = q.stream.Client.CloseNow()
		} else if failure != nil {
			panic(failure) //nolint:forbidigo // a fault of the test
		}
	}()
	w := httptest.NewRecorder()
	q.handle(w, r, q)
	q.requests.Delete(q.frame.ID)
	if q.ctx.Err() == nil {
		headers := restframe.Select(w.Header(), restframe.ResponseHeaders)
		answer := wire.Frame{Kind: wire.OK, ID: q.frame.ID, Status: int64(w.Code), Headers: headers, Data: w.Body.Bytes()}
		q.stream.Send(frametest.ToClient, []wire.Frame{answer})
	}
}

// ServeHTTP sends the request to the member, and writes its response.
func (q *proxiedRequest) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	send := func(f wire.Frame) { q.stream.Send(frametest.ToMember, []wire.Frame{f}) }
	f := q.frame
	f.Data, _ = io.ReadAll(r.Body)
	send(f)
	defer context.AfterFunc(r.Context(), func() {
		// A broken stream sends no Cancel. With one, the member would withdraw a waiter at once, before it can reconnect.
		if q.ctx.Err() == nil {
			send(wire.Frame{Kind: wire.Cancel, Target: f.ID})
		}
	})()
	for {
		select {
		case <-q.ctx.Done():
			return
		case answer := <-q.answers:
			if answer.Kind == wire.Error {
				refuse(w, http.StatusServiceUnavailable, answer.Code, answer.Message, "")
				return
			}
			if answer.Status != 0 {
				restframe.Copy(w.Header(), answer.Headers, restframe.ResponseHeaders)
				w.WriteHeader(int(answer.Status))
			}
			if _, _ = w.Write(answer.Data); answer.Kind == wire.OK {
				return
			}
			send(wire.Frame{Kind: wire.Ack, Count: int64(len(answer.Data))})
		}
	}
}
