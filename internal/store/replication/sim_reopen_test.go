package replication

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// An acquire without a session derives the session's id from its request id. So a repeated acquire can open a session
// again after its close, even in the same batch.

// reopenedSession is opened and closed again and again, and gets no keepalives. No simClient has this id.
const reopenedSession znode.SessionID = 1 << 20

// reopenProfile often opens and closes reopenedSession.
var reopenProfile = evenProfile.with(map[int]int{stepReopen: 12, stepTime: 12, stepApply: 12, stepGroup: 6, stepLead: 1})

// reopen gives a member a request that opens reopenedSession, in half of the cases after one that closes it.
func (w *world) reopen(n *simMember) {
	ignore := func(znode.Outcome, error) {}
	session := znode.Session{ID: reopenedSession, TTL: simTTL}
	if w.rng.IntN(2) == 0 {
		w.request(n, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCloseSession, Session: session}}}, ignore)
	}
	w.request(n, &znode.Request{Ops: []znode.Op{{Kind: znode.OpOpenSession, Session: session}}}, ignore)
}

// reopenedBeforeItsDeadline: a batch closes reopenedSession and opens it again. That batch is committed, but not applied,
// when the old deadline passes and the leader evaluates the next batch.
func reopenedBeforeItsDeadline(w *world) {
	x := w.members[0]
	only := map[*simMember]bool{x: true}
	request := func(kind znode.OpKind) {
		op := znode.Op{Kind: kind, Session: znode.Session{ID: reopenedSession, TTL: simTTL}}
		w.request(x, &znode.Request{Ops: []znode.Op{op}}, func(znode.Outcome, error) {})
	}
	request(znode.OpOpenSession)
	w.runFor20ms(w.members, x)
	w.keepAliveFor(x, simTTL+250*time.Millisecond, nil)

	request(znode.OpCloseSession)
	request(znode.OpOpenSession)
	w.sendForward(x)
	w.deliverAll(only)
	for range len(w.proposals) {
		w.decideProposal(0, stepCommit)
	}
	w.deliverOutcome(x)
	w.advanceTime(400 * time.Millisecond)
	w.submit(x)
	w.sendForward(x)
	w.deliverAll(only)
}

// checkDeadlines checks that a leader has a deadline for each session in its tree. While a batch is in flight,
// the leader may already have removed the deadline of a session that the batch closes. The members' counts must have
// exactly the sessions with ephemeral znodes.
func (w *world) checkDeadlines(n *simMember) {
	if !n.writer.serving || len(n.writer.inflight) > 0 {
		return
	}
	if sessions, deadlines := len(slices.Collect(n.replica.sessions())), n.writer.tracker.Len(); deadlines != sessions {
		w.failf("member %d has %d deadlines for %d sessions", n.id, deadlines, sessions)
	}
	counted, want := 0, 0
	for _, m := range n.writer.tracker.Late(w.now, 0).Members {
		counted += m.Open
	}
	for s := range n.replica.sessions() {
		want += min(n.replica.tree.NumEphemerals(s.ID), 1)
	}
	if counted != want && w.rules == rule.All { // another rule's accident must not be hidden by this one
		w.failf("member %d counts %d sessions, but %d have ephemeral znodes", n.id, counted, want)
	}
}

// checkExpiry checks that a change does not expire reopenedSession less than a TTL after its last opening.
func (w *world) checkExpiry(c *znode.Change) {
	if c.Kind != znode.SessionClosed || c.Session != reopenedSession || c.Request.Member != 0 {
		return
	}
	if s, ok := w.reference.tree.Session(c.Session); ok && w.wall(w.members[0]) < s.Opened+s.TTL.Milliseconds() {
		w.failf("session %d expires before its TTL has passed", s.ID)
	}
}
