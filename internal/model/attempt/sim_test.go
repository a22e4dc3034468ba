package attempt_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

var (
	simSeed = flag.Uint64("sim.seed", 1, "first seed of the simulation")
	simRuns = flag.Uint64("sim.runs", 50, "runs of TestNoRaceSimulation for each group of clients and scenario")
)

// A scenario selects the clients and the data of a run.
type scenario struct {
	recipes  []recipe
	migrates bool // the cluster soon restarts with znodes that have no attempts
	numbered bool // clients number their attempts, and never use a request id again

	leavesWithoutToken bool
}

var (
	mutexes      = []recipe{mutex, mutex, mutex}
	readersAnd   = []recipe{reader, reader, writer, writer}
	reentrants   = []recipe{reentrant, reentrant, reentrant, mutex}
	oneShots     = []recipe{oneShot, oneShot, mutex}
	nestedLocks  = []recipe{outerLock, innerLock, mutex}
	nestedInWait = []recipe{outerPermit, innerLock, permits}
	nestedInMany = []recipe{outerLocks, innerLock, mutex}
	keyedLocks   = []recipe{keyedLock, keyedLock, mutex}
	candidates   = []recipe{candidate, candidate, candidate}
	multiLocks   = []recipe{multiLock, multiLock, multiLock}
	semaphores   = []recipe{permits, permits, permits}
	participants = []recipe{participant, participant}
)

// The beginnings of the violations.
const (
	lostHold     = "a client believes that it holds"
	sharedHold   = "a client is given the hold of another owner"
	falseRefusal = "a refused request still waits or holds"
	falseRelease = "a release is answered, but has not happened"
	backAgain    = "a request that is over has a znode"
	cycle        = "requests for several locks wait for each other"
	splitRelease = "a release of several locks takes several commits"
)

// run simulates a scenario until all is quiet, or until the first violation.
func run(s scenario, rules rule.Set, seed uint64, trace bool) *world {
	w := &world{scenario: s, rules: rules, rand: rand.New(rand.NewPCG(seed, 0)), tree: znode.NewTree(), forced: map[grant]bool{}}
	if s.migrates {
		w.oldLog = 7 + w.rand.IntN(15)
	}
	w.odds = randomOdds(w.rand)
	if trace {
		w.trace = []string{}
	}
	for i := range w.members {
		w.members[i] = member{tree: znode.NewTree(), speed: []int{80, 50, 5}[i]}
	}
	w.commit(0, []znode.Op{{Kind: znode.OpOpenSession, Session: znode.Session{ID: zooKeeperSession, TTL: time.Hour}}}, nil)
	for i, r := range s.recipes {
		c := &client{recipe: r, w: w, number: i, session: znode.SessionID(i + 1)}
		w.commit(0, []znode.Op{{Kind: znode.OpOpenSession, Session: znode.Session{ID: c.session, TTL: time.Hour}}}, nil)
		if r.reentrant {
			c.session = 1
		}
		w.clients = append(w.clients, c)
	}
	const steps, limit = 1000, 20_000
	for w.violation == "" && (w.step() || !w.quiet) {
		if w.quiet = w.now >= steps; w.now == limit {
			w.fail("the attempts do not end")
		}
	}
	return w
}

// check compares what the clients were told with the leader's tree.
func (w *world) check() {
	for _, c := range w.clients {
		if r := c.current; r != nil {
			for _, h := range r.holds {
				w.checkHold(r, h)
			}
		}
	}
	if !w.migrates && w.numbered {
		for _, r := range w.requests {
			if r.over && !r.oneShot && !r.inner && r.hasZnode() {
				w.fail("%s: %s", backAgain, r.id)
			}
		}
	}
	for _, dir := range []string{"/a", "/s/locks"} {
		if n, ok := w.tree.Get(dir); ok && n.QueueLen() > maxQueue {
			w.fail("%s has %d holders and waiters", dir, n.QueueLen())
		}
	}
	w.checkCycle()
}

// checkHold checks the invariant. The leader's tree never has conflicting holders, so two clients can only believe that
// they hold conflicting grants if one of these is not in the tree.
func (w *world) checkHold(r *request, h attempt.Contender) {
	token := h.Token
	if h.Exists(w.tree) && h.Token == token {
		n, _ := w.tree.Get(h.Path)
		if r.sharesID && !strings.Contains(string(n.Data()), r.owner()) {
			w.fail("%s: %s has %s", sharedHold, r.owner(), n.Data())
		}
		if h.Kind == attempt.Participant || !h.Kind.Waits(n) {
			return
		}
	}
	if !w.forced[grant{h.Dir, token}] {
		w.fail("%s %s with token %d for request %s, but it does not", lostHold, h.Dir, token, r.id)
	}
}

// hasZnode reports whether the leader's tree has a znode, or a reentrant entry, of the request.
func (r *request) hasZnode() bool {
	return slices.ContainsFunc(r.contenders(), func(c attempt.Contender) bool {
		// The requests of a participant have one path.
		return c.Exists(r.w.tree) && (c.Kind != attempt.Participant || r.current == nil)
	})
}

// checkCycle checks that the queues of /a and /b have the same order.
func (w *world) checkCycle() {
	a, okA := w.tree.Get("/a")
	b, okB := w.tree.Get("/b")
	if !okA || !okB || a.QueueLen() < 2 || b.QueueLen() < 2 {
		return
	}
	has := func(dir, n *znode.Node) bool {
		return slices.ContainsFunc(slices.Collect(dir.Queue()), func(o *znode.Node) bool { return attempt.UUIDOf(o.Path()) == attempt.UUIDOf(n.Path()) })
	}
	if x, y := a.QueueHead(), b.QueueHead(); attempt.UUIDOf(x.Path()) != attempt.UUIDOf(y.Path()) && has(b, x) && has(a, y) {
		w.fail("%s: %s and %s", cycle, x.Path(), y.Path())
	}
}

// checkAnswer checks that a refusal or a release has happened when a member reports it.
func (w *world) checkAnswer(c *call, state attempt.State) {
	exists := func(x attempt.Contender) bool {
		token := x.Token
		return token != 0 && x.Exists(w.tree) && x.Token == token
	}
	switch {
	case c.joint != nil:
		w.checkJoint(c.joint, state)
	case c.release != nil && c.release.Force:
	case c.release != nil:
		x := c.release.Contender
		if c.release.RequestID != "" && x.UUID == uuidFor("0") {
			x.Entry = attempt.EntryFor(c.release.RequestID)
		}
		// A late attempt can add a reentrant entry again, unless the cluster remembers that its request has ended.
		if exists(x) && (x.Entry == "" || !w.migrates && w.numbered) {
			w.fail("%s: %s", falseRelease, x.Path)
		}
	case state == attempt.Refused && c.acquire.Parts[0].Entry == "" && exists(c.acquire.Parts[0].Contender):
		if c.acquire.Rejection.Code != znode.ErrInUse { // else the client has a ticket for the same request, and keeps that place
			w.fail("%s: %s", falseRefusal, c.acquire.Parts[0].Path)
		}
	}
}

// checkJoint checks the verdict of a joint release: Done has released all locks, and Separately needs a reason.
func (w *world) checkJoint(r *attempt.JointRelease, state attempt.State) {
	held := 0
	for i, part := range r.Parts {
		token := part.WithToken
		if state == attempt.Done {
			token = r.Tokens[i]
		}
		if token != 0 && part.Find(w.tree, "", token) != nil {
			held++
		}
	}
	switch {
	case state == attempt.Done && held > 0:
		w.fail("%s: tokens %v", falseRelease, r.Tokens)
	case state == attempt.Separately && held == len(r.Parts):
		w.fail("%s: token %d", splitRelease, r.Parts[0].WithToken)
	}
}

// find returns the first run of a scenario that has a violation, with its steps. It returns nil if there is none.
func find(s scenario, rules rule.Set, runs uint64) (w *world, seed uint64, granted int) {
	for seed = *simSeed; seed < *simSeed+runs; seed++ {
		if w = run(s, rules, seed, false); w.violation != "" {
			return run(s, rules, seed, true), seed, granted
		}
		granted += w.granted
	}
	return nil, 0, granted
}

func TestNoRaceSimulation(t *testing.T) {
	for name, recipes := range map[string][]recipe{
		"mutexes": mutexes, "readers and writers": readersAnd, "reentrant": reentrants, "one-shot sessions": oneShots,
		"elections": candidates, "several locks": multiLocks, "semaphores": semaphores, "double barriers": participants,
		"nested locks": nestedLocks, "a lock in the session of permits": nestedInWait, "one request id for two owners": keyedLocks,
		"a lock in the session of several": nestedInMany,
	} {
		t.Run(name, func(t *testing.T) {
			for _, s := range []scenario{{}, {migrates: true}, {numbered: true}, {migrates: true, numbered: true}} {
				s.recipes = recipes
				w, seed, granted := find(s, rule.All, *simRuns)
				if w != nil {
					t.Fatalf("%s\nmigrates %t, numbered %t, -sim.seed %d: %s", strings.Join(w.trace, "\n"), s.migrates, s.numbered, seed, w.violation)
				}
				if granted < int(*simRuns) {
					t.Errorf("migrates %t, numbered %t: only %d grants in %d runs", s.migrates, s.numbered, granted, *simRuns)
				}
			}
		})
	}
}

// TestNoRaceRulesTakenOut shows that each rule is needed, and that the simulation finds the accidents of the versions
// without these rules.
func TestNoRaceRulesTakenOut(t *testing.T) {
	without := rule.All.Without
	for _, tt := range []struct {
		accident string
		rules    rule.Set
		scenario scenario
		want     string
	}{
		{"a release is answered and does nothing", without(rule.ChooseAgain), scenario{recipes: reentrants, numbered: true}, falseRelease},
		{"a refused client gets the lock", without(rule.RefuseAfterRemoval), scenario{recipes: mutexes}, falseRefusal},
		{"an attempt takes the lock after the release", without(rule.RejectEndedRequests), scenario{recipes: mutexes, numbered: true}, backAgain},
		{"a refusal ends a request that another attempt has begun", without(rule.EndOnlyWithoutZnode), scenario{recipes: mutexes, numbered: true}, backAgain},
		{"a request waits again for a lock that it has lost", without(rule.RejectPartialRequests), scenario{recipes: multiLocks}, cycle},
		{"a late enter counts for the next round", without(rule.RejectEndedRequests), scenario{recipes: participants, numbered: true}, backAgain},
		{"a late leave ends the next round", rule.All, scenario{recipes: participants, numbered: true, leavesWithoutToken: true}, lostHold},
		{"a caller that has gone removes the hold of another attempt", without(rule.WithdrawOwnAttempt), scenario{recipes: mutexes}, lostHold},
		{"a time-out removes a grant", without(rule.GrantBeatsTimeout), scenario{recipes: mutexes}, lostHold},
		{"an attempt returns the hold of another one, which then withdraws it", without(rule.JoinBeforeAnswer), scenario{recipes: reentrants}, lostHold},
		{"a withdrawal removes a hold from an older storage format", without(rule.MarkUnknownAttempts), scenario{recipes: readersAnd, migrates: true}, lostHold},
		{"a late clean-up removes the hold of a ticket from a keepalive", without(rule.JoinWithOtherTickets), scenario{recipes: mutexes, numbered: true}, lostHold},
		{"the same for permits", without(rule.JoinWithOtherTickets), scenario{recipes: semaphores}, lostHold},
		{"an acquire without a request id closes the one-shot session of a ticket's hold", without(rule.RespectWaits), scenario{recipes: oneShots}, lostHold},
		{"an attempt leads again after a hand-over", without(rule.RememberHandOvers), scenario{recipes: candidates, numbered: true}, backAgain},
		{"an attempt takes the lock after the release of a ticket's hold", without(rule.WaitStandsForRequest), scenario{recipes: mutexes, numbered: true}, backAgain},
		{"a release ends another hold of its one-shot session", without(rule.KeepOtherHolds), scenario{recipes: nestedLocks}, lostHold},
		{"two owners with one request id get the same hold", without(rule.CompareOwners), scenario{recipes: keyedLocks}, sharedHold},
	} {
		t.Run(tt.accident, func(t *testing.T) {
			w, seed, _ := find(tt.scenario, tt.rules, 20_000)
			switch {
			case w == nil:
				t.Error("the simulation finds no violation")
			case !strings.HasPrefix(w.violation, tt.want):
				t.Errorf("-sim.seed %d: %s; want: %s", seed, w.violation, tt.want)
			default:
				t.Logf("-sim.seed %d: %s", seed, w.violation)
			}
		})
	}
}
