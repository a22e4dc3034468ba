package lease

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Stats counts session events. [Sessions.Register] exports them as metrics.
type Stats struct {
	opened, closed, expired atomic.Uint64
	expiredWithEphemerals   atomic.Uint64
	lateness                prometheus.Histogram // of expiries, in seconds

	// losing is the session whose expiry has most recently ended an ephemeral znode. The log has the close of a session
	// directly after the end of its last ephemerals, even if the expiry takes several batches. Only the apply loop uses it.
	losing ID
}

// countEnd counts the close of a session.
func (s *Stats) countEnd(id ID, expired bool) {
	if !expired {
		s.closed.Add(1)
		return
	}
	if s.losing == id {
		s.losing = 0 // a repeated request can open a session with the same id
		s.expiredWithEphemerals.Add(1)
	}
	s.expired.Add(1)
}

func newLateness() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "lockkeeper_lease_expiry_lateness_seconds", Help: "Time between a session's deadline and its detection as overdue by the leader.",
		Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
	})
}

// Register adds the session metrics to r. Call it once.
func (s *Sessions) Register(r prometheus.Registerer) {
	counter := func(name, help string, v *atomic.Uint64) {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(v.Load()) }))
	}
	counter("lockkeeper_lease_opened_total", "Sessions in the whole cluster that were opened while this member was running.", &s.Stats.opened)
	counter("lockkeeper_lease_closed_total", "Sessions in the whole cluster that were closed by request while this member was running.", &s.Stats.closed)
	counter("lockkeeper_lease_expired_total", "Sessions in the whole cluster that expired while this member was running.", &s.Stats.expired)
	counter("lockkeeper_lease_expired_with_ephemerals_total",
		"Sessions in the whole cluster that expired with a hold, a wait or another ephemeral znode while this member was running.",
		&s.Stats.expiredWithEphemerals)
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "lockkeeper_lease_active", Help: "Open sessions in the whole cluster.",
	}, func() (n float64) {
		s.store.View(func(t *znode.Tree, _ int64) { n = float64(t.NumSessions()) })
		return n
	}))
	r.MustRegister(s.Stats.lateness)
}
