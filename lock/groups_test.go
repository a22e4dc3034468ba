package lock_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func startWithPrefixes(t *testing.T, prefixes ...string) *membertest.Member {
	t.Helper()
	return membertest.StartOne(t, func(c *membertest.Config) { c.Lock.MetricsPrefixes = strings.Join(prefixes, ",") })
}

// groupCounts returns the count of each series with the label prefix, by keys such as "wait orders/" and "lost forced orders/".
func groupCounts(t *testing.T, m *membertest.Member) map[string]uint64 {
	t.Helper()
	r := prometheus.NewPedanticRegistry()
	m.Locks.Register(r)
	if problems, err := testutil.GatherAndLint(r); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]uint64{}
	for _, f := range families {
		name, ok := strings.CutPrefix(f.GetName(), "lockkeeper_lock_prefix_")
		if !ok {
			continue
		}
		for _, series := range f.GetMetric() {
			key, _, _ := strings.Cut(name, "_")
			for _, label := range series.GetLabel() {
				key += " " + label.GetValue()
			}
			counts[key] = series.GetHistogram().GetSampleCount() + uint64(series.GetCounter().GetValue())
		}
	}
	return counts
}

// wantGroupCounts compares the counts of groupCounts that are not 0.
func wantGroupCounts(t *testing.T, m *membertest.Member, want map[string]uint64) {
	t.Helper()
	got := groupCounts(t, m)
	maps.DeleteFunc(got, func(_ string, n uint64) bool { return n == 0 })
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("counts (-want +got):\n%s", diff)
	}
}

func TestGroupsExistFromTheStartAndOnlyWithPrefixes(t *testing.T) {
	t.Parallel()
	m := startWithPrefixes(t, "a")
	want := map[string]uint64{"wait a": 0, "hold a": 0, "lost expired a": 0, "lost forced a": 0, "lost deleted a": 0}
	if diff := cmp.Diff(want, groupCounts(t, m)); diff != "" {
		t.Errorf("series of a new member (-want +got):\n%s", diff)
	}
	m = startWithPrefixes(t)
	acquire(t, m, lock.Request{Name: "a"})
	if got := groupCounts(t, m); len(got) > 0 {
		t.Errorf("a member without prefixes has the series %v", got)
	}
}

func TestGroupOfALockIsItsLongestPrefix(t *testing.T) {
	t.Parallel()
	m := startWithPrefixes(t, "orders/", "orders/eu/", "job-", "orders/e", "stock/", "x/_c_")
	for _, name := range []string{"orders/1", "orders/us/1", "orders/eu/1", "orders/eu", "job-7", "stock", "my/orders/1", "x"} {
		h := acquire(t, m, lock.Request{Name: name})
		release(t, m, lock.Release{Name: name, Session: h.Session})
	}
	wantGroupCounts(t, m, map[string]uint64{
		"wait orders/": 2, "wait orders/eu/": 1, "wait orders/e": 1, "wait job-": 1,
		"hold orders/": 2, "hold orders/eu/": 1, "hold orders/e": 1, "hold job-": 1,
	})
}

func TestGroupCountsLossesButNoWaiterThatLeaves(t *testing.T) {
	t.Parallel()
	m := startWithPrefixes(t, "a")
	acquire(t, m, lock.Request{Name: "a"})
	next, leaving := enqueue(t, m, lock.Request{Name: "a"}), enqueue(t, m, lock.Request{Name: "a"})
	release(t, m, lock.Release{Name: "a", Token: leaving.Token, Force: true})
	wantGroupCounts(t, m, map[string]uint64{"wait a": 1})

	release(t, m, lock.Release{Name: "a", Force: true})
	expireSoon(t, m, next.Session)
	waitForQueueLength(t, m, "a", 0)
	wantGroupCounts(t, m, map[string]uint64{"wait a": 2, "hold a": 2, "lost forced a": 1, "lost expired a": 1})
}

func TestGroupCountsEachGrantOfPermitsOnce(t *testing.T) {
	t.Parallel()
	m := startWithPrefixes(t, "pool", "pool/") // the znodes of the semaphore "pool" are below "pool/"
	var holds []lock.Hold
	for range 2 {
		h, err := m.Locks.EnqueuePermits(patient(t), lock.PermitRequest{Request: lock.Request{Name: "pool", TTL: longTTL}, Permits: 2, Limit: 3})
		if err != nil {
			t.Fatal(err)
		}
		holds = append(holds, h)
	}
	wantGroupCounts(t, m, map[string]uint64{"wait pool": 1})

	for _, r := range []lock.Release{{Name: "pool", Token: holds[0].Token, Force: true}, {Name: "pool", Session: holds[1].Session}} {
		if _, err := m.Locks.ReleasePermits(patient(t), r); err != nil {
			t.Fatal(err)
		}
	}
	wantGroupCounts(t, m, map[string]uint64{"wait pool": 2, "hold pool": 2, "lost forced pool": 1})
}

func TestNoRaceGroupsAllocateNothing(t *testing.T) {
	var prefixes []string
	for i := range 32 {
		prefixes = append(prefixes, fmt.Sprintf("team%d/", i))
	}
	m := startWithPrefixes(t, prefixes...)
	const runs = 100_000 // the result is rounded down, which hides the allocations of the idle member
	for _, path := range []string{"/team1/" + strings.Repeat("x", 100), "/other"} {
		if n := testing.AllocsPerRun(runs, func() { m.Locks.CountInGroup(path) }); n != 0 {
			t.Errorf("counting %s allocates %v times", path, n)
		}
	}
	wantGroupCounts(t, m, map[string]uint64{"wait team1/": runs + 1, "hold team1/": runs + 1, "lost expired team1/": runs + 1})
}
