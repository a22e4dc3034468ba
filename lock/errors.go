package lock

import (
	"errors"
	"fmt"
	"time"
)

// The sentinels of this package. If a sentinel's comment names a type, errors of this type match the
// sentinel and have the details.
var (
	// ErrHeld is returned if the lock is held and the request does not wait, or if the wait runs out. See
	// [HeldError].
	ErrHeld = errors.New("lock is held")
	// ErrNotHeld is returned for a release or keepalive of a lock that the session neither holds nor
	// waits for, and for a forced release that finds no holder or waiter.
	ErrNotHeld = errors.New("lock is not held, or not by this session")
	// ErrHoldLost is returned for a hold that ended other than by a release of its session. See
	// [HoldLostError].
	ErrHoldLost = errors.New("hold lost")
	// ErrStaleToken is returned when a [Fence] has seen a higher token. See [StaleTokenError].
	ErrStaleToken = errors.New("stale token")
	// ErrNoTicket is returned for a ticket (see [Hold]) whose waiter has left the queue or released the
	// lock, or is unknown.
	ErrNoTicket = errors.New("no such ticket")
	// ErrTooManyEntries is returned when a reentrant hold has too many unreleased acquires.
	ErrTooManyEntries = errors.New("reentrant hold acquired too often")
	// ErrTooManyWaiters is returned when a queue has as many holders and waiters as [Config].MaxWaiters or
	// [Request].MaxQueue allows.
	ErrTooManyWaiters = errors.New("too many waiters")
	// ErrEventsGone is returned for a subscription that would miss events, because this member no longer
	// has them.
	ErrEventsGone = errors.New("events are no longer kept")
)

// A HeldError reports who holds a lock. It matches [ErrHeld].
type HeldError struct {
	Name     string
	Holder   Contender // zero Token if the holder has left meanwhile
	Position int       // number of holders and waiters ahead of the request
	Revision int64

	ExpectedWait time.Duration // estimated time until all of them have released the lock; 0: not known
}

func (e *HeldError) Error() string {
	if e.Holder.Token == 0 {
		return fmt.Sprintf("lock %q was held", e.Name)
	}
	if e.Holder.State == Delayed {
		return fmt.Sprintf("lock %q is in its lock-delay until %s, because its holder's session has expired", e.Name, e.Holder.DelayedUntil.Format(time.RFC3339))
	}
	text := fmt.Sprintf("lock %q is held by %s since %s", e.Name, e.Holder.DisplayName(), e.Holder.Since.Format(time.RFC3339))
	if e.Holder.SinceUnknown {
		return text + " or later"
	}
	return text
}

// Is reports whether target is [ErrHeld].
func (e *HeldError) Is(target error) bool { return target == ErrHeld }

// A HoldLostError reports how a hold ended other than by a release of its session. It matches [ErrHoldLost].
type HoldLostError struct {
	Name   string
	Token  Token
	Cause  string // "expired" with its session, "forced" by a forced release or close, or "deleted" by another session
	Reason string // of a forced release
}

func (e *HoldLostError) Error() string {
	return fmt.Sprintf("the hold of %q with token %d is lost: %s", e.Name, e.Token, e.Cause)
}

// Is reports whether target is [ErrHoldLost].
func (e *HoldLostError) Is(target error) bool { return target == ErrHoldLost }

// A StaleTokenError reports the highest token that a fence has seen. It matches [ErrStaleToken].
type StaleTokenError struct {
	Fence          string
	Token, Highest Token
}

func (e *StaleTokenError) Error() string {
	return fmt.Sprintf("token %d is stale: fence %q has seen %d", e.Token, e.Fence, e.Highest)
}

// Is reports whether target is [ErrStaleToken].
func (e *StaleTokenError) Is(target error) bool { return target == ErrStaleToken }
