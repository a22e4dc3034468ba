package stream

import (
	"cmp"
	"context"
	"net/http"

	"golang.org/x/sync/semaphore"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// Long responses and event streams share their connection with keepalives. They leave in parts, and the client acknowledges each
// part when it arrives. So at most one window of them is ahead of another answer, also in the buffers of the network. The
// client acknowledges events a second time when its reader has taken them, so that a slow reader stops only its own events.

// A window limits the bytes that the client has not acknowledged. Writers get room in their order.
type window struct {
	room *semaphore.Weighted
	sent int64 // guarded by the stream's mutex
}

func newWindow() *window { return &window{room: semaphore.NewWeighted(restframe.WindowBytes)} }

// acknowledgeLocked handles an ACK.
func (s *stream) acknowledgeLocked(request uint64, count int64) {
	w := s.parts
	if request != 0 {
		j := s.inFlight[request]
		if j == nil || j.rest == nil || j.rest.events == nil {
			return // the event stream has ended
		}
		w = j.rest.events
	}
	count = max(0, min(count, w.sent))
	w.sent -= count
	w.room.Release(count)
}

// A RESTWriter is the [http.ResponseWriter] of a REST request that a stream carries.
type RESTWriter struct {
	// Urgent says that the request renews or releases something. Its response then does not wait behind long ones.
	Urgent bool

	job      *job
	ctx      context.Context         // of the request
	end      context.CancelCauseFunc // ends ctx
	header   http.Header
	status   int
	sentHead bool    // a frame has had the status and the headers
	unsent   []byte  // of the body
	events   *window // nil unless the response is an event stream; set under the stream's mutex
	err      error   // why a part could not be sent
}

// Header implements [http.ResponseWriter].
func (w *RESTWriter) Header() http.Header { return w.header }

// WriteHeader implements [http.ResponseWriter].
func (w *RESTWriter) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }

// Write implements [http.ResponseWriter]. It keeps a short body for the request's answer.
func (w *RESTWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.events == nil && w.header.Get("Content-Type") == "text/event-stream" && w.job.request.Method != http.MethodHead {
		w.beginEvents()
	}
	kept := restframe.SmallBytes
	if w.events != nil {
		kept = 0
	} else if w.Urgent {
		kept = restframe.PartBytes
	}
	w.unsent = append(w.unsent, b...)
	for len(w.unsent) > kept && w.err == nil {
		w.err = w.sendPart(min(len(w.unsent), restframe.PartBytes))
	}
	return len(b), w.err
}

// FlushError is for [http.ResponseController]. Only event streams flush, and Write has sent their events.
func (w *RESTWriter) FlushError() error { return w.err }

// BeginWait is the request's OnWait. The request then no longer counts as in progress, at the stream and at its client. The
// REST API has counted it in its own limit of waits.
func (w *RESTWriter) BeginWait(string) {
	j, s := w.job, w.job.stream
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case j.waiting:
	case s.draining:
		j.cancel(errShuttingDown)
	default:
		j.waiting, s.waitCount, s.restWaits = true, s.waitCount+1, s.restWaits+1
		s.sendFrameLocked(&wire.Frame{Kind: wire.Waiting, ID: j.request.ID})
	}
}

func (w *RESTWriter) beginEvents() {
	w.BeginWait("")
	w.job.stream.mu.Lock()
	defer w.job.stream.mu.Unlock()
	w.events = newWindow()
}

// sendPart sends the next n bytes of the body, when there is room for them.
func (w *RESTWriter) sendPart(n int) error {
	j, s := w.job, w.job.stream
	windows := []*window{s.parts}
	if w.events != nil {
		windows = []*window{w.events, s.parts}
	}
	for _, win := range windows {
		if err := w.takeRoom(win, int64(n)); err != nil {
			return err
		}
	}
	part := wire.Frame{Kind: wire.Part, ID: j.request.ID, Events: w.events != nil}
	w.moveTo(&part, n)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, win := range windows {
		win.sent += int64(n)
	}
	s.sendFrameLocked(&part)
	return nil
}

// takeRoom waits for room in a window, for as long as a client may take to receive a message.
func (w *RESTWriter) takeRoom(win *window, n int64) error {
	if win.room.TryAcquire(n) {
		return nil
	}
	ctx, cancel := context.WithTimeout(w.ctx, w.job.stream.server.limits.WriteTimeout)
	defer cancel()
	return win.room.Acquire(ctx, n)
}

// moveTo puts the next n bytes of the body into f. The first frame also gets the status and the headers.
func (w *RESTWriter) moveTo(f *wire.Frame, n int) {
	if !w.sentHead {
		w.sentHead, f.Status, f.Headers = true, int64(w.status), restframe.Select(w.header, restframe.ResponseHeaders)
	}
	f.Data, w.unsent = w.unsent[:n], w.unsent[n:]
}
