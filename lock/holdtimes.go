package lock

import (
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// DefaultHoldTimesKept is the default of [Config.HoldTimesKept], a number of locks.
const DefaultHoldTimesKept = 1 << 14

// holdTimeDivisor gives the newest hold a weight of a quarter in its lock's mean and mean deviation.
const holdTimeDivisor = 4

// A hold is overdue if it has lasted longer than the lock's mean plus overdueDeviations mean deviations, and longer than
// minOverdue. The minimum allows for short pauses, and for a difference between this member's clock and the leader's.
const (
	overdueDeviations = 4
	minOverdue        = 10 * time.Second
)

// holdTimes keeps the exponentially weighted mean and mean deviation of each lock's recent hold times, by the clock of the
// quorum's leader. TCP computes its retransmission timeout from the same averages (RFC 6298). holdTimes is a hash
// table of fixed size, so locks with the same index displace each other. The Locker's mutex guards it.
type holdTimes struct {
	seed    maphash.Seed
	buckets []holdBucket
}

// A holdBucket has the averages of the locks with one index, the last updated one first. At most two have a history of
// several holds. So a lock's first hold only displaces another first hold, and names that are used once evict no history.
type holdBucket [3]holdTime

// longHistory is the number of holds from which histories count as equally long, so that the older one is displaced.
const longHistory = 8

// A holdTime is one lock's slot.
type holdTime struct {
	pathHash  uint64        // the hash of its path
	mean      time.Duration // at least 1 ns
	deviation time.Duration
	holds     uint32 // number of holds that have ended since the lock got the slot; stops at math.MaxUint32; 0: the slot is free
}

// newHoldTimes returns a table with room for the histories of about kept locks.
func newHoldTimes(kept int) holdTimes {
	return holdTimes{seed: maphash.MakeSeed(), buckets: make([]holdBucket, (kept+1)/2)}
}

// find returns the hash and the bucket of a lock, and its index there or -1.
func (p *holdTimes) find(dir string) (uint64, *holdBucket, int) {
	h := maphash.String(p.seed, dir)
	b := &p.buckets[h%uint64(len(p.buckets))]
	return h, b, slices.IndexFunc(b[:], func(slot holdTime) bool { return slot.pathHash == h && slot.holds > 0 })
}

func (p *holdTimes) add(dir string, d time.Duration) {
	d = max(d, 1)
	h, b, i := p.find(dir)
	slot := holdTime{pathHash: h, mean: d, deviation: d / 2}
	if i >= 0 {
		slot = b[i]
		slot.deviation += ((d - slot.mean).Abs() - slot.deviation) / holdTimeDivisor // before the mean changes
		slot.mean = max(1, slot.mean+(d-slot.mean)/holdTimeDivisor)
	} else {
		i = b.shortest(0)
	}
	if slot.holds < math.MaxUint32 {
		slot.holds++
	}
	copy(b[1:], b[:i])
	b[0] = slot
	if min(b[0].holds, b[1].holds, b[2].holds) > 1 {
		b[b.shortest(1)] = holdTime{}
	}
}

// shortest returns the index of the slot with the fewest holds, from the given index on. Of equals, it chooses the oldest.
func (b *holdBucket) shortest(from int) int {
	for i := from + 1; i < len(b); i++ {
		if min(b[i].holds, longHistory) <= b[from].holds {
			from = i
		}
	}
	return from
}

// usual returns the averages of a lock. They are zero if no hold time is known.
func (p *holdTimes) usual(dir string) notice.Usual {
	_, b, i := p.find(dir)
	if i < 0 {
		return notice.Usual{}
	}
	return notice.Usual{Mean: b[i].mean, Deviation: b[i].deviation, Holds: int(b[i].holds)}
}

// expectedWait estimates how long it takes until the given number of turns has ended; see queueTurns. It is 0
// if no hold time of the lock is known.
func (p *holdTimes) expectedWait(dir string, turns int) time.Duration {
	mean := p.usual(dir).Mean
	if mean == 0 || turns <= 0 {
		return 0
	}
	const longest = 1000 * time.Hour // larger estimates have no meaning
	if mean > longest/time.Duration(turns) {
		return longest
	}
	return max(time.Duration(turns)*mean, time.Millisecond).Round(time.Millisecond)
}

// isOverdue reports whether a hold has lasted so long that the lock's earlier holds do not predict its end.
func (p *holdTimes) isOverdue(dir string, held time.Duration) bool {
	usual := p.usual(dir)
	return held > minOverdue && (held-usual.Mean)/overdueDeviations > usual.Deviation
}

// queueTurns counts the turns in a queue. A turn is one exclusive hold, or the holds of consecutive readers, which
// share the lock.
type queueTurns struct {
	count   int
	readers bool // the last turn belongs to readers
}

// before returns how many turns end before c holds the lock, and adds c to the count. Call it for each contender
// (holder or waiter), in the order of the queue.
func (q *queueTurns) before(c *znode.Node) int {
	if !c.Shared() || !q.readers {
		q.count++ // c begins a new turn
	}
	q.readers = c.Shared()
	return q.count - 1
}

// maxContendersCounted limits how many contenders turnsAhead examines. For the rest of a longer queue,
// turnsAhead assumes the same number of turns per contender. Every waiter asks for an estimate, so it must be
// cheap.
const maxContendersCounted = 1000

// turnsAhead returns how many turns end before a contender holds the lock, or 0 for a holder.
func turnsAhead(c *znode.Node) int {
	dir := c.Parent()
	if dir == nil || !c.IsWaiting() {
		return 0
	}
	position, _ := dir.Position(c.Name())
	return turnsBefore(dir, position)
}

// turnsBefore returns how many turns end before the contender at a position of dir's queue holds the lock. The position
// after the last contender is that of a writer that would join the queue now.
func turnsBefore(dir *znode.Node, position int) int {
	if position == 0 || dir.AllExclusive() {
		return position
	}
	var turns queueTurns
	counted := 0
	for n := range dir.Queue() {
		before := turns.before(n)
		if counted == position {
			return before
		}
		if counted++; counted == maxContendersCounted {
			break
		}
	}
	return turns.count * position / counted
}

// reset forgets all hold times. They may be outdated after this member has rebuilt its tree, because it has
// not seen the latest holds end.
func (p *holdTimes) reset() { clear(p.buckets) }

// ExpectedWait estimates how long a ticket's contender still has to wait, from the lock's recent hold times
// and the queue in this member's tree. It returns 0 if there is no estimate, or if the contender holds the
// lock or is gone.
func (l *Locker) ExpectedWait(ticket string) (d time.Duration) {
	a, err := parseTicket(ticket)
	if err != nil {
		return 0
	}
	l.store.View(func(t *znode.Tree, _ int64) {
		if n, ok := a.Locate(t); ok && n.IsWaiting() {
			d = l.expectedWait(n.Parent(), turnsAhead(n))
		}
	})
	return d
}

// expectedWait is [holdTimes.expectedWait] for the lock at dir. It returns 0 during a lock-delay, and while the current
// hold is overdue. Call it only inside [store.Store.View].
func (l *Locker) expectedWait(dir *znode.Node, turns int) time.Duration {
	holder := dir.QueueHead()
	if holder == nil || holder.Kind() == znode.TTL {
		return 0
	}
	held := time.Since(fromMillis(l.holdStart(holder)))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holdTimes.isOverdue(dir.Path(), held) {
		return 0
	}
	return l.holdTimes.expectedWait(dir.Path(), turns)
}
