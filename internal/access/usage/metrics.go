package usage

import (
	"maps"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// MetricPrefix begins the names of all metrics that name accounts.
const MetricPrefix = "lockkeeper_account_"

// Register adds the metrics of the accounts to r. view passes this member's tree to its argument.
func (u *Table) Register(r prometheus.Registerer, view func(func(t *znode.Tree, revision int64))) {
	const everyMember = " Every member reports the whole cluster, so do not add up the members."
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(MetricPrefix+name, help, append([]string{"account"}, labels...), nil)
	}
	requests := describe("requests_total", "Requests at this member, including keepalives.", "protocol")
	waits := describe("waits_total", "Requests that have begun to wait in the queue of a lock, election or semaphore."+everyMember)
	waited := describe("wait_seconds_total", "Duration of the waits that have ended, with or without a grant."+everyMember)
	stored := describe("stored_bytes", "The account's part of lockkeeper_store_data_bytes."+everyMember)
	r.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		rows, bytes := maps.Clone(*u.accounts.Load()), map[string]int64{}
		view(func(t *znode.Tree, _ int64) {
			bytes[noAccount], _ = t.UseOf("")
			rest := t.StoredBytes() - bytes[noAccount]
			for name := range rows {
				bytes[name], _ = t.UseOf(name)
				rest -= bytes[name]
			}
			bytes[otherAccounts] = rest
		})
		rows[noAccount], rows[otherAccounts] = &u.none, &u.other
		for name, c := range rows {
			for _, p := range [...]znode.Protocol{znode.REST, znode.Stream, znode.ZooKeeper} {
				out <- prometheus.MustNewConstMetric(requests, prometheus.CounterValue, float64(c.requests[p].Load()), name, p.Name())
			}
			out <- prometheus.MustNewConstMetric(waits, prometheus.CounterValue, float64(c.waits.Load()), name)
			out <- prometheus.MustNewConstMetric(waited, prometheus.CounterValue, float64(c.waitedMillis.Load())/1000, name)
			out <- prometheus.MustNewConstMetric(stored, prometheus.GaugeValue, float64(bytes[name]), name)
		}
	}))
}
