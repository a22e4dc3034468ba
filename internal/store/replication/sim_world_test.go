package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// The simulation runs the real writer, forwarder, replica and session deadlines of three members in one
// goroutine, over a log in memory. Each step is random. Proposals are committed, late or never, and
// their results can be lost. Any member can believe that it leads. Streams break and messages arrive
// late. Members pause and restart.

// A world is one run of the simulation.
type world struct {
	rng          *rand.Rand
	rules        rule.Set
	profile      profile
	now          time.Duration
	settingScene bool // the scene is being set: nothing fails
	draining     bool // the end of a run: everything works and nothing new starts

	log         []quorum.Revision // log[i] is revision i+2, because an empty etcd is at 1
	compacted   int64             // older revisions have only the last change of each key
	keys        map[string]simKey
	decisions   map[znode.RequestID]decision
	lastDecided map[origin]uint64         // highest request number decided
	generations map[znode.SessionID]int64 // highest generation of the session's connections; see znode.Owner
	closed      map[znode.SessionID]bool  // sessions whose close is in the log
	lastZxid    int64
	reference   *Replica           // has applied the whole log
	pathChanges map[string][]int64 // by path: the revisions that alternately created and deleted it

	members      []*simMember
	streams      map[StreamID]*simStream
	streamOrder  []StreamID // for reproducible choices
	lastStream   StreamID
	proposals    []*simProposal
	clients      []*simClient
	requests     map[znode.RequestID]znode.Request
	sessions     znode.SessionID
	sides        []side // of the scene
	acquires     int
	permitIDs    int
	permitsInUse int // in the reference replica
	arrivals     []zkArrival
	accident     string // the first violated guarantee; empty: none
	trace        []string
	steps        int
}

type quorumRevision = quorum.Revision

// A simKey has the modification revision and the version of a key in the simulated etcd.
type simKey struct{ mod, version int64 }

type origin struct{ member, incarnation uint64 }

type decision struct {
	revision int64
	code     znode.Code
}

type simMember struct {
	id            uint64
	replica       *Replica
	writer        *Writer
	forwarder     *Forwarder
	leader        bool // the quorum's answer to IsLeader
	paused        bool
	cutOff        bool   // receives almost nothing from the log
	clock         int64  // its wall clock at the start of the run, in milliseconds since 1970
	boots         uint64 // number of starts of its process
	outcomes      []simOutcome
	readIndexes   []simRead
	lastConfirmed map[znode.SessionID]time.Duration // by session: when its last confirmed keepalive was sent
	expected      []expectedKeepAlive
	writes        []zkWrite // to ZooKeeper connections
}

type simOutcome struct {
	txnID  uint64
	result TxnResult
}

type simRead struct {
	id       uint64
	revision int64 // the answer, a revision; 0: none yet
	failed   bool
}

type simStream struct {
	id       StreamID
	from, to *simMember
	boot     uint64 // boots of from when the stream was opened
	toBoot   uint64 // the same for to
	up, down []simMessage
	ended    bool // by the leader; the member has not noticed
	gone     bool // by the member or a crash; the leader has not noticed
}

type simMessage struct {
	record.Message
	rejected *znode.Outcome
	at       time.Duration // when it was sent; used if the clock is read too early
}

type simProposal struct {
	from     *simMember
	boot     uint64 // boots of from at the time of the proposal
	txnID    uint64
	txn      quorum.Txn
	reported bool // as having an unknown outcome
	takeover bool
}

// newWorld returns a world without a leader. In an older storage format, it has data that its first takeover migrates.
func newWorld(rules rule.Set, p profile, format record.Format) *world {
	w := &world{
		rng: rand.New(rand.NewPCG(0, 0)), rules: rules, profile: p,
		keys: map[string]simKey{}, decisions: map[znode.RequestID]decision{}, lastDecided: map[origin]uint64{},
		generations: map[znode.SessionID]int64{}, closed: map[znode.SessionID]bool{}, streams: map[StreamID]*simStream{},
		requests:    map[znode.RequestID]znode.Request{},
		pathChanges: map[string][]int64{}, now: time.Hour,
	}
	w.reference = NewReplica()
	if format < record.NewestFormat {
		w.storeOldData(format)
	}
	for i := range 3 {
		n := &simMember{id: uint64(i + 1), clock: simClocks[0]}
		w.members = append(w.members, n)
		w.boot(n)
	}
	w.setUpClients()
	return w
}

func (w *world) failf(format string, args ...any) {
	if w.accident == "" {
		w.accident = fmt.Sprintf(format, args...)
	}
}

func (w *world) tracef(format string, args ...any) {
	if w.trace != nil {
		w.trace = append(w.trace, fmt.Sprintf("%8v ", w.now-time.Hour)+fmt.Sprintf(format, args...))
	}
}

// boot starts a member's process, also after a crash. It loads the tree from the stored history.
func (w *world) boot(n *simMember) {
	n.boots++
	incarnation := n.id*1000 + n.boots
	if w.rules.Off(rule.NewIncarnation) {
		incarnation = n.id * 1000
	}
	n.replica = NewReplica()
	n.replica.Replace(w.load(n))
	n.writer = NewWriter(WriterConfig{
		Self: n.id, Replica: n.replica, Tracker: deadline.New(w.rules), WallClock: func() int64 { return w.wall(n) }, Rules: w.rules,
		NewIdentity: func() record.Identity { return record.Identity{ID: 1} }, CheckpointEvery: time.Minute,
	})
	if n.id != 2 {
		n.writer.maxEphemerals = 1 // so that closing a session takes two batches, except under one leader
	}
	n.writer.maxGrants = 1                                                   // so that grants are left over for the next batch
	n.writer.checkpointAfter, n.writer.checkpointOps = 2*revisionOverhead, 3 // so that checkpoints are frequent and need several transactions
	n.writer.checkpointBackoff = 20 * time.Millisecond
	n.forwarder = NewForwarder(n.id, incarnation, w.rules)
	n.forwarder.revision = n.replica.Position().Revision
	n.leader, n.paused = false, false
	n.outcomes, n.readIndexes, n.expected, n.writes = nil, nil, nil, nil
	n.lastConfirmed = map[znode.SessionID]time.Duration{}
}

// stop frees the resources of all members at the end of the run.
func (w *world) stop() {
	for _, n := range w.members {
		n.writer.stop()
	}
}

// crash stops a member's process and starts it again.
func (w *world) crash(n *simMember) {
	n.writer.stop()
	n.writer.TakeActions(nil) // the process does not execute them
	for _, s := range w.streams {
		if s.from == n {
			s.gone = true
		}
		if s.to == n {
			s.ended = true
		}
	}
	w.forgetClients(n)
	w.boot(n)
}

// runActions executes the actions of a member's writer.
func (w *world) runActions(n *simMember) {
	for _, a := range n.writer.TakeActions(nil) {
		switch a.Kind {
		case Propose:
			w.breakCheckpoint(n, &a)
			w.proposals = append(w.proposals, &simProposal{from: n, boot: n.boots, txnID: a.TxnID, txn: a.Txn, takeover: a.Takeover})
		case StartReadIndex:
			n.readIndexes = append(n.readIndexes, simRead{id: a.ReadID})
		case Send:
			if s := w.streams[a.Stream]; s != nil && !s.ended {
				s.down = append(s.down, simMessage{Message: a.Message})
			}
		case reject:
			if s := w.streams[a.Stream]; s != nil {
				s.down = append(s.down, simMessage{rejected: &a.outcome})
			}
		case EndStream:
			if s := w.streams[a.Stream]; s != nil {
				s.ended = true
			}
		case reportClosed:
			if !w.closed[a.session] {
				w.failf("a client of session %d receives 'expired' although the session is open", a.session)
			}
		}
	}
}

// updateLeadership informs a member's writer whether it leads, as Store does before each event.
func (w *world) updateLeadership(n *simMember) { n.writer.SetLeading(w.now, n.leader) }

// commit applies a proposal to the log if its guards hold.
func (w *world) commit(p *simProposal) TxnResult {
	if w.rules.Off(rule.RememberGuard) && !p.takeover && p.boot == p.from.boots {
		p.txn.Guards = []quorum.Guard{quorum.ModRevisionIs(record.GuardKey, p.from.replica.Position().GuardRev)}
	}
	for _, g := range p.txn.Guards {
		k := w.keys[g.Key()]
		if !g.Holds(k.mod, k.version) {
			return TxnResult{Revision: w.revision()}
		}
	}
	rev := quorum.Revision{Number: w.revision() + 1}
	for _, op := range p.txn.Ops {
		k := w.keys[op.Key]
		if op.Delete {
			if k.mod == 0 {
				continue
			}
			delete(w.keys, op.Key)
		} else {
			w.keys[op.Key] = simKey{mod: rev.Number, version: k.version + 1}
		}
		rev.Events = append(rev.Events, quorum.Event(op))
	}
	if len(rev.Events) == 0 {
		return TxnResult{Committed: true, Revision: w.revision()}
	}
	w.log = append(w.log, rev)
	before := w.reference.pos
	w.checkRevision(rev)
	if after := w.reference.pos.Guard.Format; after != record.NewestFormat {
		w.failf("revision %d has storage format %d", rev.Number, after)
	}
	if p.takeover && w.rules == rule.All { // otherwise the check could hide the accident that a disabled rule prevents
		w.checkTakeover(before)
	}
	return TxnResult{Committed: true, Revision: rev.Number}
}

func (w *world) revision() int64 { return int64(len(w.log)) + 1 }

// apply applies a revision to a replica. While a rule is disabled, it skips the check of the order of batches, which would end
// the run before the accident that the rule prevents.
func (w *world) apply(r *Replica, rev quorum.Revision, self, incarnation uint64) (*AppliedRevision, error) {
	if w.rules != rule.All {
		r.last = batchID{}
	}
	return r.Apply(rev, self, incarnation)
}

// applyNext makes a member apply the next revision of the log.
func (w *world) applyNext(n *simMember) bool {
	at := max(n.replica.Position().Revision, 1)
	if at >= w.revision() {
		return false
	}
	a, err := w.apply(n.replica, w.log[at-1], n.id, n.forwarder.incarnation)
	if err != nil {
		w.failf("member %d cannot apply revision %d: %v", n.id, at+1, err)
		return true
	}
	w.tracef("member %d applies %d", n.id, a.Revision)
	if w.rules.Off(rule.RepeatUnfinishedCheckpoint) && n.replica.pos.EpochRev == a.Revision && n.replica.pos.TableRev != 0 {
		n.replica.tree.FinishCheckpoint()
	}
	if w.rules.Off(rule.AnswerAfterApply) {
		a.outcomes = nil // answerEarly has answered them
	}
	for _, c := range n.forwarder.Applied(a) {
		w.confirmed(n, c)
	}
	w.updateLeadership(n)
	n.writer.Applied(w.now, a)
	w.checkDeadlines(n)
	w.runActions(n)
	return true
}

// connect opens a new stream from a member to the member that it considers the leader.
func (w *world) connect(n, to *simMember) {
	if s := w.streams[n.forwarder.stream]; s != nil {
		s.gone = true
		n.forwarder.StreamEnded(s.id)
	}
	w.lastStream++
	s := &simStream{id: w.lastStream, from: n, to: to, boot: n.boots, toBoot: to.boots}
	hello := n.forwarder.StreamOpened(s.id)
	s.up = append(s.up, simMessage{Message: record.Message{Kind: record.HelloKind, Hello: hello}, at: w.now})
	w.streams[s.id] = s
	w.streamOrder = append(w.streamOrder, s.id)
	w.tracef("member %d opens stream %d to %d", n.id, s.id, to.id)
}

// sendForward sends the forwarder's next message.
func (w *world) sendForward(n *simMember) bool {
	s := w.streams[n.forwarder.stream]
	if s == nil {
		return false
	}
	f, ok := n.forwarder.NextMessage(w.now, true, 1+w.rng.IntN(3))
	if ok {
		w.tracef("member %d sends %d requests, keepalive round %d over stream %d", n.id, len(f.Requests), f.KeepAlive.Round, s.id)
		s.up = append(s.up, simMessage{Message: record.Message{Kind: record.ForwardKind, Forward: f}, at: w.now})
	}
	return ok
}

// deliverUp delivers the next message of a stream to the leader.
func (w *world) deliverUp(s *simStream) {
	if len(s.up) == 0 || s.to.paused || s.toBoot != s.to.boots {
		return
	}
	m := s.up[0]
	s.up = s.up[1:]
	n := s.to
	w.updateLeadership(n)
	now := w.now
	if w.rules.Off(rule.ReadClockAfterArrival) {
		now = m.at - 2*time.Second
	}
	if m.Kind == record.HelloKind {
		w.tracef("stream %d: hello of member %d reaches %d", s.id, s.from.id, n.id)
		n.writer.OpenStream(w.now, s.id, m.Hello.Member, m.Hello.Incarnation)
	} else {
		f := m.Forward
		f.Requests = slices.Clone(f.Requests)
		w.tracef("stream %d: %d requests, round %d reach %d", s.id, len(f.Requests), f.KeepAlive.Round, n.id)
		n.writer.Receive(now, s.id, &f)
	}
	w.runActions(n)
}

// deliverDown delivers the next message of a stream to the member.
func (w *world) deliverDown(s *simStream) {
	n := s.from
	if len(s.down) == 0 || n.paused || s.boot != n.boots {
		return
	}
	m := s.down[0]
	s.down = s.down[1:]
	switch {
	case m.rejected != nil:
		n.forwarder.rejected(s.id, *m.rejected)
	case m.Kind == record.WelcomeKind:
		w.tracef("stream %d: welcome at %d reaches member %d", s.id, m.Welcome.Revision, n.id)
		n.forwarder.StreamWelcomed(s.id, m.Welcome)
	case m.Kind == record.ConfirmKind:
		w.tracef("stream %d: round %d confirmed to member %d", s.id, m.Confirm.Round, n.id)
		for _, c := range n.forwarder.Confirm(s.id, m.Confirm) {
			w.confirmed(n, c)
		}
	}
}

// noticeEnd informs one end of a stream that the other has ended it.
func (w *world) noticeEnd(s *simStream) {
	if s.ended && s.boot == s.from.boots && !s.from.paused && len(s.down) == 0 {
		s.from.forwarder.StreamEnded(s.id)
	}
	if s.gone && !s.to.paused && len(s.up) == 0 {
		if s.toBoot == s.to.boots {
			s.to.writer.StreamClosed(s.id)
		}
		delete(w.streams, s.id)
		w.streamOrder = slices.DeleteFunc(w.streamOrder, func(id StreamID) bool { return id == s.id })
	}
}
