package server

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// registerMetrics adds the metrics of this package to r.
func (m *member) registerMetrics(r prometheus.Registerer) {
	m.certificates.registerMetrics(r)
	unprotected := m.cfg.UnprotectedListeners()
	for _, listener := range []string{"http", "zookeeper"} {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "lockkeeper_server_unprotected_listeners",
			Help:        "1 if other machines can reach the listener, and every client has every right there; else 0.",
			ConstLabels: prometheus.Labels{"listener": listener},
		}, func() float64 {
			if slices.Contains(unprotected, listener) {
				return 1
			}
			return 0
		}))
	}
}
