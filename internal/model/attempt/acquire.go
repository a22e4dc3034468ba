package attempt

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// An Acquire is one attempt of a request for locks, for permits, or to enter a double barrier. Set the fields up to
// Rules, and call Start or Resume. Then call Next, and do what it returns, until the client has its answer. Unless
// that is a hold or a ticket, call CallerGone, and continue until Next returns Done.
type Acquire struct {
	Parts     []Part // one for each name
	ID        uint64 // random, and not 0
	RequestID string // empty: the client has given none
	Owner     string // as in the data of its znodes; empty: the client has given none
	Number    int32  // see [znode.Attempt]

	Repeatable bool // other attempts can have the same UUID and entry, or the same participant
	OneShot    bool // the session is opened for this request
	Ticket     bool // the client keeps its place after the answer Waiting
	Keyed      bool // the leader records a key even without a Number; it shows that a candidate has campaigned over REST
	MaxEntries int  // of a reentrant hold
	Rules      rule.Set

	// Open says that the double barrier has been open since the participant has entered. The caller sets it if it has
	// seen that: a ZooKeeper client can delete the child "ready" before Next runs again.
	Open bool

	Repeated  bool          // an earlier attempt has made the change
	Revision  int64         // of the last change
	Current   int           // index of the part that waits, or is gone
	Rejection znode.Outcome // for Rejected
	Ops       []znode.Op    // that join the queues; Rejection refers to them, unless the request had joined

	sent    request // the last one
	verdict State   // 0: there is none yet
	phase   phase
	timeUp  bool
	note    string // for the event of a waiter that leaves
	cleanup cleanup
}

// A Part is an attempt's contender at one name.
type Part struct {
	Contender
	joined int64 // czxid of the last znode that this attempt has created, found or written
	found  bool  // another attempt had used the znode, or the reentrant entry, before

	// witness is the id of an attempt whose submission has joined the waiter for permits that this attempt relies on.
	// 0: none is known.
	witness uint64
}

// A phase says how far an attempt has come before its verdict.
type phase uint8

const (
	submitting phase = iota
	adding           // the znode exists; the attempt must write it, to add a reentrant entry or to use a participant
	queued
	ending // the leader has refused a repeated request, so earlier attempts must not begin it later
	ended
)

// A request is the purpose of a request to the leader.
type request uint8

const (
	toSubmit request = iota
	toJoin
	toEnd
	toGiveUp
	toSync
	toWithdraw
	toCloseBarrier
	toCloseSession
)

// Start begins the attempt. ops join the queues, with one OpCreate or OpAcquirePermits for each part. The first of them
// may open the session. The data of a reentrant request has the part's entry.
func (a *Acquire) Start(ops []znode.Op) {
	a.Ops = ops
	part := 0
	for i := range ops {
		op := &ops[i]
		if !joinsQueue(op) {
			continue
		}
		p := &a.Parts[part]
		part++
		op.Attempt = a.attempt(p)
		if p.Entry != "" {
			op.Data = withEntries(op.Data, []string{a.ownEntry(p)})
		}
	}
}

// Resume begins an attempt to wait with a ticket. Its one part has the ticket's path and token. pinned says that an
// enqueue or an earlier wait is known to have returned the ticket, so that no withdrawal removes its znode. A ticket
// from a keepalive, for example, has no such protection: the wait then writes the znode first.
func (a *Acquire) Resume(pinned bool) {
	a.phase, a.Repeatable, a.Ticket = queued, true, true
	if p := &a.Parts[0]; pinned || a.Rules.Off(rule.JoinWithOtherTickets) {
		p.joined, p.found = p.Token, true
	}
}

func joinsQueue(op *znode.Op) bool {
	return op.Kind == znode.OpCreate || op.Kind == znode.OpAcquirePermits
}

// attempt returns how the leader records this attempt in a part's znode.
func (a *Acquire) attempt(p *Part) znode.Attempt {
	record := znode.Attempt{ID: a.ID, Number: a.Number, Ticket: a.Ticket, Reentrant: p.Entry != ""}
	switch {
	case p.Entry != "":
		record.Key = keyOf(p.Dir, p.Entry)
	case a.Number != 0, a.Keyed:
		record.Key = keyOf(p.Dir, EntryFor(a.RequestID))
	}
	return record
}

// ownEntry returns a part's reentrant entry as this attempt writes it.
func (a *Acquire) ownEntry(p *Part) string { return p.Entry + "+" + strconv.FormatUint(a.ID>>33, 10) }

// TimeUp reports that the client waits no longer. note is for the event of the waiter that leaves.
func (a *Acquire) TimeUp(note string) {
	a.timeUp, a.note = true, note
	if a.Rules.Off(rule.RefuseAfterRemoval) {
		a.verdict = Refused
	}
}

// Next returns the next step. t is the member's tree. It must show the outcomes of the earlier steps.
func (a *Acquire) Next(t *znode.Tree) Step {
	switch {
	case a.cleanup.callerGone:
		return a.cleanUp(t)
	case a.verdict == Refused && a.cleanup.removed && a.mustCloseSession(t):
		return a.closeSession()
	case a.verdict != 0:
		return Step{State: a.verdict}
	case a.meetsOtherOwner(t):
		return a.decide(OtherOwner)
	case a.phase == submitting:
		step := a.send(toSubmit, Submit, a.Ops...)
		if a.Ops[0].Kind == znode.OpOpenSession {
			step.Session = 0
		}
		return step
	case a.phase == adding:
		return a.add(t)
	case a.phase == queued:
		return a.look(t)
	}
	return a.end(t)
}

func (a *Acquire) send(purpose request, state State, ops ...znode.Op) Step {
	a.sent = purpose
	return Step{State: state, Session: a.Parts[0].Session, Ops: ops}
}

func (a *Acquire) decide(verdict State) Step {
	a.verdict = verdict
	return Step{State: verdict}
}

// add writes the existing znode of a participant, or adds an entry to a reentrant hold.
func (a *Acquire) add(t *znode.Tree) Step {
	p := &a.Parts[0]
	n, ok := t.Get(p.Path)
	switch {
	case !ok, p.Kind == Lock && n.Czxid() != p.Token:
		a.phase = submitting // it was released meanwhile
		return a.Next(t)
	case n.Owner() != p.Session && p.Kind == Participant:
		a.Rejection = znode.Outcome{Code: znode.ErrNotOwner}
		return a.decide(Rejected)
	case p.Kind == Participant:
		p.Token, a.Repeated = n.Czxid(), true
		create := slices.IndexFunc(a.Ops, func(op znode.Op) bool { return joinsQueue(&op) })
		write := a.joinOp(p, n)
		write.Data = a.Ops[create].Data
		return a.send(toJoin, Write, append([]znode.Op{write}, a.Ops[create+1:]...)...)
	}
	entries := Entries(n.Data())
	if a.Repeated = indexOfEntry(entries, p.Entry) >= 0; !a.Repeated && len(entries) >= a.MaxEntries {
		return a.decide(TooDeep)
	}
	return a.send(toJoin, Write, a.joinOp(p, n))
}

// joinOp returns the operation after which the log shows that this attempt uses n.
func (a *Acquire) joinOp(p *Part, n *znode.Node) znode.Op {
	op := znode.Op{Kind: znode.OpSetData, Path: n.Path(), Data: n.Data(), Version: n.Stat().Version, Czxid: n.Czxid(), Own: true, Attempt: a.attempt(p)}
	if a.Ops == nil && a.Rules.On(rule.WaitStandsForRequest) {
		inheritRequest(&op.Attempt, n)
	}
	p.found = true
	if p.Entry != "" {
		entries := Entries(n.Data())
		i := indexOfEntry(entries, p.Entry)
		if p.found = i >= 0; !p.found {
			i, entries = len(entries), append(entries, "")
		}
		entries[i] = a.ownEntry(p)
		op.Data = withEntries(n.Data(), entries)
	}
	return op
}

// inheritRequest makes a ticket's wait a further attempt of n's request. The client may have got the ticket while a
// numbered attempt was on its way, so the session must remember the request when it ends.
func inheritRequest(wait *znode.Attempt, n *znode.Node) {
	for _, o := range n.Attempts() {
		if o.Key == 0 || o.Reentrant != wait.Reentrant || o.Reentrant && o.Key != wait.Key {
			continue
		}
		wait.Key = o.Key
		if o.Number > 0 {
			wait.Number = max(wait.Number, o.Number, 2)
		}
	}
}

// look decides what a request does that has joined its queues.
func (a *Acquire) look(t *znode.Tree) Step {
	var waiter *znode.Node // the oldest one
	for i := range a.Parts {
		p := &a.Parts[i]
		if !p.Exists(t) {
			a.Current = i
			return a.decide(Gone)
		}
		n, _ := t.Get(p.Path)
		if a.waits(t, p, n) && (waiter == nil || n.Czxid() < waiter.Czxid()) {
			a.Current, waiter = i, n
		}
		if p.Kind == Permits && a.Ticket {
			p.followGrant(n)
		}
	}
	if waiter != nil && a.timeUp {
		return a.giveUp(t, waiter)
	}
	// A ticket names a znode, and a pinned Resume relies on that znode as on one that it has joined itself.
	if waiter == nil || a.Ticket && a.Parts[0].Entry == "" {
		for i := range a.Parts {
			if n, _ := t.Get(a.Parts[i].Path); !a.hasJoined(&a.Parts[i], n) {
				a.Current = i
				return a.send(toJoin, Write, a.joinOp(&a.Parts[i], n))
			}
		}
	}
	if waiter != nil {
		return Step{State: Waiting}
	}
	return Step{State: Granted}
}

// followGrant lets a ticket rely on the permits n if the leader has made them from the ticket's waiter. That saves a
// commit in each hand-over. A grant copies the waiter's version and attempts. A znode of version 0 lists only attempts
// whose submission has joined it, and each attempt is submitted once.
func (p *Part) followGrant(n *znode.Node) {
	switch attempts := n.Attempts(); {
	case n.Stat().Version != 0 || len(attempts) == 0 || attempts[0].ID == 0:
	case n.Czxid() == p.joined:
		p.witness = attempts[0].ID
	case attempts[0].ID == p.witness:
		p.joined = n.Czxid()
	}
}

func (a *Acquire) waits(t *znode.Tree, p *Part, n *znode.Node) bool {
	if p.Kind != Participant {
		return p.Kind.Waits(n)
	}
	ready, ok := t.Get(p.readyOp(0).Path)
	return !a.Open && (!ok || ready.IsDirectory())
}

// hasJoined reports whether the log shows that this attempt uses n. Otherwise n may belong to another attempt alone,
// which would delete it when its caller goes.
func (a *Acquire) hasJoined(p *Part, n *znode.Node) bool {
	switch {
	case !a.Repeatable, a.isRecordedIn(n), a.Rules.Off(rule.JoinBeforeAnswer):
		return true
	case p.Entry != "": // it may have been released and acquired again, while other entries have kept the znode
		return slices.Contains(Entries(n.Data()), a.ownEntry(p))
	}
	return n.Czxid() == p.joined
}

func (a *Acquire) isRecordedIn(n *znode.Node) bool {
	return slices.ContainsFunc(n.Attempts(), func(o znode.Attempt) bool { return o.ID == a.ID })
}

// end makes the refusal of a repeated request final. Another attempt may have taken a lock since the refusal. The
// request then goes on, so that the next attempt returns that hold.
func (a *Acquire) end(t *znode.Tree) Step {
	var ops []znode.Op
	found := 0
	for i := range a.Parts {
		p := &a.Parts[i]
		op := znode.Op{Kind: znode.OpEndRequest, Attempt: znode.Attempt{Key: a.attempt(p).Key}}
		if n := p.Find(t, p.UUID, 0); n != nil && p.isIn(n) {
			found++
			ops = append(ops, op)
			continue
		}
		op.Path, op.Protected = p.Dir, p.UUID // the leader may have a znode that this tree lacks
		if p.Kind == Permits {
			waiter := op
			waiter.Path = dirsOfPermits(p.Dir)[1]
			ops = append(ops, waiter)
		}
		ops = append(ops, op)
	}
	switch {
	case found == len(a.Parts), found > 0 && a.phase == ended: // a request that has lost some of its locks does end
		return a.decide(Uncertain)
	case a.phase == ended:
		return a.decide(Rejected)
	}
	return a.send(toEnd, CleanUp, ops...)
}

// Outcome passes the outcome of the last step's operations.
func (a *Acquire) Outcome(out *znode.Outcome) {
	switch a.sent {
	case toSubmit:
		a.submitted(out)
	case toJoin:
		a.wrote(out)
	case toEnd:
		if a.phase = ended; out.Code == znode.ErrInUse {
			a.verdict = Uncertain
		}
	default:
		a.withdrew(out)
	}
}

func (a *Acquire) submitted(out *znode.Outcome) {
	first := &a.Parts[0]
	isRefusal := out.Code == znode.ErrHeld || out.Code == znode.ErrNoPermits
	switch {
	case out.Code == znode.ErrSessionExists: // an earlier attempt has opened it
		a.Ops = a.Ops[1:]
		return
	case out.Code == znode.ErrNodeExists && first.Kind == Participant:
		a.phase = adding
		return
	case isRefusal && a.Number > 1 && a.Ops[0].Kind != znode.OpOpenSession:
		a.Rejection, a.phase = *out, ending
		return
	case out.Code != znode.OK:
		a.Rejection, a.verdict = *out, Rejected
		return
	}
	a.phase, a.Revision, a.Repeated, a.cleanup.applied = queued, out.Revision, true, true
	part := 0
	for i := range a.Ops {
		if !joinsQueue(&a.Ops[i]) {
			continue
		}
		p, r := &a.Parts[part], &out.Results[i]
		part++
		p.Path, p.Token, p.joined, p.found = r.Path, r.Stat.Czxid, r.Stat.Czxid, r.Repeated
		a.Repeated = a.Repeated && r.Repeated
		if r.Repeated && p.Kind == Lock && modeOf(r.Path) != modeOf(a.Ops[i].Path) {
			a.Current, a.verdict = part-1, OtherMode
		}
	}
	if first.found && first.Entry != "" {
		a.phase = adding // all reentrant acquires of a session and owner have one UUID, so this one may be new
	}
	a.readOpen(out)
}

// modeOf returns the part of a queue entry's name that marks a reader or a writer, or "".
func modeOf(path string) string {
	_, name := znode.Split(path)
	for _, mode := range []string{"__READ__", "__WRIT__"} {
		if strings.Contains(name, mode) {
			return mode
		}
	}
	return ""
}

// readOpen reads from a participant's last operation whether the barrier is open.
func (a *Acquire) readOpen(out *znode.Outcome) {
	if a.Parts[0].Kind == Participant && len(out.Results) > 1 && out.Results[len(out.Results)-1].Path != "" {
		a.Open = true
	}
}

// wrote handles the outcome of a joinOp.
func (a *Acquire) wrote(out *znode.Outcome) {
	switch out.Code {
	case znode.OK:
		a.Parts[a.Current].joined = out.Results[0].Stat.Czxid
		a.phase, a.Revision, a.cleanup.applied = queued, out.Revision, true
		a.readOpen(out)
	case znode.ErrNoNode, znode.ErrBadVersion: // Next looks again
	default:
		a.Rejection, a.verdict = *out, Rejected
	}
}
