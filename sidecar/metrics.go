package sidecar

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
)

type metrics struct {
	events   *prometheus.CounterVec
	hooks    *prometheus.CounterVec
	hookTime prometheus.Histogram
}

// newMetrics creates the metrics and registers everything that GET /metrics returns.
func newMetrics(s *sidecar) *metrics {
	s.registry = prometheus.NewRegistry()
	m := &metrics{
		events: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockkeeper_sidecar_events_total", Help: "Events, by type and by kind: lock, election or semaphore; empty for events about the application.",
		}, []string{"event", "kind"}),
		hooks: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockkeeper_sidecar_hooks_total", Help: "Hooks that were run, by event and result.",
		}, []string{"event", "result"}),
		hookTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "lockkeeper_sidecar_hook_seconds", Help: "Duration of hooks.", Buckets: []float64{0.01, 0.1, 1, 10, 60},
		}),
	}
	m.createSeries()
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "lockkeeper_sidecar_" + name, Help: help}, f)
	}
	s.registry.MustRegister(m.events, m.hooks, m.hookTime, &claimCollector{s},
		gauge("app_present", "1 while the application is detected.", func() float64 {
			app, _, _ := s.monitor.Status()
			return gaugeValue(app != nil)
		}),
		gauge("member_reached", "1 while the sidecar is connected to a member.", func() float64 {
			return gaugeValue(s.upstream.connectedMember() != "")
		}),
		gauge("holds", "Locks, permits and elections that requests of the application have acquired, without those of the sidecar itself.", func() float64 {
			if run := s.currentAppRun(); run != nil {
				return float64(len(run.holds.list()))
			}
			return 0
		}),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "lockkeeper_sidecar_events_dropped_total", Help: "Events that did not reach the webhook, the file or the application's process.",
		}, func() float64 { return float64(s.notifier.dropped.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "lockkeeper_sidecar_log_dropped_total", Help: "Lines missing in the log, because standard error was not read in time.",
		}, func() float64 { return float64(logqueue.Of(s.log.Handler()).Dropped()) }),
	)
	return m
}

// createSeries creates all counters with 0. Otherwise rate() would miss their first event.
func (m *metrics) createSeries() {
	for _, event := range []string{AppPresent, AppGone} {
		m.events.WithLabelValues(event, "")
	}
	for _, kind := range []Kind{Lock, Election, Semaphore} {
		for _, event := range []string{Gained, Jeopardy, Held, Lost, Released, HookFailed} {
			m.events.WithLabelValues(event, string(kind))
		}
	}
	for _, event := range []string{Gained, Lost} {
		m.hooks.WithLabelValues(event, "ok")
		m.hooks.WithLabelValues(event, "failed")
	}
}

func (m *metrics) observeHook(event string, err error, took time.Duration) {
	result := "ok"
	if err != nil {
		result = "failed"
	}
	m.hooks.WithLabelValues(event, result).Inc()
	m.hookTime.Observe(took.Seconds())
}

func gaugeValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (s *sidecar) countEvent(e Event) {
	s.metrics.events.WithLabelValues(e.Event, string(e.Kind)).Inc()
}

// A claimCollector reports, at each scrape, which of the configured locks and elections the sidecar holds. A
// gauge that is set by events could still be 1 after a hold has expired.
type claimCollector struct{ sidecar *sidecar }

var claimHeld = prometheus.NewDesc("lockkeeper_sidecar_claim_held", "1 while the sidecar holds the lock or leads the election.", []string{"kind", "name"}, nil)

// Describe implements [prometheus.Collector].
func (c *claimCollector) Describe(to chan<- *prometheus.Desc) { to <- claimHeld }

// Collect implements [prometheus.Collector].
func (c *claimCollector) Collect(to chan<- prometheus.Metric) {
	for _, claim := range c.sidecar.claims {
		to <- prometheus.MustNewConstMetric(claimHeld, prometheus.GaugeValue, gaugeValue(claim.currentHold() != nil), string(claim.Kind), claim.Name)
	}
}
