package replication

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A stream is the leader's state of one forwarding stream, over which it receives a member's requests and keepalives.
// The leader closes all streams when its epoch ends.
type stream struct {
	member, incarnation uint64
	welcomed            bool // the leader has sent a Welcome
}

// OpenStream registers a member's new stream. If this member does not lead, it ends the stream. Otherwise
// welcomeStreams answers with a Welcome, now or later.
func (w *Writer) OpenStream(now time.Duration, id StreamID, member, incarnation uint64) {
	if !w.leading {
		w.emit(Action{Kind: EndStream, Stream: id})
		return
	}
	w.streams[id] = &stream{member: member, incarnation: incarnation}
	if old, ok := w.newestStream[member]; ok && w.rules.On(rule.IgnoreOldStreams) {
		w.endStream(old)
	}
	w.newestStream[member] = id
	w.step(now)
	w.welcomeStreams()
}

// welcomeStreams sends a Welcome over the newest stream of each member, once the leader has applied all batches
// with requests of that member. Only then is every earlier request of the member either in the log or lost.
func (w *Writer) welcomeStreams() {
	if !w.serving && w.rules.On(rule.AcceptStreamsWhileServing) {
		return
	}
	for member, id := range w.newestStream {
		s := w.streams[id]
		if s == nil || s.welcomed || w.hasInflight(member) {
			continue
		}
		if w.rules.On(rule.DropOldRequests) {
			w.dropQueued(member, id)
		}
		s.welcomed = true
		w.emit(Action{Kind: Send, Stream: id, Message: record.Message{
			Kind:    record.WelcomeKind,
			Welcome: record.Welcome{Epoch: w.epoch, Revision: w.replica.Position().Revision},
		}})
	}
}

func (w *Writer) hasInflight(member uint64) bool {
	if w.rules.Off(rule.AcceptStreamsAfterInflight) {
		return false
	}
	for _, txn := range w.inflight {
		for i := range txn.requests {
			if txn.requests[i].member == member {
				return true
			}
		}
	}
	return false
}

// dropQueued drops a member's queued requests, except those that arrived over keepStream. The member sends
// the dropped ones again.
func (w *Writer) dropQueued(member uint64, keepStream StreamID) {
	w.queue = slices.DeleteFunc(w.queue, func(q queuedRequest) bool { return q.member == member && q.stream != keepStream })
}

// Receive handles a message from a member. It ignores messages over streams that are not welcomed or
// not the member's newest: the member sends them again over its newest stream.
func (w *Writer) Receive(now time.Duration, id StreamID, m *record.Forward) {
	s := w.streams[id]
	if s == nil || !s.welcomed || !w.serving && w.rules.On(rule.AcceptStreamsWhileServing) {
		return
	}
	if w.newestStream[s.member] != id && w.rules.On(rule.IgnoreOldStreams) {
		return
	}
	if m.KeepAlive.Round != 0 {
		w.recordKeepAlives(now, id, &m.KeepAlive)
	}
	w.queue = slices.Grow(w.queue, len(m.Requests))
	for i := range m.Requests {
		w.queue = append(w.queue, queuedRequest{stream: id, member: s.member, request: &m.Requests[i]})
	}
	w.step(now)
}

// StreamClosed handles the end of a stream.
func (w *Writer) StreamClosed(id StreamID) {
	s := w.streams[id]
	delete(w.streams, id)
	if s != nil && w.newestStream[s.member] == id {
		delete(w.newestStream, s.member)
		if w.rules.On(rule.DropOldRequests) {
			w.dropQueued(s.member, 0)
		}
	}
}

func (w *Writer) endStream(id StreamID) {
	delete(w.streams, id)
	w.emit(Action{Kind: EndStream, Stream: id})
}

// endStreams ends all streams. The members then connect to the next leader.
func (w *Writer) endStreams() {
	for id := range w.streams {
		w.endStream(id)
	}
	clear(w.newestStream)
}
