//go:build linux

package holds

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// faultActions act on the client's stream.
var faultActions = []action{
	{"break the stream", allRecipes, 2, onLink(func(_ *sequence, l *link) string {
		_ = l.client.CloseNow() // it may be closed already
		return ""
	})},
	{"break the client's half of the stream", allRecipes, 2, onLink(func(_ *sequence, l *link) string {
		l.lingers = true
		_ = l.client.CloseNow() // it may be closed already
		return ""
	})},
	{"stall the stream", allRecipes, 4, onLink(func(s *sequence, l *link) string {
		d, stall := oneOf(s, toMember, toClient), oneOf(s, 20*time.Millisecond, 150*time.Millisecond)
		l.stalls[d] = time.Now().Add(stall)
		return fmt.Sprint(d, " for ", stall)
	})},
}

func onLink(fault func(*sequence, *link) string) func(*sequence) {
	return func(s *sequence) {
		s.proxy.mu.Lock()
		defer s.proxy.mu.Unlock()
		l := s.proxy.currentLocked()
		s.record(fmt.Sprint("of link ", l.number, " ", fault(s, l)))
	}
}

// errorRates are the percentages of requests that fail.
type errorRates struct {
	any      int
	repeated int // a repetition goes to another member, whose limits and accounts may differ
}

func randomErrorRates(s *sequence) errorRates {
	return errorRates{any: oneOf(s, 0, 0, 3, 10), repeated: oneOf(s, 0, 50)}
}

// canFail reports whether the proxy injects errors for a request. A failed HELLO or keepalive only breaks the stream.
func canFail(f *wire.Frame) bool {
	return getsAnswer(f) && f.Kind != wire.Hello && f.Kind != wire.Touch
}

func getsAnswer(f *wire.Frame) bool {
	return f.Kind != wire.Cancel && f.Kind != wire.Body && f.Kind != wire.Ack
}

// refusal returns the code of the error that a request gets without reaching the member, or "".
func (p *proxy) refusal(f *wire.Frame) string {
	if !canFail(f) {
		return ""
	}
	rate, codes := p.errors.any, []string{wire.CodeInternal, wire.CodeUnavailable, wire.CodeNotPermitted}
	if f.WaitMS != 0 {
		codes = append(codes, wire.CodeTooManyWaits, wire.CodeTooManyWaits)
	}
	if f.Kind == wire.REST { // only this code shows the sidecar that the request has had no effect
		codes = append(codes, wire.CodeTooManyRequests)
	}
	if slices.Contains(acquires, f.Kind) && p.sent[f.RequestID] {
		rate = max(rate, p.errors.repeated)
	}
	return p.sometimes(rate, codes...)
}

var acquires = []wire.Kind{
	wire.Acquire, wire.Enqueue, wire.AcquireAll, wire.AcquirePermits, wire.EnqueuePermits, wire.Campaign, wire.Enter, wire.Await,
}

// failure returns the code of the error that a request gets although it has taken effect, or "".
func (p *proxy) failure(request *wire.Frame) string {
	// A stream renews the sessions that are attached to it. After a member's own error, the session is not among them.
	if !canFail(request) || request.Kind == wire.Open || request.Kind == wire.Attach {
		return ""
	}
	return p.sometimes(p.errors.any, wire.CodeInternal, wire.CodeUncertain)
}

func (p *proxy) sometimes(percent int, codes ...string) string {
	if p.random.IntN(100) >= percent {
		return ""
	}
	return codes[p.random.IntN(len(codes))]
}

func injectedError(f *wire.Frame, code string) *wire.Frame {
	return &wire.Frame{Kind: wire.Error, ID: f.ID, Code: code, Message: "injected"}
}
