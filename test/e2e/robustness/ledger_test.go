//go:build linux

package robustness

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Each name has the same capacity. A reader uses one unit of it, a permit uses permitUnits, and any other holder all of
// it. There are fewer clients than units, so any number of readers can share a lock.
const (
	permitLimit = 3
	permitUnits = 100
	capacity    = permitLimit * permitUnits
)

// A belief is a period in which a client could rely on a hold: it had received the grant, had not begun to release
// it, and the deadline of its session had not passed. All processes of a machine read the times from [clock.Boot].
type belief struct {
	Client      string
	Name        string
	Token       int64
	Units       int // of the capacity
	From, Until time.Duration
}

func (b belief) String() string {
	return fmt.Sprintf("%s with token %d and %d units from %.3fs to %.3fs", b.Client, b.Token, b.Units, b.From.Seconds(), b.Until.Seconds())
}

// A holdID identifies a hold. The locks of one request can have the same token.
type holdID struct {
	Name  string
	Token int64
}

// ledgerLength is how many beliefs of each name a ledger keeps.
const ledgerLength = 1000

// A ledger compares the beliefs of all clients. The zero value is empty. It is safe for concurrent use.
type ledger struct {
	mu      sync.Mutex
	beliefs map[string][]belief      // by name
	forced  map[holdID]time.Duration // when the first forced release of a hold was sent
}

// force records that a forced release of a hold is about to be sent. From then on, its holder has no promise.
func (l *ledger) force(id holdID, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.forced == nil {
		l.forced = map[holdID]time.Duration{}
	}
	if l.forced[id] == 0 {
		l.forced[id] = now
	}
}

func (l *ledger) wasForced(id holdID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.forced[id] != 0
}

// add records a belief, or extends it. It returns an error if the belief conflicts with others.
func (l *ledger) add(b belief) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if forced := l.forced[holdID{b.Name, b.Token}]; forced != 0 {
		if b.Until = min(b.Until, forced); b.Until < b.From {
			return nil
		}
	}
	if l.beliefs == nil {
		l.beliefs = map[string][]belief{}
	}
	list := slices.DeleteFunc(l.beliefs[b.Name], func(o belief) bool { return o.Client == b.Client && o.From == b.From })
	list = append(list[max(0, len(list)-ledgerLength):], b)
	l.beliefs[b.Name] = list
	for _, o := range list {
		switch {
		case o.From <= b.Until && b.From <= o.Until:
			if err := checkCapacity(list, max(o.From, b.From)); err != nil {
				return err
			}
		case o.Units+b.Units > capacity && (o.Token == b.Token || (o.From < b.From) != (o.Token < b.Token)):
			return fmt.Errorf("%s: the later holder has no greater token: %v, and %v", b.Name, o, b)
		}
	}
	return nil
}

// checkCapacity returns an error if the beliefs at one time exceed the capacity.
func checkCapacity(beliefs []belief, at time.Duration) error {
	var holders []string
	units := 0
	for _, b := range beliefs {
		if b.From <= at && at <= b.Until {
			holders, units = append(holders, b.String()), units+b.Units
		}
	}
	if units > capacity {
		return fmt.Errorf("%s has conflicting holders: %s", beliefs[0].Name, strings.Join(holders, ", and "))
	}
	return nil
}

func TestLedger(t *testing.T) {
	held := func(token int64, units int, from, until time.Duration) belief {
		return belief{Client: fmt.Sprint("client-", token), Name: "x", Token: token, Units: units, From: from, Until: until}
	}
	for _, tt := range []struct {
		name     string
		forced   time.Duration // when the token 1 is released by force; 0: never
		beliefs  []belief
		conflict bool
	}{
		{"holders follow each other", 0, []belief{held(2, capacity, 3, 4), held(1, capacity, 1, 2)}, false},
		{"a belief is extended", 0, []belief{held(1, capacity, 1, 2), held(1, capacity, 1, 5)}, false},
		{"an extension reaches the next holder", 0, []belief{held(1, capacity, 1, 2), held(2, 1, 3, 4), held(1, capacity, 1, 5)}, true},
		{"a forced release ends a belief", 2, []belief{held(1, capacity, 1, 5), held(2, capacity, 3, 4)}, false},
		{"permits stay within the limit", 0, []belief{held(1, 2*permitUnits, 1, 2), held(3, 2*permitUnits, 3, 4), held(2, permitUnits, 1, 4)}, false},
		{"four readers share a lock", 0, []belief{held(1, 1, 1, 2), held(2, 1, 1, 2), held(3, 1, 1, 2), held(4, 1, 1, 2)}, false},
		{"three holders exceed the limit", 0, []belief{held(2, 2*permitUnits, 2, 4), held(3, permitUnits, 3, 4), held(1, permitUnits, 1, 4)}, true},
		{"a token shrinks", 0, []belief{held(2, capacity, 1, 2), held(1, capacity, 3, 4)}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var l ledger
			l.force(holdID{"x", 1}, tt.forced)
			l.force(holdID{"y", 1}, 1) // it does not concern x
			var err error
			for _, b := range tt.beliefs {
				if err == nil {
					err = l.add(b)
				}
			}
			if (err != nil) != tt.conflict {
				t.Errorf("got %v; want a conflict: %t", err, tt.conflict)
			}
		})
	}
}
