package lock

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A group has the series of the locks and semaphores whose longest prefix in [Config].MetricsPrefixes is prefix.
// The methods of a nil group do nothing.
type group struct {
	prefix       string
	waits, holds prometheus.Observer
	losses       map[string]prometheus.Counter // by cause
}

// groups has the metrics with the label prefix. It never changes after newGroups.
type groups struct {
	longestFirst []group
	waits, holds *prometheus.HistogramVec
	losses       *prometheus.CounterVec
}

// newGroups creates all series with 0, so that the apply loop need not look one up by its labels.
func newGroups(prefixes string) groups {
	const which = " for the names whose longest prefix in --metrics-prefixes is the label." + everyMember
	histograms := func(name, help string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help + which, Buckets: timeBuckets()}, []string{"prefix"})
	}
	all := groups{
		waits: histograms("lockkeeper_lock_prefix_wait_seconds", "Time from the request to getting the lock or the permits,"),
		holds: histograms("lockkeeper_lock_prefix_hold_seconds", "Time from getting a lock or permits to the end of the hold,"),
		losses: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockkeeper_lock_prefix_lost_total",
			Help: "Holds that ended other than by a release of their own session," + which,
		}, []string{"prefix", "cause"}),
	}
	for prefix := range strings.FieldsFuncSeq(prefixes, func(r rune) bool { return r == ',' }) {
		g := group{
			prefix: prefix, waits: all.waits.WithLabelValues(prefix), holds: all.holds.WithLabelValues(prefix),
			losses: map[string]prometheus.Counter{},
		}
		for _, cause := range lossCauses {
			g.losses[cause] = all.losses.WithLabelValues(prefix, cause)
		}
		all.longestFirst = append(all.longestFirst, g)
	}
	slices.SortFunc(all.longestFirst, func(a, b group) int { return len(b.prefix) - len(a.prefix) })
	return all
}

// groupOf returns the group that counts a change of the lock or semaphore at path, or nil if its name has none of the
// prefixes. It also returns nil until the member has caught up: after a crash, the member applies the end of its log
// again, and its previous process has counted those changes.
func (l *Locker) groupOf(path string) *group {
	name := lockName(path)
	for i := range l.groups.longestFirst {
		if g := &l.groups.longestFirst[i]; strings.HasPrefix(name, g.prefix) {
			if !l.store.CaughtUp() {
				return nil
			}
			return g
		}
	}
	return nil
}

func (g *group) observeWait(d time.Duration) {
	if g != nil {
		observe(g.waits, d)
	}
}

func (g *group) observeHold(d time.Duration) {
	if g != nil {
		observe(g.holds, d)
	}
}

func (g *group) countLost(cause string) {
	if g != nil {
		g.losses[cause].Inc()
	}
}
