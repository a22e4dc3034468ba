package stream_test

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// window is the number of bytes in parts that a member sends without an ACK.
const window = restframe.WindowBytes

// dialREST returns a client of a whole member, which has the REST API, and the client's session.
func dialREST(t *testing.T) (*testClient, uint64) {
	t.Helper()
	return dialWithSession(t, sdktest.Start(t).Endpoints()[0]+wire.Path)
}

func rest(method, uri, body string) wire.Frame {
	return wire.Frame{Kind: wire.REST, Method: method, URI: []byte(uri), Data: []byte(body)}
}

// mustRespond sends a REST request, and returns the part of the body that its answer has.
func (p *testClient) mustRespond(f wire.Frame, status int64) string {
	p.tb.Helper()
	answer := p.mustOK(f)
	if answer.Status != status {
		p.tb.Fatalf("%s %s = %d %s; want %d", f.Method, f.URI, answer.Status, answer.Data, status)
	}
	return string(answer.Data)
}

// putValue stores a value that needs a frame of kind BODY.
func (p *testClient) putValue(name string) (value string) {
	p.tb.Helper()
	for i := 0; len(value) < 60_000; i++ {
		value += fmt.Sprintf("%1000d", i)
	}
	p.send(wire.Frame{Kind: wire.Body, Target: p.next + 2, Data: []byte(value[:restframe.PartBytes])})
	p.mustRespond(rest(http.MethodPut, "/v1/data/"+name, value[restframe.PartBytes:]), http.StatusOK)
	return value
}

// partsSoFar returns the parts that are ahead of the answer to a keepalive, and their size.
func (p *testClient) partsSoFar() (parts []wire.Frame, size int) {
	p.tb.Helper()
	for p.mustOK(wire.Frame{Kind: wire.Touch}); len(p.pushes) > 0; {
		if f := <-p.pushes; f.Kind == wire.Part {
			parts, size = append(parts, f), size+len(f.Data)
		}
	}
	return parts, size
}

// holdWithMetadata acquires a lock with nearly the most metadata, and returns a function that checks a keepalive of it.
func (p *testClient) holdWithMetadata(session uint64) (keepAlive func()) {
	p.tb.Helper()
	metadata := strings.Repeat("m", 8<<10-1)
	p.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: "held", Metadata: map[string]string{"k": metadata}})
	return func() {
		p.tb.Helper()
		f := rest(http.MethodPost, fmt.Sprintf("/v1/locks/held/keepalive?session=%016x", session), "")
		if body := p.mustRespond(f, http.StatusOK); !strings.Contains(body, metadata) {
			p.tb.Errorf("the keepalive's answer has %d bytes, and lacks the metadata", len(body))
		}
	}
}

func TestLongResponsesWaitForRoomButKeepAlivesDoNot(t *testing.T) {
	t.Parallel()
	p, session := dialREST(t)
	keepAlive, value := p.holdWithMetadata(session), p.putValue("v")
	answers := map[uint64]<-chan wire.Frame{}
	for range 4 * window / len(value) {
		id, answer := p.send(rest(http.MethodGet, "/v1/data/v", ""))
		answers[id] = answer
	}
	bodies, unacknowledged := map[uint64]string{}, 0
	receive := func() {
		parts, size := p.partsSoFar()
		for _, f := range parts {
			bodies[f.ID] += string(f.Data)
		}
		if unacknowledged += size; unacknowledged > window {
			t.Fatalf("%d bytes are on their way; want at most %d", unacknowledged, window)
		}
	}
	eventually(t, func() bool { receive(); return unacknowledged > window-restframe.PartBytes })
	keepAlive()
	for id, answer := range answers {
		eventually(t, func() bool {
			done := len(answer) > 0
			receive()
			p.send(wire.Frame{Kind: wire.Ack, Count: int64(unacknowledged)})
			unacknowledged = 0
			return done
		})
		if got := bodies[id] + string(p.await(answer).Data); got != value {
			t.Errorf("the response has another value, of %d bytes", len(got))
		}
	}
}

func TestReaderThatTakesNoEventsStopsOnlyItsOwn(t *testing.T) {
	t.Parallel()
	const cycles = 30
	p, session := dialREST(t)
	keepAlive, value := p.holdWithMetadata(session), p.putValue("v")
	reader, end := p.send(rest(http.MethodGet, "/v1/events?prefix=e", ""))
	bodies := map[uint64]string{reader: string(p.waitPush(wire.Part).Data)}
	receive := func() {
		parts, size := p.partsSoFar()
		for _, f := range parts {
			bodies[f.ID] += string(f.Data)
		}
		p.send(wire.Frame{Kind: wire.Ack, Count: int64(size)})
	}
	long := strings.Repeat("x", 900)
	for range cycles { // their events need more than the window
		p.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: "e/" + long, Owner: long})
		p.mustOK(wire.Frame{Kind: wire.Release, Session: session, Name: "e/" + long})
		receive()
	}
	keepAlive()
	read, answer := p.send(rest(http.MethodGet, "/v1/data/v", ""))
	eventually(t, func() bool { receive(); return len(answer) > 0 })
	if receive(); bodies[read]+string(p.await(answer).Data) != value || len(bodies[reader]) > window {
		t.Fatalf("the value has %d bytes, the events %d; want %d and at most %d", len(bodies[read]), len(bodies[reader]), len(value), window)
	}
	eventually(t, func() bool {
		p.send(wire.Frame{Kind: wire.Ack, Target: reader, Count: window})
		receive()
		return strings.Count(bodies[reader], "event: released\n") == cycles
	})
	if n := strings.Count(bodies[reader], "event: acquired\n"); n != cycles || len(bodies[reader]) <= window {
		t.Errorf("%d bytes have %d grants; want more than %d bytes, and %d grants", len(bodies[reader]), n, window, cycles)
	}
	p.send(wire.Frame{Kind: wire.Cancel, Target: reader})
	p.await(end)
}

func TestBadRESTFramesHarmNeitherTheStreamNorTheMember(t *testing.T) {
	t.Parallel()
	p, session := dialREST(t)
	keepAlive, value := p.holdWithMetadata(session), p.putValue("v")
	for _, uri := range []string{"", "v1/status", "/%zz", "/v1/\x00", "/v1/locks/a\r\nX: y"} {
		p.mustFail(rest(http.MethodGet, uri, ""), wire.CodeBadRequest)
	}
	upgrade := rest(http.MethodGet, wire.Path, "")
	upgrade.Headers = map[string]string{"Connection": "Upgrade", "Upgrade": "websocket", "Sec-Websocket-Protocol": wire.Subprotocol}
	for _, f := range []wire.Frame{
		upgrade,
		rest(http.MethodGet, "*", ""), rest(http.MethodGet, "a:b", ""), rest(http.MethodGet, "/v1/locks/\xff", ""),
		rest("", "/v1/status", ""), rest("get", "/v1/status", ""), rest("GET /", "/v1/status", ""),
		rest(http.MethodConnect, "/v1/status", ""),
	} {
		answer := p.mustOK(f)
		if parts, _ := p.partsSoFar(); len(parts) > 0 { // the list of all routes is long
			answer = parts[0]
		}
		if answer.Status/100 != 4 {
			t.Errorf("%q %q = %d %s; want a client's error", f.Method, f.URI, answer.Status, answer.Data)
		}
	}

	// A part without its request does not join the body of a later one.
	for _, target := range []uint64{0, 1, 1 << 60} {
		p.send(wire.Frame{Kind: wire.Body, Target: target, Data: []byte("stray")})
		p.mustRespond(rest(http.MethodPut, "/v1/data/short", "own"), http.StatusOK)
		if got := p.mustRespond(rest(http.MethodGet, "/v1/data/short", ""), http.StatusOK); got != "own" {
			t.Errorf("after a part for the request %d, the value is %q", target, got)
		}
	}

	// A wrong ACK neither widens the window nor narrows it.
	waiter, _ := p.send(rest(http.MethodPost, "/v1/locks/held/acquire?ttl=10m&wait=10m", ""))
	p.waitPush(wire.Waiting)
	for _, target := range []uint64{0, 1, waiter, 1 << 60} {
		for _, count := range []int64{math.MinInt64, -1, 0, window, math.MaxInt64} {
			p.send(wire.Frame{Kind: wire.Ack, Target: target, Count: count})
		}
	}
	for range 4 * window / len(value) {
		p.send(rest(http.MethodGet, "/v1/data/v", ""))
	}
	received := 0
	isFull := func() bool {
		_, size := p.partsSoFar()
		received += size
		return received > window-restframe.PartBytes
	}
	eventually(t, isFull)
	keepAlive()
	if isFull(); received > window {
		t.Errorf("%d bytes are on their way; want at most %d", received, window)
	}
}

func TestStreamsCarryNoRequestsForAdminsOrMonitoring(t *testing.T) {
	t.Parallel()
	p, _ := dialREST(t)
	for _, uri := range []string{"/v1/snapshot", "/v1/accounts", "/metrics", "/commands/stat", "/readyz"} {
		answer := p.mustOK(rest(http.MethodGet, uri, ""))
		parts, size := p.partsSoFar()
		p.send(wire.Frame{Kind: wire.Ack, Count: int64(size)})
		if answer = append(parts, answer)[0]; !strings.Contains(string(answer.Data), "streams do not carry") {
			t.Errorf("GET %s = %d %.200s; want a refusal", uri, answer.Status, answer.Data)
		}
	}
}

// A handler aborts if it cannot complete its response, which would close a connection of its own.
func TestAbortedRESTResponseEndsOnlyItsRequest(t *testing.T) {
	t.Parallel()
	_, url := serveConfig(t, membertest.StartOne(t), func(cfg *stream.Config) {
		cfg.REST = func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) } //nolint:forbidigo // as package httpapi does
	})
	p, _ := dialWithSession(t, url)
	if answer := p.call(rest(http.MethodGet, "/v1/snapshot", "")); answer.Kind != wire.Error {
		t.Errorf("the answer is %+v; want an error", answer)
	}
	p.mustOK(wire.Frame{Kind: wire.Touch})
}
