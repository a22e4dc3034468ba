package lock

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
)

// ErrDeadlock is returned when a wait would close a cycle of waits. See [DeadlockError].
var ErrDeadlock = errors.New("deadlock")

// A DeadlockMode says how to handle a request whose wait would cause a deadlock: a [Cycle] of actors that wait for
// each other. An actor is a pair of a session and an owner, the Owner of a [Request].
type DeadlockMode string

// The values of a DeadlockMode.
const (
	// DeadlockDefault selects the member's mode: [Config].Deadlocks.
	DeadlockDefault DeadlockMode = ""
	// DeadlockRefuse removes the request from the queue, with a [*DeadlockError]: at once or, if its actor
	// waits only for itself, after [Config].DeadlockReportAfter.
	DeadlockRefuse DeadlockMode = "refuse"
	// DeadlockReport lets the request wait. A cycle through several locks that lasts for [Config].DeadlockReportAfter
	// is soon logged, counted and published as an event.
	DeadlockReport DeadlockMode = "report"
	// DeadlockOff is only for [Config].Deadlocks. The member then neither rejects nor reports deadlocks,
	// whatever mode a request has.
	DeadlockOff DeadlockMode = "off"
)

// A LockRef is one lock that an actor holds or waits for. The zero LockRef means none.
type LockRef struct {
	Name  string
	Token Token
	State State
	Since time.Time // start of the hold or the wait, by the clock of the quorum's leader

	SinceUnknown bool // as in a [Contender]
}

// A BlockedActor is one actor in a chain or cycle of waits. The previous actor waits for this one, and this
// one may wait for the next.
type BlockedActor struct {
	Session  lease.ID // 0: the contender has no session, such as an expired holder in its lock-delay
	Owner    string
	Protocol string

	// Holds is the lock that the previous actor waits for, or zero at the start of a chain. Its State is
	// Waiting if this actor does not hold the lock, but is ahead in the queue.
	Holds LockRef
	// Waits is the lock that this actor waits for, or zero at the end of a [Chain].
	Waits LockRef
}

// DisplayName returns the actor's name for people: its owner, or else its session.
func (a *BlockedActor) DisplayName() string { return displayName(a.Owner, a.Session) }

func displayName(owner string, session lease.ID) string {
	return cmp.Or(owner, "session "+lease.FormatID(session))
}

// A DeadlockError reports the cycle that a request would have closed. It matches [ErrDeadlock].
type DeadlockError struct {
	Name     string
	Cycle    []BlockedActor // starts with the request's own actor; the last one waits for a lock of the first
	Revision int64
}

func (e *DeadlockError) Error() string {
	text := fmt.Sprintf("waiting for lock %q would never end: %s", e.Name, describeCycle(e.Cycle))
	if len(e.Cycle) == 1 { // the request waits for its own hold, for example a reader that wants to write
		text += "; if threads share the session, give each its own owner. If this thread holds the lock, " +
			"release it first, set reentrant=true in both requests, or acquire in mode write first and downgrade later"
	}
	return text
}

// Is reports whether target is [ErrDeadlock].
func (e *DeadlockError) Is(target error) bool { return target == ErrDeadlock }

const maxDescribedLinks = 8

func describeCycle(cycle []BlockedActor) string {
	var b strings.Builder
	for i := range cycle {
		if i == maxDescribedLinks {
			fmt.Fprintf(&b, ", and %d more", len(cycle)-i)
			break
		}
		a, next := &cycle[i], &cycle[(i+1)%len(cycle)]
		by := "held by"
		if next.Holds.State == Waiting {
			by = "behind"
		}
		if i == 0 {
			fmt.Fprintf(&b, "%s waits for %q, %s %s", a.DisplayName(), a.Waits.Name, by, next.DisplayName())
			continue
		}
		fmt.Fprintf(&b, ", who waits for %q, %s %s", a.Waits.Name, by, next.DisplayName())
	}
	return b.String()
}

// A Cycle is a set of actors that wait for each other. It lasts until one of them gives up its wait or a
// hold.
type Cycle struct {
	Links  []BlockedActor // one ring of waits: each actor waits for the next, the last for the first
	Actors int            // number of all actors that wait for each other; Links may have only some of them
	Since  time.Time      // start of the newest wait in Links
}

// Deadlocks lists the cycles at one revision.
type Deadlocks struct {
	Cycles   []Cycle
	Total    int // number of all cycles; Cycles may have fewer
	Limit    int // above 0: the search stopped after this many holders and waiters, and there may be more cycles
	Revision int64
}

// A Chain is the result of [Locker.Blockers]: the actors that prevent a contender from getting the lock Name.
type Chain struct {
	Name     string
	Links    []BlockedActor // each waits for the next; empty if the lock is free
	Cycle    bool           // the last link has the same actor as an earlier one
	Limit    int            // above 0: the search stopped after this many holders and waiters, and the chain may be longer
	Revision int64
}
