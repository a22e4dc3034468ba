package attempt_test

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A world is one run of the simulation: a leader with the real evaluation of package znode, three members with trees
// of their own, and clients. It assumes what the simulation of package replication shows: one log, in which the
// requests of a member keep their order.
type world struct {
	scenario
	rules rule.Set
	rand  *rand.Rand
	now   int // in steps
	odds  odds

	tree     *znode.Tree // the leader's
	log      []logEntry
	oldLog   int // the entries before this length of the log become those of an older storage format; 0: none
	members  [3]member
	clients  []*client
	network  []*call // requests on their way to a member
	requests []*request
	forced   map[grant]bool // that another client has ended
	quiet    bool           // no new requests and no faults
	granted  int            // holds that clients have got

	trace     []string // nil: not recorded
	violation string
}

// odds are the chances of a run's faults, in percent. Each run has its own, because rare accidents need some faults
// often and others never.
type odds struct{ lateMessage, clientTimeout, timeUp, giveUp, findTicket, disturbance int }

func randomOdds(r *rand.Rand) odds {
	oneOf := func(list ...int) int { return list[r.IntN(len(list))] }
	return odds{oneOf(10, 25, 60), oneOf(3, 8, 15), oneOf(2, 10, 30), oneOf(0, 5, 20), oneOf(0, 0, 40), oneOf(2, 5, 15)}
}

type grant struct {
	dir   string
	token int64
}

type logEntry struct {
	changes []znode.Change
	from    *call // nil: no member waits for the outcome
	outcome znode.Outcome
}

type member struct {
	tree     *znode.Tree
	applied  int // length of the log in the tree
	cutUntil int // the member does not reach the leader before this step
	slow     int // the member gets no log before this step
	speed    int // chance in percent that it sends or applies something in a step
	outbox   []message
	calls    []*call
}

type message struct {
	step attempt.Step
	from *call
}

// A call is one arrival of a request at a member. It has one of the three machines.
type call struct {
	name    string
	acquire *attempt.Acquire
	release *attempt.Release
	joint   *attempt.JointRelease
	rest    []attempt.Release // the parts of a joint release that run after release
	start   func()
	answer  func(attempt.State) // gets the verdict, unless the connection is closed
	resumes bool                // acquire waits with a ticket
	arrives int                 // step
	closes  int                 // step at which the member sees the end of the connection; 0: never

	inFlight, callerGone, finished bool
	syncTo                         int // length of the log that a Sync waits for; 0: none
}

// A machine is the state machine of a call.
type machine interface {
	Next(*znode.Tree) attempt.Step
	Outcome(*znode.Outcome)
}

func (c *call) machine() machine {
	switch {
	case c.acquire != nil:
		return c.acquire
	case c.joint != nil:
		return c.joint
	}
	return c.release
}

// releaseSeparately lets the call continue with the first of parts, as package lock does.
func (c *call) releaseSeparately(parts []attempt.Release) {
	c.joint, c.release, c.rest, c.syncTo = nil, &parts[0], parts[1:], 0
}

func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		w.trace = append(w.trace, fmt.Sprintf(format, args...))
	}
}

func (w *world) fail(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
	}
}

func (w *world) chance(percent int) bool { return w.rand.IntN(100) < percent }

// delay returns the step at which a message arrives. Some are very late.
func (w *world) delay() int {
	if w.chance(w.odds.lateMessage) {
		return w.now + 1 + w.rand.IntN(150)
	}
	return w.now + 1
}

// commit evaluates a request at the leader, and grants the permits that it has freed.
func (w *world) commit(session znode.SessionID, ops []znode.Op, from *call) znode.Outcome {
	b := znode.NewBatch(w.tree)
	b.Rules = w.rules
	b.Evaluate(&znode.Request{ID: znode.RequestID{Member: 1}, Session: session, Ops: ops}, w.tree.Zxid()+1, 1)
	for b.Grant(max(b.LastZxid(), w.tree.Zxid())+1, 1) {
	}
	batch, err := record.DecodeBatch(record.AppendBatch(nil, &record.Batch{Format: record.NewestFormat, Changes: b.Changes()}), nil)
	if err != nil {
		w.fail("the log is unreadable: %v", err)
	}
	out := znode.Outcome{Failed: -1, Results: make([]znode.Result, len(ops)), Revision: int64(len(w.log) + 1)}
	for i := range batch.Changes {
		c := &batch.Changes[i]
		e := w.tree.Apply(c)
		if e.Err != nil {
			w.fail("%v", e.Err)
		}
		if c.Kind == znode.Deleted && (c.Note == "forced" || c.Note == znode.DisplacedNote) {
			w.forced[grant{e.Parent.Path(), e.Node.Czxid()}] = true
		}
		if c.Request.Member != 0 && !c.SideEffect {
			out.Results[c.Step] = e.Result
		}
		if c.Kind == znode.Rejected {
			out.Code, out.Failed = c.Code, int(c.Step)
		}
		if w.trace != nil {
			w.logf("    log %d: change %d, %v %s %v", out.Revision, c.Kind, c.Code, c.Path, c.Attempts)
		}
	}
	w.log = append(w.log, logEntry{batch.Changes, from, out})
	w.check()
	return out
}

// step lets one part of the world act. It reports whether anything is left to do.
func (w *world) step() (busy bool) {
	w.now++
	if w.oldLog != 0 && len(w.log) >= w.oldLog {
		w.migrate()
	}
	w.network = slices.DeleteFunc(w.network, func(c *call) bool {
		if c.arrives > w.now {
			return false
		}
		i := w.rand.IntN(len(w.members))
		m := &w.members[i]
		c.start()
		m.calls = append(m.calls, c)
		w.logf("%s arrives at member %d", c.name, i)
		return true
	})
	if !w.quiet {
		w.clients[w.rand.IntN(len(w.clients))].act()
	}
	if !w.quiet && w.chance(w.odds.disturbance) {
		w.disturb()
	}
	busy = len(w.network) > 0
	for i := range w.members {
		m := &w.members[i]
		if w.now >= m.cutUntil && len(m.outbox) > 0 && w.chance(m.speed) {
			next := m.outbox[0]
			m.outbox = m.outbox[1:]
			w.logf("the leader evaluates a request of member %d", i)
			w.commit(next.step.Session, next.step.Ops, next.from)
		}
		for w.now >= max(m.cutUntil, m.slow) && m.applied < len(w.log) && w.chance(m.speed) {
			for end := m.applied + 1 + w.rand.IntN(len(w.log)-m.applied); m.applied < end; {
				w.apply(m)
			}
		}
		for _, c := range m.calls {
			if w.chance(50) {
				w.advance(m, c)
			}
		}
		m.calls = slices.DeleteFunc(m.calls, func(c *call) bool { return c.finished })
		busy = busy || len(m.calls) > 0 || len(m.outbox) > 0
	}
	return busy
}

func (w *world) apply(m *member) {
	e := &w.log[m.applied]
	for i := range e.changes {
		m.tree.Apply(&e.changes[i])
	}
	m.applied++
	if c := e.from; c != nil && c.inFlight && slices.Contains(m.calls, c) {
		c.inFlight = false
		c.machine().Outcome(&e.outcome)
	}
}

// advance runs the next step of a call, as package acquire does.
func (w *world) advance(m *member, c *call) {
	if c.acquire != nil && !c.callerGone && c.closes != 0 && w.now >= c.closes {
		w.abandon(c)
	}
	if c.inFlight || c.finished || m.applied < c.syncTo {
		return
	}
	if release, ok := c.machine().(interface{ Synced() }); ok && c.syncTo != 0 {
		release.Synced()
	}
	step := c.machine().Next(m.tree)
	switch {
	case len(step.Ops) > 0:
		w.logf("%s sends %d operations, the last of kind %d", c.name, len(step.Ops), step.Ops[len(step.Ops)-1].Kind)
		c.inFlight, m.outbox = true, append(m.outbox, message{step, c})
	case step.State == attempt.Sync:
		c.syncTo = len(w.log)
	case step.State == attempt.Separately:
		w.logf("%s continues lock by lock", c.name)
		w.checkJoint(c.joint, step.State)
		c.releaseSeparately(c.joint.Parts)
	case len(c.rest) > 0:
		w.checkAnswer(c, step.State)
		c.releaseSeparately(c.rest)
	case step.State == attempt.Waiting && !c.acquire.Ticket:
		if w.quiet || w.chance(w.odds.timeUp) && m.applied < len(w.log) { // an old tree is the hard case
			w.logf("%s: the time is up", c.name)
			c.acquire.TimeUp("")
		}
	case step.State == attempt.Waiting && c.resumes && !w.quiet && !w.chance(w.odds.timeUp): // it keeps waiting
	case c.callerGone:
		c.finished = true
	default:
		w.logf("%s answers with state %d", c.name, step.State)
		w.checkAnswer(c, step.State)
		if c.closes == 0 {
			c.answer(step.State)
		}
		if c.acquire == nil || step.State == attempt.Granted || step.State == attempt.Waiting {
			c.finished = true
		} else {
			w.abandon(c)
		}
	}
}

func (w *world) abandon(c *call) {
	w.logf("%s: the caller is gone", c.name)
	c.callerGone, c.finished = true, c.acquire.Ops == nil // a wait with a ticket is never withdrawn
	c.acquire.CallerGone()
}

// disturb causes a fault of a member, or lets another client end a hold or a wait.
func (w *world) disturb() {
	i := w.rand.IntN(len(w.members))
	switch m := &w.members[i]; w.rand.IntN(14) {
	case 0, 1, 2, 3:
		m.cutUntil = w.now + w.rand.IntN(100)
		w.logf("member %d is cut off", i)
	case 4, 5, 6, 7:
		m.slow = w.now + w.rand.IntN(60)
	case 8:
		w.logf("member %d crashes", i)
		m.calls = nil
		w.loseOutcomes(m)
	case 9:
		w.logf("member %d has a gap in its log", i)
		w.loseOutcomes(m)
	case 10:
		w.actAsZooKeeperClient()
	default:
		w.forceRelease()
	}
}

// migrate restarts all members with data of an older storage format, which has no attempts and no ended requests. The clients
// keep their holds, and their late requests still arrive.
func (w *world) migrate() {
	w.logf("all members restart with the data of an older storage format")
	w.oldLog, w.tree = 0, znode.NewTree()
	for i := range w.log {
		e := &w.log[i]
		e.changes = slices.DeleteFunc(e.changes, func(c znode.Change) bool { return c.Kind == znode.RequestEnded })
		for j := range e.changes {
			e.changes[j].Attempts = nil
			w.tree.Apply(&e.changes[j])
		}
	}
	for i := range w.members {
		m := &w.members[i]
		*m = member{tree: znode.NewTree(), speed: m.speed}
		w.loseOutcomes(m)
	}
}

// loseOutcomes makes a member load its tree again. Its requests may still take effect, and it never learns which.
func (w *world) loseOutcomes(m *member) {
	m.outbox = m.outbox[:w.rand.IntN(len(m.outbox)+1)]
	for i := range m.outbox {
		m.outbox[i].from = nil
	}
	for _, c := range m.calls {
		switch {
		case !c.inFlight:
		case c.acquire == nil:
			c.finished = true
		case !c.callerGone:
			c.acquire.OutcomeUnknown()
			w.abandon(c)
		default:
			c.acquire.OutcomeUnknown()
		}
		c.inFlight = false
	}
	for m.applied < len(w.log) {
		w.apply(m)
	}
}

func (w *world) forceRelease() {
	c := w.clients[w.rand.IntN(len(w.clients))]
	target := attempt.Contender{Kind: c.kind, Dir: c.dirs[w.rand.IntN(len(c.dirs))]}
	r := &attempt.Release{Contender: target, Force: true, Note: "forced", Rules: w.rules}
	w.network = append(w.network, &call{name: "a forced release", release: r, start: func() {}, answer: func(attempt.State) {}})
}

// zooKeeperSession has no holds between two steps.
const zooKeeperSession = 99

// actAsZooKeeperClient deletes any holder, waiter, permit or participant, or displaces a holder.
func (w *world) actAsZooKeeperClient() {
	c := w.clients[w.rand.IntN(len(w.clients))]
	dir, ok := w.tree.Get(c.dirs[w.rand.IntN(len(c.dirs))])
	if !ok || dir.NumChildren() == 0 {
		return
	}
	n := slices.Collect(dir.Children())[w.rand.IntN(dir.NumChildren())]
	ops := []znode.Op{{Kind: znode.OpDelete, Path: n.Path(), Version: -1, Note: "forced"}}
	switch {
	case n.Owner() == 0: // a barrier's child "ready"
		return
	case c.kind == attempt.Lock && w.chance(30):
		ops[0].Path = dir.Path() + "/A-lock-0000000000"
		ops = slices.Insert(ops, 0, znode.Op{Kind: znode.OpCreate, Path: ops[0].Path, ACL: znode.OpenACL, Node: znode.Ephemeral})
	}
	w.logf("a ZooKeeper client deletes %s", ops[0].Path)
	w.commit(zooKeeperSession, ops, nil)
}
