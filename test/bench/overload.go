package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	floodClients = 32
	floodWorkers = 1000            // of each client
	floodTime    = 5 * time.Second // how long the workers start new cycles
	peakTime     = 1500 * time.Millisecond
)

// peakLoads are the loads at which a member is fastest. The higher of their rates is the peak.
var peakLoads = []floodSize{{clients: 1, workers: 256}, {clients: floodClients, workers: 64}}

// An overloadCase is a flood over one protocol, at a cluster of one size.
type overloadCase struct {
	protocol protocol
	members  int
}

// String returns the case as the flag -floods names it, for example "rest-3".
func (c overloadCase) String() string { return fmt.Sprintf("%s-%d", c.protocol, c.members) }

// selectFloods parses the value of -floods: "all", or cases separated by commas.
func selectFloods(names string) (chosen []overloadCase, err error) {
	var all []overloadCase
	for _, members := range []int{1, clusterSize} {
		for _, p := range protocols {
			all = append(all, overloadCase{p, members})
		}
	}
	if names == "all" {
		return all, nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(c overloadCase) bool { return c.String() == name })
		if i < 0 {
			return nil, fmt.Errorf("-floods %q: unknown flood %q; use all, or some of %v", names, name, all)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// An overloadResult has the figures of all rounds of one case.
type overloadResult struct {
	peak, flood   series
	connections   int       // of the flood
	errors        failures  // of the flood
	bystanders    []outcome // of each bystander in each round
	lostInCluster []int     // by round
	leaderChanges float64   // in all rounds
}

// overload floods a cluster with far more requests than it can serve at once. It measures what that costs the
// bystanders: clients with a short TTL that send few requests.
func (b *bench) overload(ctx context.Context) error {
	for _, c := range b.floods {
		r := &overloadResult{peak: series{name: "the peak load"}, flood: series{name: "the flood"}}
		for round := range b.rounds {
			if err := b.overloadRound(ctx, c, r); err != nil {
				return fmt.Errorf("%v: %w", c, err)
			}
			b.logf("overload, %v, round %d: peak %s/s, flood %s/s, %d locks lost in the cluster", c, round+1,
				formatNumber(r.peak.rounds[round].rate()), formatNumber(r.flood.rounds[round].rate()), r.lostInCluster[round])
		}
		b.reportOverload(c, r)
	}
	return nil
}

// overloadRound adds a round to r. Each round has a new cluster, because a flood leaves work behind.
func (b *bench) overloadRound(ctx context.Context, c overloadCase, r *overloadResult) (err error) {
	cluster, at, err := startOverloadCluster(ctx, b, c.members)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.close()) }()
	leaders, err := readMetrics(ctx, at[0].HTTP, leadersMetric)
	if err != nil {
		return err
	}
	peak, err := b.measurePeak(ctx, c.protocol, cluster, at)
	if err != nil {
		return err
	}
	f, err := openFlood(ctx, c.protocol, at, "flood", floodSize{floodClients, b.scaleOps(floodWorkers, 1)})
	if err != nil {
		return err
	}
	defer f.close()
	others, err := startBystanders(ctx, at)
	if err != nil {
		return err
	}
	stopProfiles, err := cluster.startProfiles(b, "overload-"+c.String())
	if err != nil {
		return errors.Join(err, others.process.stop())
	}
	flood := f.run(ctx, b.scaleTime(floodTime), cluster.cpu, &r.errors)
	outcomes, lost, err := others.finish(ctx)
	r.peak.rounds, r.flood.rounds = append(r.peak.rounds, peak), append(r.flood.rounds, flood)
	r.connections, r.bystanders, r.lostInCluster = f.connections, append(r.bystanders, outcomes...), append(r.lostInCluster, lost)
	if err := errors.Join(err, stopProfiles()); err != nil {
		return err
	}
	leadersAfter, err := readMetrics(ctx, at[0].HTTP, leadersMetric)
	if err != nil {
		return err
	}
	r.leaderChanges += leadersAfter[0] - leaders[0]
	return nil
}

// leadersMetric counts the leaders that a member has known.
const leadersMetric = "etcd_server_leader_changes_seen_total"

// startOverloadCluster starts members with the default limits. Only ZooKeeper's minimum session timeout is lower, so
// that all bystanders have the same TTL.
func startOverloadCluster(ctx context.Context, b *bench, members int) (_ *system, at []endpoint, err error) {
	configs, err := memberConfigs("member", b.newDir("lockkeeper"), members)
	if err != nil {
		return nil, nil, err
	}
	for i := range configs {
		configs[i].ServeZooKeeper, configs[i].MinZooKeeperTimeout = true, bystanderTTL
	}
	cluster := &system{series: series{name: "Lockkeeper"}}
	addresses, err := cluster.startMembers(ctx, b, configs)
	if err != nil {
		return nil, nil, errors.Join(err, cluster.close())
	}
	for i, address := range addresses {
		at = append(at, endpoint{HTTP: address, ZooKeeper: configs[i].zooKeeper()})
	}
	return cluster, at, nil
}

// measurePeak returns the result of the fastest of peakLoads.
func (b *bench) measurePeak(ctx context.Context, p protocol, cluster *system, at []endpoint) (best result, err error) {
	runtime.GC() // collect the garbage of the previous flood
	for i, size := range peakLoads {
		size.workers = b.scaleOps(size.workers, 1)
		f, err := openFlood(ctx, p, at, fmt.Sprint("peak", i), size)
		if err != nil {
			return best, err
		}
		var failed failures
		f.run(ctx, b.scaleTime(peakTime/5), cluster.cpu, &failed) // warm up
		r := f.run(ctx, b.scaleTime(peakTime), cluster.cpu, &failed)
		f.close()
		if failed.Count > 0 {
			return best, fmt.Errorf("measure the peak: %v", &failed)
		}
		if i == 0 || r.rate() > best.rate() {
			best = r
		}
	}
	return best, nil
}

func (b *bench) reportOverload(c overloadCase, r *overloadResult) {
	name := "overload, " + c.String()
	b.out.section(fmt.Sprintf("%s: %d clients with %s workers each on %s connections; each worker has its own lock; latency is that of a cycle",
		name, floodClients, formatNumber(float64(b.scaleOps(floodWorkers, 1))), formatNumber(float64(r.connections))))
	b.out.addResults(&r.peak, &r.flood)
	b.out.note("errors of the flood: %v", &r.errors)
	b.out.note("changes of leader: %.0f", r.leaderChanges)
	var rows []string
	var lost, lostInCluster int
	var p99 time.Duration
	for _, p := range protocols {
		sum := sumOutcomes(r.bystanders, p)
		rows = append(rows, fmt.Sprintf("  %s\t%d\t%d\t%s\t%s\t%s\t%d", p, sum.lost, sum.latency.TotalCount(),
			formatDuration(sum.percentile(50)), formatDuration(sum.percentile(99)), formatDuration(sum.percentile(100)), sum.failures.Count))
		lost, p99 = lost+sum.lost, max(p99, sum.percentile(99))
	}
	b.out.table("  bystanders\tlocks lost\tcycles\tp50\tp99\tmax\terrors", rows...)
	for _, p := range protocols {
		if sum := sumOutcomes(r.bystanders, p); sum.lost > 0 || sum.failures.Count > 0 {
			b.out.note("%s bystanders: first loss: %s; errors: %v", p, cmp.Or(sum.firstLoss, "none"), &sum.failures)
		}
	}
	for _, n := range r.lostInCluster {
		lostInCluster += n
	}
	b.out.note("locks lost: %d of %d by the clients' reports, %d in the cluster", lost, len(r.bystanders), lostInCluster)
	b.out.note("p99 of the slowest protocol's bystanders: %s", formatDuration(p99))
	b.out.addRatio(name+": cycles", &r.flood, &r.peak, perSecond, formatRate)
}
