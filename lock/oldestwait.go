package lock

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// trackContended updates l.contended after the queue at dir has changed. The caller holds l.mu.
func (l *Locker) trackContended(dir *znode.Node) {
	// In a semaphore's queue, the first entry waits too.
	if n := dir.QueueLen(); n > 1 || n == 1 && strings.HasSuffix(dir.Path(), "/locks") {
		l.contended[dir.Path()] = struct{}{}
	} else {
		delete(l.contended, dir.Path())
	}
}

// oldestWaits returns how long the oldest waiter has waited: among those behind a ZooKeeper client's hold, which may be
// a leader's standbys, and among all others. It ignores waiters behind open-ended holds. It examines only the first
// waiter of each queue that has one.
func (l *Locker) oldestWaits(view func(func(*znode.Tree, int64)), now time.Time) (behindZooKeeper, others time.Duration) {
	l.mu.Lock()
	dirs := slices.Collect(maps.Keys(l.contended))
	l.mu.Unlock()
	age := func(n *znode.Node) time.Duration { return now.Sub(fromMillis(n.Stat().Ctime)) }
	for part := range slices.Chunk(dirs, locksPerView) {
		view(func(t *znode.Tree, _ int64) {
			for _, path := range part {
				dir, ok := t.Get(path)
				if !ok || dir.QueueLen() == 0 {
					continue
				}
				switch head, waiter := dir.QueueHead(), dir.FirstWaiter(); {
				case isSemaphoreQueue(t, path):
					if !hasOnlyOpenEndedHolds(t, dir.Parent().Path()) {
						others = max(others, age(head))
					}
				case waiter == nil || isOpenEnded(t, head):
				case head.Kind() == znode.TTL && isOpenEnded(t, waiter): // a standby, during the lock-delay of an expired leader
				case isFromZooKeeper(t, head):
					behindZooKeeper = max(behindZooKeeper, age(waiter))
				default:
					others = max(others, age(waiter))
				}
			}
		})
	}
	return behindZooKeeper, others
}

// registerOldestWait adds the metric of oldestWaits to r.
func (l *Locker) registerOldestWait(r prometheus.Registerer) {
	desc := prometheus.NewDesc("lockkeeper_lock_oldest_wait_seconds",
		"Age of the oldest wait for a lock or permits, except behind an election's leader or a hold for an application's lifetime. "+
			"Waiters behind a ZooKeeper client's lock may be standbys."+everyMember, []string{"behind"}, nil)
	r.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		zooKeeper, others := l.oldestWaits(l.store.View, time.Now())
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, zooKeeper.Seconds(), "zookeeper")
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, others.Seconds(), "other")
	}))
}
