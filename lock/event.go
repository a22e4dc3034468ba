package lock

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
)

// An EventKind is the kind of an [Event].
type EventKind string

// The kinds of events.
const (
	EventAcquired EventKind = "acquired"
	EventReleased EventKind = "released" // the holder released the lock, or closed its session
	EventLost     EventKind = "lost"     // the hold ended in any other way; see Cause
	EventWaiting  EventKind = "waiting"  // joined the queue behind others
	EventLeft     EventKind = "left"     // left the queue without the lock
	// EventDeadlock reports a cycle of waits. Only the member that has found the cycle has this event.
	EventDeadlock EventKind = "deadlock"
)

// An EventID orders events. An event has the same id on every member that reports it, so a subscriber can
// resume at another member. The zero EventID is before all events.
type EventID struct {
	Revision int64
	Index    int // within the revision
}

func (id EventID) String() string { return fmt.Sprintf("%d-%d", id.Revision, id.Index) }

// ParseEventID parses the text that String returns. ok is false for any other text.
func ParseEventID(text string) (id EventID, ok bool) {
	revision, index, _ := strings.Cut(text, "-")
	r, err := strconv.ParseUint(revision, 10, 53) // JSON clients read numbers up to 2^53 exactly
	i, err2 := strconv.ParseUint(index, 10, 31)
	if err != nil || err2 != nil {
		return EventID{}, false
	}
	return EventID{Revision: int64(r), Index: int(i)}, true
}

// An Event reports a change of a lock's holder or queue, or a deadlock.
type Event struct {
	ID      EventID
	Kind    EventKind
	Name    string
	Token   Token // of the holder or waiter
	Session lease.ID
	Owner   string // as in a [Contender]
	Account string // of the client that opened the session; empty: none

	// Cause depends on Kind:
	//   - EventLost: "expired", "forced" or "deleted", as in a [HoldLostError].
	//   - EventLeft: one of these, or "" if the session itself left the queue or was refused for a deadlock.
	//   - EventDeadlock: "refused" or "reported".
	Cause string
	// Reason is the text given with a forced release. Reason of EventLeft is "deadlock" if the request was refused
	// for a deadlock. Reason of EventDeadlock describes the cycle.
	Reason string

	Time    time.Time // by the clock of the quorum's leader; of EventDeadlock: by this member's clock
	Permits int       // permits that the holder has or the waiter requests; 0: Name is a lock
}
