package attempt

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A cleanup is the state of an attempt's withdrawal.
type cleanup struct {
	callerGone    bool
	applied       bool // the log may show this attempt
	unknown       bool // the last request may still take effect
	removed       bool // the attempt is withdrawn
	barrierClosed bool
	sessionClosed bool
	besideTicket  bool // an enqueue of the same request, or a ticket's wait, uses the waiter
}

// CallerGone reports that the client gets no hold and no ticket from this attempt. Next then withdraws the attempt.
func (a *Acquire) CallerGone() { a.cleanup.callerGone = true }

// OutcomeUnknown replaces Outcome if the member will never learn the outcome. Call CallerGone, too.
func (a *Acquire) OutcomeUnknown() { a.cleanup.unknown, a.cleanup.applied = true, true }

// MayHaveJoined reports whether a request of this attempt may have taken effect. If not, it needs no clean-up.
func (a *Acquire) MayHaveJoined() bool { return a.cleanup.applied }

// ownsSession reports whether the session was opened for this attempt, and no other one can use it. Other one-shot
// sessions are left to expire.
func (a *Acquire) ownsSession() bool { return a.OneShot && !a.Repeatable }

// mustCloseSession reports whether the attempt's own session is open, and has no znode: a ticket's wait may have kept
// one, or another request may use the session.
func (a *Acquire) mustCloseSession(t *znode.Tree) bool {
	return a.ownsSession() && !a.cleanup.sessionClosed && (a.ignoresTickets() || t.NumEphemerals(a.Parts[0].Session) == 0)
}

// closeSession returns the step that closes the attempt's own session, unless the leader has a znode of it.
func (a *Acquire) closeSession() Step {
	return a.send(toCloseSession, CleanUp, znode.Op{Kind: znode.OpCloseSession, Session: znode.Session{OneShot: !a.ignoresTickets()}})
}

// ignoresTickets reports whether the attempt assumes that no other one uses its znodes. Only the simulation does that.
func (a *Acquire) ignoresTickets() bool { return !a.Repeatable && a.Rules.Off(rule.RespectWaits) }

// giveUp withdraws a request whose time is up. waiter is its oldest znode that waits in t.
func (a *Acquire) giveUp(t *znode.Tree, waiter *znode.Node) Step {
	a.cleanup.besideTicket = !a.Ticket && slices.ContainsFunc(waiter.Attempts(), func(o znode.Attempt) bool {
		return o.ID != 0 && o.Ticket && (o.Key == a.attempt(&a.Parts[a.Current]).Key || !o.Reentrant)
	})
	var ops []znode.Op
	if a.Rules.On(rule.GrantBeatsTimeout) {
		ops = a.checkWaiting(waiter)
	}
	for i := range a.Parts {
		p := &a.Parts[i]
		n, _ := t.Get(p.Path)
		// A znode that is older than the waiter belongs to an earlier grant, whose other locks have ended.
		if n.Czxid() < waiter.Czxid() {
			return a.decide(Uncertain)
		}
		op := a.removal(p, n)
		op.TimeUp = true
		ops = append(ops, op)
	}
	return a.send(toGiveUp, CleanUp, ops...)
}

// checkWaiting returns operations that fail unless the request's znode n still waits.
func (a *Acquire) checkWaiting(n *znode.Node) []znode.Op {
	switch p := &a.Parts[0]; {
	case p.Kind == Participant:
		return []znode.Op{p.readyOp(failIfOpen)}
	case p.Kind == Permits:
		return nil // a grant deletes n, so the removal of n fails
	}
	return []znode.Op{{Kind: znode.OpCheckWaiting, Path: n.Path(), Czxid: n.Czxid()}}
}

// removal returns the operation that withdraws the attempt from a part's znode n.
func (a *Acquire) removal(p *Part, n *znode.Node) znode.Op {
	op := znode.Op{Kind: znode.OpWithdraw, Path: n.Path(), Czxid: n.Czxid(), Version: -1, Own: true, Note: a.note, Attempt: a.attempt(p)}
	if p.Entry != "" {
		op.Data, op.Version = withoutEntry(n.Data(), p.Entry), n.Stat().Version
	}
	return op
}

// cleanUp returns the next step after the caller has gone.
func (a *Acquire) cleanUp(t *znode.Tree) Step {
	c, first := &a.cleanup, &a.Parts[0]
	switch {
	case !c.applied:
		return Step{State: Done}
	case c.unknown:
		// The leader evaluates a member's requests in order. So after this one, the earlier one cannot take effect.
		a.sent = toSync
		return Step{State: CleanUp, Ops: []znode.Op{{Kind: znode.OpCheck, Path: "/", Version: -1}}}
	case !c.removed:
		if ops := a.withdrawal(t); len(ops) > 0 {
			return a.send(toWithdraw, CleanUp, ops...)
		}
	}
	if first.Kind == Participant && !c.barrierClosed {
		// If the client may not delete "ready", the next participant that enters does.
		if ready, ok := t.Get(first.readyOp(0).Path); ok && ready.Parent().NumParticipants() == 0 {
			a.sent = toCloseBarrier
			return Step{State: Write, Ops: []znode.Op{first.readyOp(closeIfEmpty)}}
		}
	}
	if a.mustCloseSession(t) {
		return a.closeSession()
	}
	return Step{State: Done}
}

// withdrawal returns the operations that remove this attempt. The leader decides whether the znodes stay.
func (a *Acquire) withdrawal(t *znode.Tree) (ops []znode.Op) {
	for i := range a.Parts {
		p := &a.Parts[i]
		switch n := p.Find(t, p.UUID, 0); {
		case n == nil:
		case a.isRecordedIn(n):
			ops = append(ops, a.removal(p, n))
		case a.Repeatable, p.Entry != "":
		case a.ignoresTickets():
			ops = append(ops, znode.Op{Kind: znode.OpDelete, Path: n.Path(), Czxid: n.Czxid(), Version: -1})
		case !slices.ContainsFunc(n.Attempts(), isTicket) && (p.Kind == Participant || p.Kind.Waits(n)):
			// A write has replaced the attempt by a mark. That may have been a wait, which would return a hold.
			op := a.removal(p, n)
			op.Kind, op.Attempt, op.Version = znode.OpDelete, znode.Attempt{}, n.Stat().Version
			if p.Kind == Lock {
				ops = append(ops, a.checkWaiting(n)...)
			}
			ops = append(ops, op)
		}
	}
	return ops
}

func isTicket(a znode.Attempt) bool { return a.Ticket }

// withdrew handles the outcome of a request that withdraws the attempt, or is part of the clean-up.
func (a *Acquire) withdrew(out *znode.Outcome) {
	c := &a.cleanup
	switch {
	case a.sent == toSync:
		c.unknown = false
	case a.sent == toCloseBarrier:
		c.barrierClosed = true
	case a.sent == toCloseSession:
		c.sessionClosed = true
	case out.Code == znode.ErrNoNode, out.Code == znode.ErrBadVersion: // Next looks again
	case out.Code == znode.ErrNodeExists: // failIfOpen
		a.Open = true
	case out.Code == znode.ErrInUse && c.besideTicket: // the client knows that it keeps its place
		a.Rejection, a.verdict = *out, Refused
	case out.Code == znode.ErrInUse:
		a.verdict = Uncertain
	case out.Code == znode.OK:
		c.removed, a.verdict = true, Refused
	default: // the session has ended
		c.removed, a.Rejection, a.verdict = true, *out, Rejected
	}
}
