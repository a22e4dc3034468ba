//go:build linux

package holds

import (
	"net/http"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
)

// A member handles the requests of a stream concurrently. So the proxy may delay one request or response while later frames pass,
// as a slow handler would.

// A moment is the arrival of a request, or of its successful response, at the proxy.
type moment struct {
	direction frametest.Direction
	kind      wire.Kind // of the request
	path      string    // of a REST request
}

var attachRequest, attachResponse = moment{direction: toMember, kind: wire.Attach}, moment{direction: toClient, kind: wire.Attach}

func responseTo(path string) moment { return moment{toClient, wire.REST, path} }

// hook makes each frame of a moment wait until do has returned. It replaces an earlier hook of that moment.
func (p *proxy) hook(m moment, do func()) (remove func()) {
	p.hooks.Store(m, &do)
	return func() { p.hooks.CompareAndDelete(m, &do) }
}

// delayResponses delays the responses to some kinds of requests, from now on for longDelay.
func (p *proxy) delayResponses(kinds ...wire.Kind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, kind := range kinds {
		p.delays[kind] = time.Now().Add(longDelay)
	}
}

// schedule returns the frames that pass at once when f has arrived, and sends delayed ones in the background. out is f, or the
// error that replaces it. The parts of a response wait for its end, because no response in this suite fills the stream's window.
// The caller holds p.mu.
func (p *proxy) schedule(l *link, d frametest.Direction, f, out *wire.Frame) []wire.Frame {
	request, frames := l.requests[f.ID], []wire.Frame{*out}
	var until time.Time
	hooked := d == toMember
	switch f.Kind {
	case wire.Part:
		l.parts[f.ID] = append(l.parts[f.ID], *f)
		return nil
	case wire.OK, wire.Error:
		frames, until = append(l.parts[f.ID], *out), p.delays[request.Kind]
		delete(l.parts, f.ID)
		hooked = f.Kind == wire.OK && (request.Kind != wire.REST || max(f.Status, frames[0].Status) == http.StatusOK)
	}
	path, _, _ := strings.Cut(string(request.URI), "?")
	hook, found := p.hooks.Load(moment{d, request.Kind, path})
	if hooked = hooked && found; !hooked && time.Now().After(until) {
		return frames
	}
	l.delayed.Go(func() {
		if hooked {
			(*hook.(*func()))()
		}
		time.Sleep(time.Until(until))
		p.trace.add("        link %d %s id=%d passes after its delay", l.number, d, request.ID)
		l.stream.Send(d, frames)
	})
	return nil
}
