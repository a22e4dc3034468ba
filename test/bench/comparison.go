package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	roundTime  = 3 * time.Second // how long one round measures one system
	warmupTime = time.Second
	settleTime = time.Second // pause before each measurement, so that background work of the previous system can end
)

// A comparison measures several systems with the same work: workers that acquire and release locks. An acquire
// and its release are a cycle.
type comparison struct {
	name     string // for log messages, profiles and ratios
	title    string // heading in the report
	workers  int
	hot      bool // all workers use one lock; otherwise each has its own
	latency  latencyKind
	duration time.Duration
}

// lockNames returns the lock name of each worker.
func (c *comparison) lockNames() []string {
	list := make([]string, c.workers)
	for i := range list {
		if list[i] = "bench/hot"; !c.hot {
			list[i] = fmt.Sprintf("bench/own/%d", i)
		}
	}
	return list
}

// run measures each system once a round and appends the results to the system's series. The systems take
// turns to go first.
func (c *comparison) run(ctx context.Context, b *bench, systems ...*system) error {
	ctx, cancel := context.WithCancel(ctx) // ends the workers' sessions
	defer cancel()
	mutexes := make([][]mutex, len(systems))
	for i, sys := range systems {
		var err error
		if mutexes[i], err = sys.mutexes(ctx, c.lockNames()); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
		if _, err := c.runRound(ctx, b, sys, mutexes[i], warmupTime); err != nil {
			return err
		}
		sys.rounds = nil
	}
	for round := range b.rounds {
		var rates []string
		for i := range systems {
			turn := (i + round) % len(systems)
			res, err := c.runRound(ctx, b, systems[turn], mutexes[turn], c.duration)
			if err != nil {
				return err
			}
			systems[turn].rounds = append(systems[turn].rounds, res)
			rates = append(rates, fmt.Sprintf("%s %s/s", systems[turn].name, formatNumber(res.rate())))
		}
		b.logf("%s, round %d: %s", c.name, round+1, strings.Join(rates, ", "))
	}
	return nil
}

// runRound measures one system for the given time.
func (c *comparison) runRound(ctx context.Context, b *bench, sys *system, mutexes []mutex, span time.Duration) (result, error) {
	runtime.GC() // collect garbage of the other systems' clients
	if err := sleep(ctx, b.scaleTime(settleTime)); err != nil {
		return result{}, err
	}
	stop, err := sys.startProfiles(b, c.name)
	if err != nil {
		return result{}, err
	}
	res, err := runLockCycles(ctx, mutexes, b.scaleTime(span), sys.cpu, c.latency, c.hot)
	if err = errors.Join(err, stop()); err != nil {
		err = fmt.Errorf("%s: %w", sys.name, err)
	}
	return res, err
}

// report adds the comparison's table to the report.
func (c *comparison) report(b *bench, systems ...*system) {
	b.out.section(c.title)
	var list []*series
	var callers, versions []string
	for _, sys := range systems {
		if sys.version != "" && !slices.Contains(versions, sys.version) {
			versions = append(versions, sys.version)
		}
		list = append(list, &sys.series)
		callers = append(callers, formatDuration(toDuration(sys.median(callerCPUNsPerOp))))
	}
	b.out.addResults(list...)
	b.out.note("CPU is that of the servers; the workers' own CPU time for each cycle: %s", strings.Join(callers, ", "))
	if len(versions) > 0 {
		b.out.note("versions: %s", strings.Join(versions, "; "))
	}
}

// compareRates reports our rate, divided by that of the other system.
func (c *comparison) compareRates(b *bench, ours, other *system) {
	unit := "cycles"
	if c.hot {
		unit = "hand-overs"
	}
	b.out.addRatio(c.ratioName(ours, unit), &ours.series, &other.series, perSecond, formatRate)
}

// compareTimes reports the time of our cycle, divided by that of the other system.
func (c *comparison) compareTimes(b *bench, ours, other *system) {
	b.out.addRatio(c.ratioName(ours, "time of a cycle"), &ours.series, &other.series, nsPerOp, formatNs)
}

// ratioName returns the name of a ratio in the report, for example "locks, a connection for each: cycles".
func (c *comparison) ratioName(ours *system, figure string) string {
	if ours.setup == "" {
		return c.name + ": " + figure
	}
	return c.name + ", " + ours.setup + ": " + figure
}

// scaleTime multiplies d by the value of the flag -scale.
func (b *bench) scaleTime(d time.Duration) time.Duration { return time.Duration(float64(d) * b.scale) }

// sleep waits for d. It returns early with the context's cause if ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
