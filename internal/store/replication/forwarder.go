package replication

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A Forwarder handles the requests that one member accepts. It numbers them, sends them to the leader, sends
// them again after a change of leader, and reads their outcomes from the log. On the leader, it forwards to
// the member's own writer. It is a state machine without I/O and is not safe for concurrent use.
type Forwarder struct {
	self        uint64
	incarnation uint64 // unique to this run of the member; never changes
	rules       rule.Set

	lastNumber  uint64     // of a request
	outstanding []*Pending // oldest first
	byNumber    map[uint64]*Pending
	closing     map[znode.SessionID]pendingClose // committed closes of sessions that still have ephemerals
	nextUnsent  int                              // index in outstanding: first request not sent over this stream

	stream      StreamID // the newest forwarding stream; 0: none
	welcomed    bool     // the leader has accepted the stream
	minRevision int64    // from the welcome: send nothing before the tree has reached it
	revision    int64    // of the tree

	keepAlives keepAliveRounds
}

// A pendingClose is a committed request to close a session that still has ephemerals. It is answered when
// the last batch of the close has deleted the session.
type pendingClose struct {
	*Pending
	outcome znode.Outcome
}

// keepAliveRounds holds the sessions for the next round of keepalives, and the rounds that the leader has
// not confirmed yet. A round contains the keepalives of one message.
type keepAliveRounds struct {
	next      map[znode.SessionID]struct{}
	lastRound uint64
	sent      []keepAliveRound
}

type keepAliveRound struct {
	round    uint64
	sent     time.Duration // when this member sent the round to the leader, by clock.Boot
	sessions []znode.SessionID
}

// A ConfirmedKeepAlive is a keepalive that the leader has confirmed.
type ConfirmedKeepAlive struct {
	Session znode.SessionID
	Sent    time.Duration // when this member sent it to the leader, by clock.Boot; the session's TTL counts from then
}

// NewForwarder returns a forwarder for the member self. incarnation identifies this run of the member, and
// must never have been used before.
func NewForwarder(self, incarnation uint64, rules rule.Set) *Forwarder {
	return &Forwarder{
		self: self, incarnation: incarnation, rules: rules,
		byNumber: map[uint64]*Pending{}, closing: map[znode.SessionID]pendingClose{},
		keepAlives: keepAliveRounds{next: map[znode.SessionID]struct{}{}},
	}
}

// Add gives a pending request the next number and queues it for sending.
func (f *Forwarder) Add(p *Pending) {
	f.lastNumber++
	p.Request.ID = znode.RequestID{Member: f.self, Incarnation: f.incarnation, Number: f.lastNumber}
	f.outstanding = append(f.outstanding, p)
	f.byNumber[f.lastNumber] = p
}

// Withdraw removes a request that was never sent. It returns false if the request was sent: it may
// still be applied.
func (f *Forwarder) Withdraw(p *Pending) bool {
	if p.sent {
		return false
	}
	f.remove(p)
	return true
}

// remove forgets a request. It does nothing if the request is not outstanding.
func (f *Forwarder) remove(p *Pending) {
	i := slices.Index(f.outstanding, p)
	if i < 0 {
		return
	}
	delete(f.byNumber, p.Request.ID.Number)
	if i == 0 {
		f.outstanding[0] = nil
		f.outstanding = f.outstanding[1:]
	} else {
		f.outstanding = append(f.outstanding[:i], f.outstanding[i+1:]...)
	}
	if i < f.nextUnsent {
		f.nextUnsent--
	}
}

// KeepAlive adds a session to the next round of keepalives.
func (f *Forwarder) KeepAlive(id znode.SessionID) { f.keepAlives.next[id] = struct{}{} }

// StreamOpened records a new stream to a leader and returns the stream's first message.
func (f *Forwarder) StreamOpened(id StreamID) (hello record.Hello) {
	f.stream, f.welcomed, f.nextUnsent = id, false, 0
	f.requeueKeepAlives()
	return record.Hello{Member: f.self, Incarnation: f.incarnation}
}

// StreamWelcomed records that the leader has accepted a stream. If a request is not in the log up to
// w.Revision, no copy sent over an older stream will be applied. So it is safe to send it again.
func (f *Forwarder) StreamWelcomed(id StreamID, w record.Welcome) {
	if id != f.stream {
		return
	}
	f.welcomed, f.minRevision, f.nextUnsent = true, w.Revision, 0
}

// StreamEnded records the end of a stream.
func (f *Forwarder) StreamEnded(id StreamID) {
	if id == f.stream {
		f.stream, f.welcomed = 0, false
		f.requeueKeepAlives()
	}
}

// requeueKeepAlives adds the sessions of unconfirmed rounds to the next round, because confirmations over
// an older stream are ignored.
func (f *Forwarder) requeueKeepAlives() {
	for _, r := range f.keepAlives.sent {
		for _, s := range r.sessions {
			f.KeepAlive(s)
		}
	}
	f.keepAlives.sent = nil
}

// ready reports whether requests and keepalives may be sent over the newest stream.
func (f *Forwarder) ready() bool {
	return f.stream != 0 && f.welcomed && (f.revision >= f.minRevision || f.rules.Off(rule.ResendAfterCatchUp))
}

// forwardBytes is the size at which a message is full. A single larger request still fits.
const forwardBytes = 4 << 20

// NextMessage returns the next message to the leader, with at most limit requests and, if withKeepAlives is
// true, the next round of keepalives. It returns false if there is nothing to send.
func (f *Forwarder) NextMessage(now time.Duration, withKeepAlives bool, limit int) (record.Forward, bool) {
	var message record.Forward
	if !f.ready() {
		return message, false
	}
	if withKeepAlives && len(f.keepAlives.next) > 0 {
		k := &f.keepAlives
		k.lastRound++
		r := keepAliveRound{round: k.lastRound, sent: now, sessions: make([]znode.SessionID, 0, len(k.next))}
		for s := range k.next {
			r.sessions = append(r.sessions, s)
		}
		clear(k.next)
		k.sent = append(k.sent, r)
		message.KeepAlive = record.KeepAliveRound{Round: r.round, Sessions: r.sessions}
	}
	message.Requests = slices.Grow(message.Requests, min(limit, len(f.outstanding)-f.nextUnsent))
	size := 0
	for f.nextUnsent < len(f.outstanding) && len(message.Requests) < limit && size < forwardBytes {
		p := f.outstanding[f.nextUnsent]
		p.sent = true
		size += p.Size
		message.Requests = append(message.Requests, *p.Request)
		f.nextUnsent++
	}
	return message, message.KeepAlive.Round != 0 || len(message.Requests) > 0
}

// HasMore reports whether NextMessage would return more requests.
func (f *Forwarder) HasMore() bool { return f.ready() && f.nextUnsent < len(f.outstanding) }

// Confirm handles a confirmation from the leader and returns the confirmed keepalives. Confirmations
// from older streams are ignored.
func (f *Forwarder) Confirm(id StreamID, c record.Confirm) []ConfirmedKeepAlive {
	if id != f.stream {
		return nil
	}
	k := &f.keepAlives
	for i, r := range k.sent {
		if r.round != c.Round {
			continue
		}
		k.sent = append(k.sent[:i], k.sent[i+1:]...)
		return r.confirmedExcept(c.Dropped)
	}
	return nil
}

// confirmedExcept returns the keepalives of a confirmed round. It omits those of the dropped sessions, because
// the leader has not recorded these keepalives.
func (r *keepAliveRound) confirmedExcept(dropped []znode.SessionID) []ConfirmedKeepAlive {
	list := make([]ConfirmedKeepAlive, 0, len(r.sessions))
	skip := make(map[znode.SessionID]struct{}, len(dropped))
	for _, d := range dropped {
		skip[d] = struct{}{}
	}
	for _, s := range r.sessions {
		if _, ok := skip[s]; !ok {
			list = append(list, ConfirmedKeepAlive{Session: s, Sent: r.sent})
		}
	}
	return list
}

// Applied handles a revision that the tree has applied. It answers the requests whose outcomes are in that
// revision. It returns no keepalives, unless the simulation has turned rule.ConfirmOnlyByLeader off.
func (f *Forwarder) Applied(a *AppliedRevision) (confirmed []ConfirmedKeepAlive) {
	f.revision = a.Revision
	for i := range a.outcomes {
		f.answer(&a.outcomes[i])
	}
	for i := range a.sessions {
		id := a.sessions[i].record.ID
		if c, ok := f.closing[id]; ok && a.sessions[i].kind == znode.SessionClosed {
			delete(f.closing, id)
			c.outcome.Revision = a.Revision
			c.Done(c.outcome, nil)
		}
	}
	if f.rules.Off(rule.ConfirmOnlyByLeader) && a.HasBatch {
		for _, r := range f.keepAlives.sent {
			confirmed = append(confirmed, r.confirmedExcept(nil)...)
		}
		f.keepAlives.sent = nil
	}
	return confirmed
}

// answer passes an outcome to the caller of its request.
func (f *Forwarder) answer(o *znode.Outcome) {
	p := f.byNumber[o.ID.Number]
	if p == nil {
		return // FailAll has already answered it
	}
	f.remove(p)
	if o.Code == znode.OK && len(o.Results) == 1 {
		// A negative TTL means that further batches must delete the closed session's ephemerals. Answer the
		// close after the last of them, because an answered client expects that all its locks are released.
		if s := &o.Results[0].Session; s.TTL < 0 {
			f.closing[s.ID] = pendingClose{p, *o}
			return
		}
	}
	p.Done(*o, nil)
}

// rejected handles a rejection that bypassed the log, unless it comes from an older stream. Only the simulation
// uses it.
func (f *Forwarder) rejected(id StreamID, o znode.Outcome) {
	if id == f.stream && o.ID.Incarnation == f.incarnation {
		f.answer(&o)
	}
}

// FailAll fails every request. Those that may have been applied get sentErr, the others unsentErr. It is
// called when the store closes, and before the tree is loaded again: this member may never see the outcomes.
func (f *Forwarder) FailAll(sentErr, unsentErr error) {
	for _, p := range f.outstanding {
		if p.sent {
			p.Done(znode.Outcome{}, sentErr)
		} else {
			p.Done(znode.Outcome{}, unsentErr)
		}
	}
	for _, c := range f.closing {
		c.Done(znode.Outcome{}, sentErr)
	}
	f.outstanding, f.nextUnsent = nil, 0
	clear(f.byNumber)
	clear(f.closing)
	f.stream, f.welcomed = 0, false
	f.requeueKeepAlives()
}

// Outstanding returns the number of requests without an outcome.
func (f *Forwarder) Outstanding() int { return len(f.outstanding) }

// Incarnation returns the number of this run of the member, which is part of the ids of its requests.
func (f *Forwarder) Incarnation() uint64 { return f.incarnation }

// Stream returns the newest forwarding stream, or 0 if it has ended.
func (f *Forwarder) Stream() StreamID { return f.stream }

// TreeLoaded records that the tree was loaded as of a revision.
func (f *Forwarder) TreeLoaded(revision int64) { f.revision = revision }

// HasKeepAlives reports whether keepalives wait for the next round.
func (f *Forwarder) HasKeepAlives() bool { return len(f.keepAlives.next) > 0 }
