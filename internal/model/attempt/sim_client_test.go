package attempt_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A recipe says what a client acquires.
type recipe struct {
	kind      attempt.Kind
	dirs      []string
	infix     string // of a lock's znode
	reentrant bool   // all such clients share a session and an owner
	oneShot   bool
	handsOver bool
	outer     bool // the first client, whose one-shot sessions an inner client uses
	inner     bool
	sharesID  bool // all such clients use one request id, each with its own owner
}

var (
	mutex       = recipe{dirs: []string{"/a"}, infix: "-lock-"}
	reader      = recipe{dirs: []string{"/a"}, infix: "-__READ__"}
	writer      = recipe{dirs: []string{"/a"}, infix: "-__WRIT__"}
	reentrant   = recipe{dirs: []string{"/a"}, infix: "-lock-", reentrant: true}
	oneShot     = recipe{dirs: []string{"/a"}, infix: "-lock-", oneShot: true}
	candidate   = recipe{dirs: []string{"/a"}, infix: "-lock-", handsOver: true}
	multiLock   = recipe{dirs: []string{"/a", "/b"}, infix: "-lock-"}
	permits     = recipe{kind: attempt.Permits, dirs: []string{"/s/leases"}}
	outerLock   = recipe{dirs: []string{"/a"}, infix: "-lock-", oneShot: true, outer: true}
	outerLocks  = recipe{dirs: []string{"/a", "/c"}, infix: "-lock-", oneShot: true, outer: true}
	outerPermit = recipe{kind: attempt.Permits, dirs: []string{"/s/leases"}, oneShot: true, outer: true}
	innerLock   = recipe{dirs: []string{"/b"}, infix: "-lock-", inner: true}
	keyedLock   = recipe{dirs: []string{"/a"}, infix: "-lock-", oneShot: true, sharesID: true}
	participant = recipe{kind: attempt.Participant, dirs: []string{"/d"}}
)

func (r *recipe) hasTickets() bool {
	return len(r.dirs) == 1 && r.kind != attempt.Participant && !r.sharesID
}

func (c *client) owner() string { return fmt.Sprint("client ", c.number) }

const maxQueue = 3

// A client makes one request after the other. It repeats each until it has an answer, and ignores the answers to
// earlier attempts.
type client struct {
	recipe
	w       *world
	number  int
	session znode.SessionID
	current *request // nil: none
	pending *call    // whose answer the client waits for; nil: none
	nextID  string   // request id to use again; empty: a new one
}

// A request is one acquire with all its attempts, and its release.
type request struct {
	*client
	id, uuid, entry string
	session         znode.SessionID
	enqueues, tries bool
	unnamed         bool // it has no request id, so the client cannot repeat it
	attempts        int32

	ticket   *attempt.Contender  // of a waiter
	pinned   bool                // an enqueue or a wait has returned the ticket
	holds    []attempt.Contender // that the client believes to have
	releases []attempt.Release   // the selectors that remain to be released
	jointly  bool                // the client sends all of them in one request
	over     bool                // the client was refused, or its release was answered
}

func (c *client) act() {
	w, r := c.w, c.current
	switch {
	case c.pending != nil && w.chance(w.odds.clientTimeout): // the client's own time-out
		c.pending.closes, c.pending = max(w.delay(), c.pending.arrives+w.rand.IntN(100)-20), nil // a proxy may keep the connection open
	case c.pending != nil:
	case r == nil:
		c.begin()
	case len(r.releases) > 0 && (len(r.holds) == 0 || w.chance(5)):
		r.release()
	case len(r.holds) > 0 && len(r.releases) > 0:
	case len(r.holds) == 1 && w.forced[grant{r.holds[0].Dir, r.holds[0].Token}] && w.chance(20): // the client is notified
		r.holds = nil
		r.finish()
	case len(r.holds) > 0 && w.chance(6):
		r.beginRelease()
	case len(r.holds) > 0:
		if w.chance(3) {
			r.changeHold()
		}
	case r.ticket == nil && w.chance(w.odds.findTicket) && r.findTicket():
	case r.ticket == nil && r.unnamed:
		r.giveUp()
	case c.kind != attempt.Participant && w.chance(w.odds.giveUp):
		r.giveUp()
	default:
		r.acquire()
	}
}

func (c *client) begin() {
	w := c.w
	if c.inner {
		outer := w.clients[0].current
		if outer == nil || len(outer.holds) == 0 && outer.ticket == nil {
			return
		}
		c.session = outer.session
	}
	if c.sharesID {
		c.nextID = "9999"
	}
	r := &request{client: c, id: c.nextID, session: c.session}
	if c.nextID = ""; r.id == "" {
		r.id = fmt.Sprint(len(w.requests) + 1)
		r.unnamed = !w.numbered && c.hasTickets() && w.chance(w.odds.findTicket)
	}
	r.uuid = uuidFor(r.id)
	r.enqueues = c.hasTickets() && w.chance(20)
	r.tries = !r.enqueues && w.chance(15)
	switch {
	case c.reentrant:
		r.uuid, r.entry = uuidFor("0"), attempt.EntryFor(r.id)
	case c.oneShot:
		_, _ = fmt.Sscan("100"+r.id, &r.session) // a number
	case c.kind == attempt.Participant:
		r.uuid = ""
	}
	c.current, w.requests = r, append(w.requests, r)
	r.acquire()
}

func uuidFor(id string) string { return fmt.Sprintf("00000000-0000-4000-8000-%012s", id) }

// contenders returns the request's contenders before their znodes are known.
func (r *request) contenders() (list []attempt.Contender) {
	for _, dir := range r.dirs {
		c := attempt.Contender{Kind: r.kind, Dir: dir, Session: r.session, UUID: r.uuid, Entry: r.entry}
		if r.kind == attempt.Participant {
			c.Path = fmt.Sprint(dir, "/p", r.number)
		}
		list = append(list, c)
	}
	return list
}

// ops returns the operations with which packages lock and barrier submit the request.
func (r *request) ops() (ops []znode.Op) {
	data := []byte(`{"door":"rest"}`)
	if r.reentrant {
		data = fmt.Appendf(nil, `{"door":"rest","entries":[%q]}`, r.entry)
	}
	if r.sharesID {
		data = fmt.Appendf(nil, `{"owner":%q}`, r.owner())
	}
	if r.oneShot {
		ops = append(ops, znode.Op{Kind: znode.OpOpenSession, Session: znode.Session{ID: r.session, TTL: time.Hour, OneShot: true}})
	}
	create := znode.Op{Kind: znode.OpCreate, Data: data, ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true, Protected: r.uuid, Limit: maxQueue}
	switch r.kind {
	case attempt.Permits:
		create.Kind, create.Path, create.Permits = znode.OpAcquirePermits, "/s", znode.SemaphoreOp{Count: int32(1 + r.number%2), Limit: 2, Try: r.tries}
		return append(ops, create)
	case attempt.Participant:
		create.Path = r.contenders()[0].Path
		return append(ops, znode.Op{Kind: znode.OpBarrierReady, Path: "/d/ready"}, create,
			znode.Op{Kind: znode.OpBarrierReady, Path: "/d/ready", Version: 2, Data: []byte{}, ACL: znode.OpenACL})
	}
	for i := 0; r.tries && i < len(r.dirs); i++ {
		ops = append(ops, znode.Op{Kind: znode.OpCheckFree, Path: r.dirs[i], Protected: r.uuid, Shared: r.infix == reader.infix})
	}
	for _, dir := range r.dirs {
		create.Path, create.Sequential = dir+"/_c_"+r.uuid+r.infix, true
		ops = append(ops, create)
	}
	return ops
}

// findTicket takes a ticket from a member's tree, as the answer to a keepalive and the notification WAITING do. It returns
// false if there is none.
func (r *request) findTicket() bool {
	c := r.contenders()[0]
	t := r.w.members[r.w.rand.IntN(len(r.w.members))].tree
	if !r.hasTickets() || !c.Exists(t) {
		return false
	}
	r.w.logf("request %s finds the ticket %d", r.id, c.Token)
	r.ticket = &c
	return true
}

// acquire sends the next attempt. A proxy may deliver it twice.
func (r *request) acquire() {
	w := r.w
	r.attempts++
	r.pending = r.newAttempt()
	// The cluster remembers nothing of a request that needed one attempt; see docs/programs/retries.md.
	if (r.attempts > 1 || !w.numbered) && !r.unnamed && w.chance(10) {
		r.newAttempt().closes = w.delay()
	}
}

func (r *request) newAttempt() *call {
	w := r.w
	a := &attempt.Acquire{
		ID: w.rand.Uint64() | 1, RequestID: r.id, Repeatable: !r.unnamed, OneShot: r.oneShot && r.ticket == nil, Ticket: r.enqueues,
		Owner: r.owner(), MaxEntries: 100, Rules: w.rules,
	}
	if w.numbered && r.ticket == nil {
		a.Number = r.attempts
	}
	contenders := r.contenders()
	if r.ticket != nil {
		contenders[0] = *r.ticket
	}
	for _, c := range contenders {
		a.Parts = append(a.Parts, attempt.Part{Contender: c})
	}
	c := &call{acquire: a, arrives: w.delay(), answer: func(state attempt.State) { r.answered(a, state) }}
	if w.trace != nil {
		c.name = fmt.Sprintf("attempt %d (%x) of request %s", r.attempts, a.ID>>52, r.id)
	}
	c.resumes = r.ticket != nil
	pinned := r.pinned && w.chance(70) // another member does not know it
	c.start = func() {
		if c.resumes {
			a.Resume(pinned)
		} else {
			a.Start(r.ops())
		}
	}
	w.network = append(w.network, c)
	return c
}

func (r *request) answered(a *attempt.Acquire, state attempt.State) {
	r.pending = nil
	code := a.Rejection.Code
	switch {
	case state == attempt.Granted:
		r.w.granted++
		for i := range a.Parts {
			r.holds = append(r.holds, a.Parts[i].Contender)
		}
		r.w.check()
	case state == attempt.Waiting:
		r.ticket, r.pinned = &a.Parts[0].Contender, true
	case state == attempt.Uncertain, code == znode.ErrAtLimit: // the client repeats the request
	case state == attempt.Refused, code == znode.ErrHeld, code == znode.ErrNoPermits, r.kind == attempt.Participant:
		r.finish()
	case len(r.dirs) == 1 && (code == znode.ErrRequestEnded || state == attempt.Gone && r.ticket == nil):
		r.finish()
	default:
		r.giveUp()
	}
}

func (r *request) finish() {
	r.w.logf("request %s is over", r.id)
	r.over, r.current = true, nil
	r.w.check()
}

// giveUp releases by the request id, as clients do that have had no definite answer.
func (r *request) giveUp() {
	if r.sharesID { // it has not learned its session
		r.finish()
		return
	}
	for _, c := range r.contenders() {
		c.UUID, c.Entry = "", ""
		r.releases = append(r.releases, attempt.Release{Contender: c, RequestID: r.id, RequestUUID: uuidFor(r.id)})
	}
	r.jointly = len(r.dirs) > 1 && r.w.chance(70)
}

// changeHold downgrades a writer, or gives a leader a new value.
func (r *request) changeHold() {
	hold := &r.holds[0]
	switch {
	case r.handsOver:
		r.w.commit(r.session, []znode.Op{{Kind: znode.OpSetData, Path: hold.Path, Czxid: hold.Token, Version: -1, Data: []byte("v")}}, nil)
	case r.infix == writer.infix:
		r.holds = nil // the check in the commit does not know the new path
		if out := r.w.commit(r.session, []znode.Op{{Kind: znode.OpDowngrade, Path: hold.Path, Czxid: hold.Token}}, nil); out.Code == znode.OK {
			hold.Path = out.Results[0].Path
		}
		r.holds = append(r.holds, *hold)
	}
}

// beginRelease chooses how the client releases its holds.
func (r *request) beginRelease() {
	w, hold := r.w, r.holds[0]
	hasOtherToken := func(h attempt.Contender) bool { return h.Token != hold.Token }
	switch {
	case r.handsOver && w.chance(50):
		if n, ok := w.tree.Get(hold.Dir); ok && n.QueueLen() > 1 {
			r.holds = nil
			op := znode.Op{Kind: znode.OpHandOver, Path: hold.Dir, Czxid: hold.Token, Successor: n.FirstWaiter().Czxid()}
			if w.commit(r.session, []znode.Op{op}, nil).Code == znode.OK {
				r.finish()
				return
			}
		}
		r.giveUp()
	case r.kind != attempt.Participant && !r.sharesID && (r.reentrant || w.chance(30)):
		if r.enqueues {
			r.releases = []attempt.Release{{Contender: hold, ByTicket: true}}
		} else {
			r.giveUp()
		}
	default:
		for i, c := range r.contenders() {
			c.UUID = ""
			r.releases = append(r.releases, attempt.Release{Contender: c, WithToken: r.holds[i].Token})
		}
		r.jointly = len(r.dirs) > 1 && !slices.ContainsFunc(r.holds, hasOtherToken) && w.chance(70)
		if w.leavesWithoutToken {
			r.releases[0].WithToken = 0
		}
		if !w.numbered && !r.unnamed && !r.outer && w.chance(50) {
			r.nextID = r.id
		}
	}
	r.release()
}

// release sends the next attempt to release one lock, or all of them. The client stops using these locks first.
func (r *request) release() {
	if r.jointly {
		r.releaseJointly()
		return
	}
	w, m := r.w, r.releases[0]
	if len(r.holds) == len(r.releases) {
		r.holds = r.holds[1:]
	}
	m.Rules = w.rules
	r.pending = &call{name: "a release of request " + r.id, release: &m, arrives: w.delay(), start: func() {}}
	r.pending.answer = func(attempt.State) {
		if r.pending, r.releases = nil, r.releases[1:]; len(r.releases) == 0 {
			r.finish()
		}
	}
	w.network = append(w.network, r.pending)
}

// releaseJointly sends the next attempt to release all locks. A proxy may deliver it twice.
func (r *request) releaseJointly() {
	r.holds = nil
	r.pending = r.newJointRelease()
	if r.w.chance(20) {
		r.newJointRelease().closes = r.w.delay()
	}
}

func (r *request) newJointRelease() *call {
	w, joint := r.w, &attempt.JointRelease{Parts: slices.Clone(r.releases)}
	c := &call{name: "a joint release of request " + r.id, joint: joint, arrives: w.delay()}
	c.start = func() {
		for i := range joint.Parts {
			joint.Parts[i].Rules = w.rules
		}
	}
	c.answer = func(attempt.State) {
		r.pending, r.releases = nil, nil
		r.finish()
	}
	w.network = append(w.network, c)
	return c
}
