package replication

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A scene is the start of a run: a situation that is close to an accident if a rule is missing. The
// following steps are random.
type scene func(w *world)

// restHolds: a REST client holds the lock through the leader and stays with that member.
func restHolds(w *world) { w.makeHolder(w.clients[0], w.members[0]) }

// zkHolds: a ZooKeeper client holds the lock and is connected to the leader.
func zkHolds(w *world) { w.makeHolder(w.clients[2], w.members[0]) }

// makeHolder lets a client acquire the lock through a member. The first member leads.
func (w *world) makeHolder(c *simClient, n *simMember) {
	c.usualMember, c.silent = n, false
	for range 40 {
		if c.holds && w.now < c.deadline() || w.accident != "" {
			return
		}
		switch {
		case !c.open, c.zk && c.member != n:
			w.perform(c, n, opAttach)
		case c.busy:
		default:
			w.perform(c, n, opKeepAlive)
			w.perform(c, n, opAcquire)
		}
		w.runFor20ms(w.members, w.members[0])
	}
}

// keepAliveFor lets time pass. A member receives keepalives from all sessions except one; nil: from all.
func (w *world) keepAliveFor(n *simMember, d time.Duration, except *simClient) {
	for end := w.now + d; w.now < end; {
		w.advanceTime(min(250*time.Millisecond, end-w.now))
		for _, c := range w.clients {
			if c != except {
				n.forwarder.KeepAlive(c.id)
			}
		}
		w.runGroup([]*simMember{n}, n)
		w.runGroup([]*simMember{n}, n)
	}
}

// runFor20ms lets a group work for 20 ms.
func (w *world) runFor20ms(group []*simMember, leader *simMember) {
	w.advanceTime(20 * time.Millisecond)
	w.runGroup(group, leader)
}

// deposed: the holder's member still believes that it leads. The others have a new leader, and the old
// one has seen none of their batches.
func deposed(w *world) {
	restHolds(w)
	w.depose()
}

// zkDeposed: as deposed, with a ZooKeeper client as holder. One of its watches fires late.
func zkDeposed(w *world) {
	zkHolds(w)
	w.depose()
	x, y, c := w.members[0], w.members[1], w.clients[2]
	w.keepAliveFor(y, 1300*time.Millisecond, c)
	w.perform(c, x, opWatchEvent)
	w.writeZooKeeper(x)
	w.keepAliveFor(y, 2200*time.Millisecond, c)
	w.clients[1].silent = false
}

// depose makes the second member the leader, while the first one still believes that it leads.
func (w *world) depose() {
	x, y := w.members[0], w.members[1]
	x.cutOff, y.leader = true, true
	others := w.members[1:]
	for range 3 {
		w.runFor20ms(others, y)
	}
	for _, c := range w.clients {
		if c.usualMember != x {
			c.usualMember, c.silent = y, true
		}
	}
	w.sides = []side{{[]*simMember{x}, x}, {others, y}}
}

// deposedReading: as deposed, with a read index that the old leader started before the new one took over.
func deposedReading(w *world) {
	restHolds(w)
	x := w.members[0]
	x.forwarder.KeepAlive(w.clients[1].id)
	w.sendForward(x)
	w.deliverAll(map[*simMember]bool{x: true})
	w.stepReadIndex(x, false)
	w.depose()
	w.lateKeepAlive(func() { w.stepReadIndex(x, true) })
}

// lateKeepAlive delivers a keepalive of the holder to the old leader long after the takeover. finish then
// delivers the result that could make the old leader confirm the keepalive. After that, time passes at the
// other members, which have not heard from the holder.
func (w *world) lateKeepAlive(finish func()) {
	x, y, c := w.members[0], w.members[1], w.clients[0]
	w.keepAliveFor(y, 1200*time.Millisecond, c)
	w.perform(c, x, opKeepAlive)
	w.sendForward(x)
	w.deliverAll(map[*simMember]bool{x: true})
	finish()
	w.deliverAll(map[*simMember]bool{x: true})
	w.keepAliveFor(y, 2200*time.Millisecond, c)
	w.clients[1].silent = false
}

// deposedIdle: the old leader's read index returns and its tree has reached it. The tree shows the new
// epoch and no other change.
func deposedIdle(w *world) {
	deposed(w)
	x := w.members[0]
	w.lateKeepAlive(func() {
		w.stepReadIndex(x, false)
		w.stepReadIndex(x, true)
		for w.applyNext(x) {
		}
		x.leader = false
	})
	w.sides = w.sides[1:]
}

// deposedCommitting: a batch of the old leader is committed, but the old leader has not seen that yet.
func deposedCommitting(w *world) {
	restHolds(w)
	x := w.members[0]
	w.submit(x)
	w.sendForward(x)
	w.deliverAll(map[*simMember]bool{x: true})
	for len(w.proposals) > 0 {
		w.decideProposal(0, stepCommit)
	}
	w.depose()
	w.lateKeepAlive(func() { w.applyNext(x) })
}

// slowTakeover: a new leader has proposed its epoch, but the commit takes long. Meanwhile the old
// leader receives keepalives from all sessions, last from the holder.
func slowTakeover(w *world) {
	restHolds(w)
	x, y, c := w.members[0], w.members[1], w.clients[0]
	w.runFor20ms(w.members, x)
	y.leader = true
	w.tick(y)
	for range 6 {
		w.keepAliveFor(x, 650*time.Millisecond, c)
		w.perform(c, x, opKeepAlive)
		w.runGroup([]*simMember{x}, x)
		w.runGroup([]*simMember{x}, x)
	}
	x.leader = false
	w.clients[1].usualMember, w.clients[1].silent = y, false
	w.sides = []side{{w.members[1:], y}}
	w.runFor20ms(w.members[1:], y)
}

// closing: the holder was silent for longer than its TTL, and its close is in flight.
func closing(w *world) {
	restHolds(w)
	x, c := w.members[0], w.clients[0]
	w.keepAliveFor(x, simTTL+250*time.Millisecond, c)
	w.advanceTime(250 * time.Millisecond)
	w.tick(x)
}

// closeNotCommitted: as closing, but the close is never committed. Another member leads and receives a
// keepalive of the holder in time. Then the first member leads again.
func closeNotCommitted(w *world) {
	closing(w)
	x, y, c := w.members[0], w.members[1], w.clients[0]
	w.proposals = nil
	x.leader, y.leader = false, true
	w.tick(x)
	for range 4 {
		w.runFor20ms(w.members[1:], y)
		w.perform(c, y, opKeepAlive)
	}
	w.runFor20ms(w.members[1:], y)
	c.usualMember, w.clients[1].usualMember = y, x
	x.leader, y.leader = true, false
	w.sides = []side{{w.members, x}}
}

// queuedAtTakeover: the leader has queued a member's requests behind a batch. Another member takes over
// without the leader's knowledge and applies them.
func queuedAtTakeover(w *world) {
	y, z := w.members[1], w.members[2]
	for range 2 {
		w.request(z, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: "/s-", Sequential: true, ACL: znode.OpenACL}}}, func(znode.Outcome, error) {})
		w.sendForward(z)
		for s := w.streams[z.forwarder.stream]; s != nil && len(s.up) > 0; {
			w.deliverUp(s)
		}
	}
	y.leader = true
	for range 3 {
		w.runFor20ms([]*simMember{y, z}, y)
	}
}

// lateReply: a ZooKeeper client that holds the lock receives its last message as late as possible.
func lateReply(w *world) {
	zkHolds(w)
	x, c := w.members[0], w.clients[2]
	w.keepAliveFor(x, 800*time.Millisecond, nil)
	w.perform(c, x, opKeepAlive)
	w.runFor20ms(w.members, x)
	w.runFor20ms(w.members, x)
	w.keepAliveFor(x, simTTL/3-90*time.Millisecond, c)
	w.perform(c, x, opWatchEvent)
	w.writeZooKeeper(x)
	c.silent, c.usualMember = true, x
	w.keepAliveFor(x, 2050*time.Millisecond, c)
	w.clients[1].usualMember = x
	w.sides = []side{{w.members, x}}
}

// lateConfirm: a member receives the confirmation of the holder's keepalive long after the leader sent
// it.
func lateConfirm(w *world, c *simClient) {
	x, z := w.members[0], w.members[2]
	w.makeHolder(c, z)
	w.perform(c, z, opKeepAlive)
	w.sendForward(z)
	s := w.streams[z.forwarder.stream]
	for len(s.up) > 0 {
		w.deliverUp(s)
	}
	w.keepAliveFor(x, simTTL*5/6, c)
	for len(s.down) > 0 {
		w.deliverDown(s)
	}
	w.writeZooKeeper(z)
	w.clients[1].usualMember = x
	w.sides = []side{{w.members[:2], x}}
}

func restLateConfirm(w *world) { lateConfirm(w, w.clients[0]) }
func zkLateConfirm(w *world)   { lateConfirm(w, w.clients[2]) }

// A side is a group of members that is disconnected from the others, with its leader.
type side struct {
	group  []*simMember
	leader *simMember
}

// runSides lets each side of a scene work for a moment.
func (w *world) runSides() bool {
	if w.sides == nil {
		return false
	}
	w.advanceTime(time.Duration(100+w.rng.IntN(300)) * time.Millisecond)
	for _, c := range w.clients {
		if c.usualMember != nil && !c.usualMember.paused {
			w.stepClient(c, c.usualMember)
		}
	}
	for _, s := range w.sides {
		w.runGroup(s.group, s.leader)
	}
	return true
}

// longerTTL: the holder has a longer TTL than before, and is silent for longer than its old TTL.
func longerTTL(w *world) {
	restHolds(w)
	x, c := w.members[0], w.clients[0]
	for i := 0; i < 8 && c.ttl == simTTL; i++ {
		w.perform(c, x, opAttach)
		w.runFor20ms(w.members, x)
	}
	w.silenceHolder(simTTL + 400*time.Millisecond)
}

// lateRaise: the holder has asked for a longer TTL through two members. The second request, for a longer TTL than the
// first, has been answered. The first one arrives after that.
func lateRaise(w *world) {
	restHolds(w)
	x, z, c := w.members[0], w.members[2], w.clients[0]
	w.raise(c, z, 2*simTTL)
	w.raise(c, x, simLongTTL)
	w.runFor20ms([]*simMember{x}, x)
	w.runFor20ms(w.members, x)
	w.silenceHolder(2*simTTL + 1200*time.Millisecond)
}

// silentHolder: the holder's keepalive is answered. Then the holder is silent for less than its TTL.
func silentHolder(w *world) {
	restHolds(w)
	w.silenceHolder(1700 * time.Millisecond)
}

// silenceHolder sends and confirms a last keepalive of the holder, which is then silent for d.
func (w *world) silenceHolder(d time.Duration) {
	x, c := w.members[0], w.clients[0]
	w.perform(c, x, opKeepAlive)
	w.runFor20ms(w.members, x)
	w.runFor20ms(w.members, x)
	w.keepAliveFor(x, d, c)
	w.clients[1].usualMember, w.clients[1].silent = x, false
	w.sides = []side{{w.members, x}}
}

// deposedBehind: the old leader's read index returns, but its tree has not reached that revision.
func deposedBehind(w *world) {
	deposed(w)
	x := w.members[0]
	w.lateKeepAlive(func() {
		w.stepReadIndex(x, false)
		w.stepReadIndex(x, true)
		x.leader = false
	})
	w.sides = w.sides[1:]
}

// leadingAgain: a member leads for the second time. In between, for longer than the TTL, another member
// has received the holder's keepalives.
func leadingAgain(w *world) {
	restHolds(w)
	x, y, c := w.members[0], w.members[1], w.clients[0]
	x.leader, y.leader = false, true
	for range 3 {
		w.runFor20ms(w.members, y)
	}
	w.keepAliveFor(y, simTTL+time.Second, nil)
	w.perform(c, y, opKeepAlive)
	for range 2 {
		w.runFor20ms(w.members, y)
	}
	x.leader, y.leader = true, false
	c.usualMember, c.silent = y, true
	w.clients[1].usualMember, w.clients[1].silent = x, false
	w.sides = []side{{w.members, x}}
}
