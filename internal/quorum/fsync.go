package quorum

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
)

// A FsyncCount is the number of fsyncs that took at most a certain time.
type FsyncCount struct {
	AtMost time.Duration
	Count  uint64
}

// fsyncMetric is etcd's histogram of the fsyncs of its write-ahead log.
const fsyncMetric = "etcd_disk_wal_fsync_duration_seconds"

// FsyncCounts returns a cumulative histogram of the fsyncs of etcd's log since this process started, ordered by
// AtMost. The last entry counts all fsyncs. All members in this process share the counts. Unlike
// [Member.MeasureDisk], FsyncCounts does not write.
func FsyncCounts() ([]FsyncCount, error) {
	families, err := fsyncRegistry().Gather()
	for _, f := range families {
		if f.GetName() != fsyncMetric || len(f.GetMetric()) == 0 {
			continue
		}
		h := f.GetMetric()[0].GetHistogram()
		var counts []FsyncCount
		for _, b := range h.GetBucket() {
			if !math.IsInf(b.GetUpperBound(), 0) {
				counts = append(counts, FsyncCount{time.Duration(b.GetUpperBound() * float64(time.Second)), b.GetCumulativeCount()})
			}
		}
		return append(counts, FsyncCount{math.MaxInt64, h.GetSampleCount()}), nil
	}
	return nil, errors.Join(fmt.Errorf("the metric %s is missing", fsyncMetric), err)
}

// readFsyncTotals returns zero if etcd's metric has changed.
func readFsyncTotals() health.Fsyncs {
	families, _ := fsyncRegistry().Gather() // an error leaves none
	if len(families) == 0 {
		return health.Fsyncs{}
	}
	h := families[0].GetMetric()[0].GetHistogram()
	return health.Fsyncs{Count: h.GetSampleCount(), Sum: time.Duration(h.GetSampleSum() * float64(time.Second))}
}

// fsyncRegistry returns a registry with only fsyncMetric, which is cheap enough for polling. Etcd does not export that
// histogram, but the default registry returns it when it rejects an equal one.
var fsyncRegistry = sync.OnceValue(func() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	families, _ := prometheus.DefaultGatherer.Gather() // even with an error, it returns the metrics that it could collect
	for _, f := range families {
		if f.GetName() != fsyncMetric {
			continue
		}
		err := prometheus.Register(prometheus.NewHistogram(prometheus.HistogramOpts{Name: fsyncMetric, Help: f.GetHelp()}))
		if existing, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
			registry.MustRegister(existing.ExistingCollector)
		}
	}
	return registry
})
