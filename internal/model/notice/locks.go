package notice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Limits of the rules about locks.
const (
	minHolds     = 8                // a lock with fewer ended holds has no usual hold time
	minLongHold  = 30 * time.Second // shorter holds are never long
	minLongWait  = 10 * time.Minute // shorter waits are never long
	longFactor   = 4                // a hold or wait is long if it takes more than this many times the usual time
	deviations   = 4                // a usual hold takes up to the mean plus this many deviations, as in RFC 6298
	longestUsual = 1000 * time.Hour // keeps the multiplications from overflowing
)

// A Usual describes how long a lock is usually held, with the same averages that TCP keeps of its round trips (RFC
// 6298).
type Usual struct {
	Mean, Deviation time.Duration
	Holds           int // number of holds that have ended
}

// LongHold returns how long a hold must last to be reported. It returns false if the lock was not held often enough.
func (u Usual) LongHold() (time.Duration, bool) {
	if u.Holds < minHolds {
		return 0, false
	}
	return max(minLongHold, longFactor*min(u.Mean+deviations*u.Deviation, longestUsual)), true
}

// LongWait returns how long the first waiter must wait for one and the same holder before the wait is reported.
// Only such a wait shows that the queue has stopped: in a long queue that moves, long waits are normal. If the lock
// was not held often enough, LongWait returns false, and a limit that is based on the few holds that are known.
func (u Usual) LongWait() (time.Duration, bool) {
	return max(minLongWait, longFactor*min(u.Mean, longestUsual)), u.Holds >= minHolds
}

// A Hold is a hold of a lock.
type Hold struct {
	Name, Session, Owner string
	Held                 time.Duration
	Usual                time.Duration // mean of earlier holds
	Waiters              int
	Host                 string // where the holder runs; empty: not known
}

func longHolds(m *Measurements) (found []Notice) {
	for i := range m.Holds {
		h := &m.Holds[i]
		holder := who(h.Owner, h.Session)
		n := Notice{
			Kind: HoldLong, Session: h.Session, Owner: shorten(h.Owner), Names: []string{h.Name}, subject: h.Name + "\x00" + h.Session,
			Text: fmt.Sprintf("%s has held %s for %s, usually it is held for %s.", holder, shorten(h.Name), readable(h.Held), readable(h.Usual)),
			Fix:  fmt.Sprintf("Check whether %s still works. If it hangs, stop it: its locks become free after its TTL.", holder+onHost(h.Host)),
		}
		n.addRedaction(onHost(h.Host), "")
		if h.Waiters == 1 {
			n.Text += " 1 client waits."
		} else if h.Waiters > 1 {
			n.Text += fmt.Sprintf(" %d clients wait.", h.Waiters)
		}
		found = append(found, n)
	}
	return found
}

func onHost(host string) string {
	if host == "" {
		return ""
	}
	return " on the host " + shorten(host)
}

// A Wait is the wait of a lock's first waiter.
type Wait struct {
	Name, Session, Owner string
	Waited               time.Duration
	Blockers             []Blocker // each waits for the next one
	Cycle                bool      // the last one waits for an earlier one, or for the waiter itself
	BlockerHost          string    // where the last one runs; empty: not known
}

// A Blocker is a holder that others wait for.
type Blocker struct {
	Session, Owner string
	Holds          string // name of the lock
	Queued         bool   // the client does not hold that lock, but is ahead in its queue
}

func longWaits(m *Measurements) (found []Notice) {
	for i := range m.Waits {
		w := &m.Waits[i]
		n := Notice{
			Kind: WaitLong, Session: w.Session, Owner: shorten(w.Owner), Names: []string{w.Name}, subject: w.Name + "\x00" + w.Session,
			Fix: "Check the last holder of this chain" + onHost(w.BlockerHost) + ". 'lockkeeper inspect --blockers' shows the current one.",
		}
		n.addRedaction(onHost(w.BlockerHost), "")
		var chain strings.Builder
		fmt.Fprintf(&chain, "%s has waited for %s for %s.", who(w.Owner, w.Session), shorten(w.Name), readable(w.Waited))
		for j, b := range w.Blockers {
			if j == maxNames {
				fmt.Fprintf(&chain, " The chain has %s more.", count(len(w.Blockers)-j, "holder"))
				break
			}
			if !slices.Contains(n.Names, b.Holds) {
				n.Names = append(n.Names, b.Holds)
			}
			verb := "holds"
			if b.Queued {
				verb = "is ahead in the queue of"
			}
			fmt.Fprintf(&chain, " %s %s %s", who(b.Owner, b.Session), verb, shorten(b.Holds))
			if j+1 < min(len(w.Blockers), maxNames) && w.Blockers[j+1].Holds != b.Holds { // further locks are not in n.Names, which decides who may read the notice
				fmt.Fprintf(&chain, " and waits for %s", shorten(w.Blockers[j+1].Holds))
			}
			chain.WriteByte('.')
		}
		if w.Cycle {
			chain.WriteString(" They wait for each other.")
			n.Fix = "Stop one of these programs, and let all programs take locks in the same order. 'lockkeeper deadlocks' lists the cycles."
		}
		n.Text = chain.String()
		found = append(found, n)
	}
	return found
}

// A Mismatch is a client whose recipe does not wait for another client of the same lock. At least one of them uses
// ZooKeeper's protocol.
type Mismatch struct {
	Name            string // of the lock
	Client, Ignored RecipeUser
	Remedy          string
}

// A RecipeUser is a holder or waiter in a [Mismatch].
type RecipeUser struct {
	Recipe, Session, Owner string
	Address                string // of the client; empty: not known
}

func (u *RecipeUser) text() string {
	return fmt.Sprintf("%s (session %s%s with %s", shorten(cmp.Or(u.Owner, "a client")), u.Session, u.addressPhrase(), u.Recipe)
}

// addressPhrase returns the end of the parenthesis in the user's text. It includes the ")", so that the phrase of one
// address is never the beginning of another's.
func (u *RecipeUser) addressPhrase() string {
	if u.Address == "" || u.Address == u.Owner {
		return ")"
	}
	return ", at " + shorten(u.Address) + ")"
}

func recipeMismatches(m *Measurements) (found []Notice) {
	for i := range m.Mismatches {
		x := &m.Mismatches[i]
		text := "Two clients can hold %s at once: %s does not wait for %s."
		n := Notice{
			Kind: RecipeMismatch, Session: x.Client.Session, Owner: shorten(x.Client.Owner), Names: []string{x.Name},
			Text: fmt.Sprintf(text, shorten(x.Name), x.Client.text(), x.Ignored.text()), Fix: x.Remedy,
			subject: x.Name + "\x00" + x.Client.Recipe + "\x00" + x.Ignored.Recipe,
		}
		n.addRedaction(x.Client.addressPhrase(), ")")
		n.addRedaction(x.Ignored.addressPhrase(), ")")
		found = append(found, n)
	}
	return found
}
