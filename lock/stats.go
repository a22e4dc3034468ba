package lock

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Stats are the metrics of locks and semaphores. [Locker.Register] exports them.
type Stats struct {
	waits, holds, handOvers, queues prometheus.Histogram
	losses, deadlocks               *prometheus.CounterVec
}

// everyMember ends the help of metrics that are computed from the log, which has the changes of all members.
const everyMember = " Every member reports the whole cluster, so do not add up the members."

// lossCauses are the causes that howEnded returns.
var lossCauses = []string{"expired", "forced", "deleted"}

// timeBuckets returns the buckets for waits and holds: from 1 ms to 70 minutes.
func timeBuckets() []float64 { return prometheus.ExponentialBuckets(0.001, 4, 12) }

func newStats() Stats {
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
	}
	counters := func(name, help, label string, values ...string) *prometheus.CounterVec {
		v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
		for _, value := range values {
			v.WithLabelValues(value) // start with 0, because a rate does not count the increase to a series' first value
		}
		return v
	}
	seconds := timeBuckets()
	return Stats{
		waits: histogram("lockkeeper_lock_wait_seconds", "Time from joining a queue to getting the lock or the permits, by the leader's clock."+everyMember, seconds),
		holds: histogram("lockkeeper_lock_hold_seconds", "Time from getting a lock or permits to the end of the hold, by the leader's clock."+everyMember, seconds),
		handOvers: histogram("lockkeeper_lock_hand_over_seconds",
			"Time from the end of a hold, when this member applies it, to the answer to the next holder. Only for requests that wait at this member.",
			prometheus.ExponentialBuckets(0.0001, 2, 18)),
		queues: histogram("lockkeeper_lock_queue_length",
			"Number of holders and waiters ahead of each request when it joined the queue."+everyMember,
			[]float64{0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000}),
		losses: counters("lockkeeper_lock_lost_total", "Holds that ended other than by a release of their own session."+everyMember,
			"cause", lossCauses...),
		deadlocks: counters("lockkeeper_lock_deadlocks_total",
			"Deadlocks that this member found: it rejected a request (refused) or let it wait (reported). unknown: a search stopped at its limit without a result.",
			"action", "refused", "reported", "unknown"),
	}
}

// observeHandOver records the time from the end of a hold to the answer to the next holder. This is not the
// hand-over of an election.
func (st *Stats) observeHandOver(d time.Duration) { observe(st.handOvers, d) }

// observeQueueLength records how many holders and waiters are ahead of a new one.
func (st *Stats) observeQueueLength(ahead int) { st.queues.Observe(float64(ahead)) }

func (st *Stats) observeWait(d time.Duration) { observe(st.waits, d) }
func (st *Stats) observeHold(d time.Duration) { observe(st.holds, d) }

func observe(h prometheus.Observer, d time.Duration) {
	h.Observe(max(0, d.Seconds())) // d is below 0 if the leader's clock was set back, or a new leader's is behind
}

func (st *Stats) countLost(cause string)      { st.losses.WithLabelValues(cause).Inc() }
func (st *Stats) countDeadlock(action string) { st.deadlocks.WithLabelValues(action).Inc() }

// Register adds the metrics of locks and semaphores to r. Call it only once.
func (l *Locker) Register(r prometheus.Registerer) {
	r.MustRegister(l.Stats.waits, l.Stats.holds, l.Stats.handOvers, l.Stats.queues, l.Stats.losses, l.Stats.deadlocks)
	r.MustRegister(l.groups.waits, l.groups.holds, l.groups.losses)
	l.registerOldestWait(r)
	gauge := func(name, help string, f func() int) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			l.mu.Lock()
			defer l.mu.Unlock()
			return float64(f())
		}))
	}
	gauge("lockkeeper_lock_held", "Locks that are held, or that nobody gets during their lock-delay."+everyMember, l.heldLocks.Len)
	gauge("lockkeeper_lock_permits_held", "Semaphore permits in use."+everyMember, func() int { return l.permits.inUse })
	gauge("lockkeeper_lock_waiting_here", "Waiters with a pending request at this member.", func() int { return len(l.signals) })
	gauge("lockkeeper_lock_subscribers", "Event subscriptions at this member.", func() int { return l.events.subscriptions })
}
