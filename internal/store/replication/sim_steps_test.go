package replication

import (
	"math/rand/v2"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// Steps of the simulation.
const (
	stepSubmit     = iota // a member gets a request without a session
	stepClient            // a client acts
	stepSend              // a member sends its next message
	stepUp                // a message reaches the leader
	stepDown              // a message reaches a member
	stepNotice            // an end of a stream notices that the other has ended it
	stepConnect           // a member opens a stream
	stepApply             // a member applies the next revision
	stepCommit            // a proposal is committed
	stepDrop              // a proposal is dropped and reported as dropped
	stepLose              // a proposal's outcome is reported as unknown; it may still be committed
	stepOutcome           // a proposer receives an outcome
	stepRead              // the quorum answers a read index
	stepReadResult        // the member receives that answer
	stepLead              // a member's belief about leadership changes
	stepTick              // a member's clock ticks
	stepTime              // time passes
	stepPause             // a member pauses or resumes
	stepCrash             // a member's process crashes and restarts
	stepSides             // the sides of a scene run for a moment
	stepGroup             // some members work without failures for a moment
	stepWrite             // a member writes to ZooKeeper connections
	stepSemaphore         // a client uses the semaphore
	stepCompact           // a leader compacts the log
	stepReopen            // a member gets a request that opens or closes reopenedSession
	steps
)

// A profile contains the relative frequency of each step.
type profile [steps]int

var evenProfile = profile{
	stepSubmit: 6, stepClient: 10, stepSend: 10, stepUp: 16, stepDown: 12, stepNotice: 3, stepConnect: 4,
	stepApply: 22, stepCommit: 12, stepDrop: 1, stepLose: 1, stepOutcome: 10, stepRead: 6, stepReadResult: 6,
	stepLead: 2, stepTick: 8, stepTime: 3, stepPause: 1, stepCrash: 0, stepGroup: 2, stepSides: 2, stepWrite: 5, stepCompact: 1,
}

// with returns a copy of the profile with changed frequencies.
func (p profile) with(changes map[int]int) profile {
	for step, weight := range changes {
		p[step] = weight
	}
	return p
}

// run sets the scene with the first seed and then plays one step for each further seed. Steps have
// their own seeds so that shrink can remove some without changing the others. At the end run lets all
// requests finish.
func run(seeds []uint64, rules rule.Set, p profile, start scene, trace bool) *world {
	w := newWorld(rules, p, min(record.Format(seeds[0]%4)+1, record.NewestFormat))
	defer w.stop()
	for _, n := range w.members {
		n.clock = simClocks[seeds[0]%uint64(len(simClocks))]
	}
	w.warmUp()
	if trace {
		w.trace = []string{}
	}
	if start != nil {
		w.rng = rand.New(rand.NewPCG(seeds[0], 3))
		w.settingScene = true
		start(w)
		w.settingScene = false
		w.checkHolders()
	}
	for _, seed := range seeds[1:] {
		w.rng = rand.New(rand.NewPCG(seed, 1))
		w.step()
		if w.accident != "" {
			return w
		}
		w.steps++
	}
	w.drain()
	return w
}

func (w *world) step() {
	for range 6 { // draw again if the step changes nothing
		if w.tryStep() {
			break
		}
	}
	w.checkHolders()
}

func (w *world) tryStep() bool {
	total := 0
	for _, n := range w.profile {
		total += n
	}
	x := w.rng.IntN(total)
	kind := 0
	for x >= w.profile[kind] {
		x -= w.profile[kind]
		kind++
	}
	n := w.members[w.rng.IntN(len(w.members))]
	if n.paused && kind != stepPause && kind != stepTime && kind != stepLead {
		n.paused = w.rng.IntN(4) != 0 // most pauses are short
		return false
	}
	return w.runStep(kind, n)
}

func (w *world) runStep(kind int, n *simMember) bool {
	switch kind {
	case stepSubmit:
		w.submit(n)
	case stepClient:
		w.stepClient(w.clients[w.rng.IntN(len(w.clients))], n)
	case stepSend:
		return w.sendForward(n)
	case stepUp, stepDown, stepNotice:
		return w.stepStream(kind)
	case stepConnect:
		if w.streams[n.forwarder.stream] != nil && w.rng.IntN(6) != 0 {
			return false
		}
		w.connect(n, w.pickLeader())
	case stepApply:
		return w.applyNext(n)
	case stepCommit, stepDrop, stepLose:
		return w.decideAny(kind)
	case stepOutcome:
		return w.deliverOutcome(n)
	case stepRead, stepReadResult:
		return w.stepReadIndex(n, kind == stepReadResult)
	case stepLead:
		w.changeLeader(n)
	case stepTick:
		w.tick(n)
	case stepTime:
		w.advanceTime(simTimes[w.rng.IntN(len(simTimes))])
	case stepPause:
		n.paused = !n.paused
		w.tracef("member %d paused: %v", n.id, n.paused)
	case stepCrash:
		w.tracef("member %d crashes", n.id)
		w.crash(n)
	case stepSides:
		return w.runSides()
	case stepGroup:
		w.runGroup(w.randomGroup())
	case stepWrite:
		return w.writeZooKeeper(n)
	case stepCompact:
		return w.compact(n)
	case stepReopen:
		w.reopen(n)
	case stepSemaphore:
		return w.stepSemaphore(w.clients[w.rng.IntN(len(w.clients))], n)
	}
	return true
}

// changeLeader changes which members believe that they lead. Mostly it is exactly one, but not always.
func (w *world) changeLeader(n *simMember) {
	if w.rng.IntN(5) > 0 {
		for _, o := range w.members {
			o.leader = o == n
		}
	} else {
		n.leader = !n.leader
	}
	w.tracef("leading: %v %v %v", w.members[0].leader, w.members[1].leader, w.members[2].leader)
}

// stepStream delivers something on a random stream.
func (w *world) stepStream(kind int) bool {
	var ready []*simStream
	for _, id := range w.streamOrder {
		s := w.streams[id]
		if kind == stepUp && len(s.up) > 0 || kind == stepDown && len(s.down) > 0 || kind == stepNotice && (s.ended || s.gone) {
			ready = append(ready, s)
		}
	}
	if len(ready) == 0 {
		return false
	}
	s := ready[w.rng.IntN(len(ready))]
	switch kind {
	case stepUp:
		w.deliverUp(s)
	case stepDown:
		w.deliverDown(s)
	default:
		w.noticeEnd(s)
	}
	return true
}

// warmUp brings a new world to a state with a leader and open sessions.
func (w *world) warmUp() {
	w.drain()
	for _, op := range []int{opKeepAlive, opAttach, opKeepAlive, opKeepAlive} { // the first one opens the sessions
		for i, c := range w.clients {
			if c.zk || op == opKeepAlive {
				w.perform(c, w.members[i%3], op)
			}
		}
		w.drain()
	}
	w.draining = false
}

var simTimes = []time.Duration{10 * time.Millisecond, 50 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond, 800 * time.Millisecond, 1500 * time.Millisecond}

// advanceTime lets time pass in small steps, so that writes to clients arrive in time.
func (w *world) advanceTime(d time.Duration) {
	w.tracef("%v pass", d)
	for end := w.now + d; w.now < end; {
		w.now = min(end, w.now+50*time.Millisecond)
		w.deliverWrites()
		w.checkHolders()
	}
}

// pickLeader returns the member that another member considers the leader.
func (w *world) pickLeader() *simMember {
	var leaders []*simMember
	for _, n := range w.members {
		if n.leader {
			leaders = append(leaders, n)
		}
	}
	if len(leaders) == 0 || w.rng.IntN(8) == 0 && !w.draining {
		return w.members[w.rng.IntN(len(w.members))]
	}
	return leaders[w.rng.IntN(len(leaders))]
}

// submit gives a member a request without a session.
func (w *world) submit(n *simMember) {
	path := []string{"/a", "/b"}[w.rng.IntN(2)]
	op := znode.Op{Kind: znode.OpCreate, Path: path, ACL: znode.OpenACL}
	if w.rng.IntN(5) < 2 {
		op = znode.Op{Kind: znode.OpDelete, Path: path, Version: -1}
	}
	w.request(n, &znode.Request{Ops: []znode.Op{op}}, func(znode.Outcome, error) {})
}

// decideAny decides a random proposal.
func (w *world) decideAny(kind int) bool {
	if len(w.proposals) == 0 {
		return false
	}
	w.decideProposal(w.rng.IntN(len(w.proposals)), kind)
	return true
}

func (w *world) decideProposal(i, kind int) {
	p := w.proposals[i]
	if kind == stepLose {
		if !p.reported {
			p.reported = true
			w.tracef("the outcome of member %d's transaction %d is unknown", p.from.id, p.txnID)
			w.queueOutcome(p, TxnResult{Err: errSimUnknown})
		}
		return
	}
	w.proposals = append(w.proposals[:i], w.proposals[i+1:]...)
	if kind == stepDrop {
		if !p.reported {
			w.tracef("member %d's transaction %d is dropped", p.from.id, p.txnID)
			w.queueOutcome(p, TxnResult{Err: errSimDropped})
		}
		return
	}
	r := w.commit(p)
	w.tracef("member %d's transaction %d: committed %v at %d", p.from.id, p.txnID, r.Committed, r.Revision)
	if !p.reported {
		w.queueOutcome(p, r)
	}
}

func (w *world) queueOutcome(p *simProposal, r TxnResult) {
	if p.boot == p.from.boots {
		p.from.outcomes = append(p.from.outcomes, simOutcome{p.txnID, r})
	}
}

func (w *world) deliverOutcome(n *simMember) bool {
	if len(n.outcomes) == 0 {
		return false
	}
	o := n.outcomes[0]
	n.outcomes = n.outcomes[1:]
	w.updateLeadership(n)
	n.writer.TxnDone(w.now, o.txnID, o.result)
	w.runActions(n)
	return true
}

func (w *world) stepReadIndex(n *simMember, deliver bool) bool {
	if len(n.readIndexes) == 0 {
		return false
	}
	r := &n.readIndexes[0]
	if !deliver {
		if r.revision != 0 {
			return false
		}
		r.revision, r.failed = w.revision(), !w.draining && !w.settingScene && w.rng.IntN(12) == 0
		return true
	}
	if r.revision == 0 {
		return false
	}
	var err error
	if r.failed {
		err = errSimUnknown
	}
	id, value := r.id, r.revision
	n.readIndexes = n.readIndexes[1:]
	w.updateLeadership(n)
	n.writer.ReadIndexDone(w.now, id, value, err)
	w.runActions(n)
	return true
}

func (w *world) tick(n *simMember) {
	w.updateLeadership(n)
	n.writer.Tick(w.now)
	w.runActions(n)
}

// drain repairs everything, with one leader, and checks that every request is answered.
func (w *world) drain() {
	w.draining = true
	for i, n := range w.members {
		n.paused, n.cutOff, n.leader = false, false, i == 0
	}
	due := 0
	for range 200 {
		w.now += 50 * time.Millisecond
		w.runGroup(w.members, w.members[0])
		busy := false
		for _, n := range w.members {
			busy = busy || len(n.forwarder.outstanding) > 0
		}
		switch {
		case w.accident != "":
			return
		case busy || !w.members[0].writer.serving:
		case !w.grantDue():
			return
		default:
			if due++; due > 20 { // long before sessions expire, which would hide the missing grant
				w.failf("a due grant of permits is never made")
				return
			}
		}
	}
	w.failf("requests are not answered although everything works: no leader serves")
}

// randomGroup returns members that work without failures for a moment, and the member that they
// consider the leader.
func (w *world) randomGroup() (group []*simMember, leader *simMember) {
	for _, n := range w.members {
		if !n.paused && w.rng.IntN(3) > 0 {
			group = append(group, n)
			if n.leader {
				leader = n
			}
		}
	}
	return group, leader
}

// runGroup lets the members of a group work. All messages between them are delivered.
func (w *world) runGroup(group []*simMember, leader *simMember) {
	in := map[*simMember]bool{}
	for _, n := range group {
		in[n] = !n.paused
	}
	for _, n := range append(append([]*simMember(nil), group...), group...) {
		if !in[n] {
			continue
		}
		s := w.streams[n.forwarder.stream]
		if leader != nil && (s == nil || s.ended || s.to != leader || s.toBoot != s.to.boots) {
			w.connect(n, leader)
		}
		w.tick(n)
		w.sendForward(n)
		for i, tries := 0, 0; i < len(w.proposals) && tries < 20; tries++ {
			p := w.proposals[i]
			if !w.draining && !in[p.from] {
				i++
				continue
			}
			w.decideProposal(i, stepCommit)
		}
		for i := 0; i < 10 && w.deliverOutcome(n); i++ {
		}
		for range 6 {
			if !w.draining && !w.settingScene && w.rng.IntN(3) == 0 || !w.stepReadIndex(n, false) && !w.stepReadIndex(n, true) {
				break
			}
		}
		w.deliverAll(in)
		for w.accident == "" && (!n.cutOff || w.rng.IntN(8) == 0) && w.applyNext(n) {
		}
		w.writeZooKeeper(n)
		w.deliverWrites()
	}
}

// deliverAll delivers all messages on the streams within a group.
func (w *world) deliverAll(in map[*simMember]bool) {
	for _, id := range append([]StreamID(nil), w.streamOrder...) {
		s := w.streams[id]
		if !in[s.to] || !in[s.from] {
			continue
		}
		for len(s.up) > 0 && s.toBoot == s.to.boots {
			w.deliverUp(s)
		}
		for len(s.down) > 0 && s.boot == s.from.boots {
			w.deliverDown(s)
		}
		if s.toBoot != s.to.boots {
			s.up = nil
		}
		if s.boot != s.from.boots {
			s.down = nil
		}
		w.noticeEnd(s)
	}
}
