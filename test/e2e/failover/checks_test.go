//go:build linux

package failover

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A problem is a way in which the promise is broken. The table has these words.
type problem string

const (
	twoHolders   problem = "TWO HOLDERS"
	lostHold     problem = "hold lost"
	lostPlace    problem = "place lost"
	stuckWaiter  problem = "waiter stuck"
	stuckWatch   problem = "observer stuck"
	lateNewcomer problem = "newcomer late"
	noNewcomer   problem = "newcomer stuck"

	closedConnection problem = "connection closed"
)

// A finding is a problem of one contender.
type finding struct {
	*contender
	problem problem
	detail  string
}

func (r *row) find(c *contender, p problem, format string, args ...any) {
	f := finding{c, p, fmt.Sprintf(format, args...)}
	r.log.add(c.name, "%s: %s", p, f.detail)
	r.findings = append(r.findings, f)
}

// expected reports whether the manual says that this can happen.
func (f finding) expected() bool {
	switch {
	case f.problem == twoHolders, f.problem == closedConnection, f.row.ordinary && !f.row.moves:
		return false
	case f.row.largeWrite && f.row.atLeader: // the others must vote it out, which takes long. But then the cluster must work
		return f.problem != stuckWaiter && f.problem != stuckWatch
	case f.client.zooKeeper: // ZooKeeper's client divides the session timeout among its addresses, and tries one at a time
		return f.problem == lateNewcomer || f.way.name == "name" || f.way.name != "list" && !f.row.refuses
	}
	return false
}

// watchHolders checks for two holders, until the fault can cost no more holds and the newcomers have had their time.
func (r *row) watchHolders() {
	begun := time.Now()
	clustertest.PollEvery(r.t.Context(), checkInterval, func() bool {
		undecided := r.checkRivals()
		now := time.Now()
		recovered := now.Sub(r.pauses.recovery(begun, now)) > newcomerLimit+r.lookupTime()
		watched := now.Sub(begun) > cmp.Or(r.watch, ttl)+time.Second
		return watched && recovered && !undecided || now.Sub(begun) > longestWatch
	})
}

// checkRivals asks each holder whose lock has passed to the rival whether it still believes in its hold. It reports whether a
// deposed holder still has time to notice.
func (r *row) checkRivals() (undecided bool) {
	ctx, cancel := r.within(3 * time.Second)
	defer cancel()
	holds, _ := r.rest.SessionHolds(ctx, r.rival) // without an answer, the next check finds them
	for c := range r.with(holder, deposed) {
		if c.rivalSeen.IsZero() && slices.ContainsFunc(holds, func(h clustertest.Hold) bool { return h.Name == c.name && h.State == "held" }) {
			c.rivalSeen = time.Now()
			r.log.add(c.name, "the next waiter has the lock")
		}
		if !c.checked && !c.rivalSeen.IsZero() {
			both := time.Since(c.rivalSeen)
			believes := c.believes()
			c.checked = !believes || c.role == holder || both > forcedLimit
			if c.checked && believes {
				r.find(c, twoHolders, "it still has its hold %.1f s after the next waiter has got the lock", both.Seconds())
			}
		}
		undecided = undecided || c.role == deposed && !c.checked
	}
	return undecided
}

func (r *row) judgeHolders() {
	for c := range r.with(holder) {
		if !c.believes() || !c.rivalSeen.IsZero() {
			r.find(c, lostHold, "%s", cmp.Or(c.now().ended, "it no longer has the lock"))
		}
	}
	for c := range r.with(deposed) {
		if c.rivalSeen.IsZero() {
			r.t.Errorf("the forced release has not passed %s to the next waiter:\n%s", c.name, r.log.tail(c.name))
			return
		}
	}
}

// openGate frees the waiters' locks, and changes the election's leader. Each waiter must get its lock with the token that it
// had before the fault.
func (r *row) openGate() {
	ctx, cancel := r.within(newcomerLimit)
	defer cancel()
	for c := range r.with(waiter) {
		if !c.now().granted.IsZero() {
			r.find(c, twoHolders, "it has got the lock that the gate holds")
		}
	}
	err := r.rest.CloseSession(ctx, r.gate)
	r.log.add(byTest, "the waiters' locks are released: %v", err)
	released := time.Now()
	for c := range r.with(waiter, observer) {
		patience := ttl
		if (finding{contender: c, problem: stuckWaiter}).expected() {
			patience = time.Second // most rows would wait for it
		}
		var s state
		clustertest.Poll(r.t.Context(), func() bool {
			s = c.now()
			return !s.granted.IsZero() || s.ended != "" || time.Since(released) > patience
		})
		switch {
		case c.role == observer && s.granted.IsZero():
			r.find(c, stuckWatch, "%s", cmp.Or(s.ended, "it has not seen the new leader"))
		case c.role == observer:
		case s.granted.IsZero() && s.ended == "":
			r.find(c, stuckWaiter, "it has not got the lock %v after its release", patience)
		case s.token != c.queued:
			r.find(c, lostPlace, "%s", cmp.Or(s.ended, "it has queued again"))
		}
	}
}

func (r *row) judgeNewcomers() {
	for c := range r.with(newcomer) {
		s := c.now()
		if s.granted.IsZero() {
			r.find(c, noNewcomer, "%s", cmp.Or(s.ended, "it has no lock yet"))
		} else if took := s.granted.Sub(r.pauses.recovery(s.begun, s.granted)); took > newcomerLimit+r.lookupTime() {
			r.find(c, lateNewcomer, "it has got its lock %.1f s after its start and the cluster's recovery", took.Seconds())
		}
	}
}

// report fails the test for each finding that is not expected.
func (r *row) report() {
	r.complete = true
	r.t.Logf("the cluster paused for %v\n%s", r.pause(), r.log.tail(byTest))
	limit := cmp.Or(r.eachPause, pauseLimit)
	if r.largeWrite && r.atLeader {
		limit = voteOutLimit
	}
	if r.pause() > limit {
		r.t.Errorf("the cluster paused for %v; want at most %v", r.pause(), limit)
	}
	for _, f := range r.findings {
		if f.expected() {
			r.t.Logf("%s: %s, as expected: %s", f.name, f.problem, f.detail)
		} else {
			r.t.Errorf("%s: %s: %s\n%s", f.name, f.problem, f.detail, r.log.tail(f.name))
		}
	}
}
