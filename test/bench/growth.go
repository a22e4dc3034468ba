package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

const (
	growthCallers = 64
	growthOps     = 100_000 // pairs of an acquire and its release in one round; enough for several garbage collections of a large heap
	longTTL       = time.Hour
)

// growth measures pairs. A pair is an acquire and its release. The first part shows how the cost of a pair
// grows with the number of sessions and locks, the second how disk and memory use grow over five million pairs.
// The member runs in this process, without listeners for clients.
func (b *bench) growth(ctx context.Context) error {
	if err := b.growthBySessions(ctx); err != nil {
		return err
	}
	return b.growthOverTime(ctx)
}

// growthBySessions measures pairs while 1,000, 10,000 and 100,000 other sessions hold a lock each.
func (b *bench) growthBySessions(ctx context.Context) (err error) {
	c, err := openLocalMember(ctx, filepath.Join(b.dir, "growth"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	mine, err := openLocalSessions(ctx, c, growthCallers)
	if err != nil {
		return err
	}
	var list []*series
	existing := 0
	for _, n := range []int{1_000, 10_000, 100_000} {
		target := b.scaleOps(n, growthCallers)
		if err := b.fillLocks(ctx, c, existing, target); err != nil {
			return err
		}
		existing = target
		if err := waitIdle(ctx); err != nil { // wait for compactions and garbage collections
			return err
		}
		s := &series{name: fmt.Sprintf("%s sessions, each with a lock", formatNumber(float64(target)))}
		for round := range b.rounds {
			l, err := b.measurePairs(ctx, c, mine, fmt.Sprintf("free/%d-%d", n, round), b.scaleOps(growthOps, growthCallers))
			if err != nil {
				return err
			}
			s.rounds = append(s.rounds, l)
		}
		b.logf("growth, %d sessions and locks: %s pairs/s, %s of CPU time each", target, formatNumber(s.median(perSecond)), formatDuration(toDuration(s.median(cpuNsPerOp))))
		list = append(list, s)
	}
	b.out.section(fmt.Sprintf("growth: a pair is an acquire and its release; %d callers in the member's process; CPU is that of the whole process", growthCallers))
	b.out.addResults(list...)
	first, last := list[0].median(cpuNsPerOp), list[len(list)-1].median(cpuNsPerOp)
	b.out.note("CPU time of a pair with the most sessions, divided by that with the fewest: %.2f", last/first)
	return nil
}

// openLocalSessions opens n sessions that live longer than the run.
func openLocalSessions(ctx context.Context, c *localMember, n int) ([]lease.ID, error) {
	ids := make([]lease.ID, n)
	_, err := runOps(ctx, n, n, ownCPU, func(ctx context.Context, i, _ int) error {
		t, err := c.sessions.Open(ctx, lease.Options{TTL: longTTL})
		ids[i] = t.Session.ID
		return err
	})
	return ids, err
}

// fillLocks raises the number of sessions that hold a lock each from existing to n.
func (b *bench) fillLocks(ctx context.Context, c *localMember, existing, n int) error {
	callers := growthCallers
	_, err := runOps(ctx, callers, n-existing, ownCPU, func(ctx context.Context, caller, i int) error {
		number := existing + caller*((n-existing)/callers) + i
		t, err := c.sessions.Open(ctx, lease.Options{TTL: longTTL})
		if err != nil {
			return err
		}
		_, err = c.locks.Acquire(ctx, lock.Request{Name: "held/" + strconv.Itoa(number), Session: t.Session.ID, Protocol: "bench"}, 0)
		return err
	})
	return err
}

// measurePairs measures pairs. It runs one caller for each session, and each caller has a lock of its own.
func (b *bench) measurePairs(ctx context.Context, c *localMember, sessions []lease.ID, prefix string, ops int) (result, error) {
	runtime.GC()
	stop, err := b.startProfile("pairs")
	if err != nil {
		return result{}, err
	}
	l, err := runOps(ctx, len(sessions), ops, ownCPU, func(ctx context.Context, caller, _ int) error {
		return acquireAndRelease(ctx, c, prefix+"/"+strconv.Itoa(caller), sessions[caller])
	})
	return l, errors.Join(err, stop())
}

// acquireAndRelease acquires a free lock and releases it.
func acquireAndRelease(ctx context.Context, c *localMember, name string, session lease.ID) error {
	h, err := c.locks.Acquire(ctx, lock.Request{Name: name, Session: session, Protocol: "bench"}, 0)
	if err != nil {
		return err
	}
	_, err = c.locks.Release(ctx, lock.Release{Name: name, Session: session, Token: h.Token})
	return err
}

const (
	soakPairs   = 5_000_000
	soakRows    = 10     // rows of the table
	soakSamples = 40     // number of measurements of disk and memory use
	soakNames   = 10_000 // approximate number of different locks that the callers use
)

// A soakSample is the disk and memory use after some pairs.
type soakSample struct {
	pairs          int
	disk, resident int64         // bytes on disk, and bytes of resident memory
	at             time.Duration // since the first pair
}

// growthOverTime runs five million pairs at full speed, and measures the disk and memory use meanwhile. Memory use
// falls with each garbage collection, and disk use when etcd deletes old logs. So the report compares the peaks of
// the first and the last quarter.
func (b *bench) growthOverTime(ctx context.Context) (err error) {
	dir := filepath.Join(b.dir, "soak")
	c, err := openLocalMember(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	mine, err := openLocalSessions(ctx, c, growthCallers)
	if err != nil {
		return err
	}
	s := &soakRun{dir: dir, total: b.scaleOps(soakPairs, growthCallers*soakSamples)}
	l, err := runOps(ctx, growthCallers, s.total, ownCPU, func(ctx context.Context, caller, i int) error {
		// Each caller cycles through lock names of its own.
		name := fmt.Sprintf("soak/%d/%s", caller, strconv.Itoa(i%(soakNames/growthCallers)))
		if err := acquireAndRelease(ctx, c, name, mine[caller]); err != nil {
			return err
		}
		return s.pairDone()
	})
	if err != nil {
		return err
	}
	b.reportSoak(s, &l)
	return nil
}

// A soakRun counts the pairs of all callers and takes samples.
type soakRun struct {
	dir   string
	total int

	mu      sync.Mutex
	done    int
	started time.Time
	samples []soakSample
}

// pairDone counts one pair. At regular intervals it also takes a sample, while the other callers continue.
func (s *soakRun) pairDone() error {
	s.mu.Lock()
	if s.done == 0 {
		s.started = time.Now()
	}
	s.done++
	done, begun := s.done, s.started
	s.mu.Unlock()
	if done%(s.total/soakSamples) != 0 {
		return nil
	}
	disk, err := diskUsage(s.dir)
	if err != nil {
		return err
	}
	f := soakSample{pairs: done, disk: disk, resident: residentBytes(), at: time.Since(begun)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.samples = append(s.samples, f)
	return nil
}

// peak returns the highest disk and memory use of the samples.
func peak(samples []soakSample) (f soakSample) {
	for _, s := range samples {
		f.disk, f.resident = max(f.disk, s.disk), max(f.resident, s.resident)
	}
	return f
}

func (b *bench) reportSoak(s *soakRun, l *result) {
	b.out.section(fmt.Sprintf("growth: %s pairs by %d callers in the member's process, on about %s locks; %s pairs/s, %s of CPU time each",
		formatNumber(float64(s.total)), growthCallers, formatNumber(soakNames), formatNumber(l.rate()), formatDuration(l.cpuPerOp())))
	var rows []string
	for i, f := range s.samples {
		if (i+1)%(soakSamples/soakRows) == 0 {
			rows = append(rows, fmt.Sprintf("  %s\t%s\t%s\t%s", formatNumber(float64(f.pairs)), formatDuration(f.at), formatMiB(f.disk), formatMiB(f.resident)))
		}
	}
	b.out.table("  pairs\ttime\tdisk\tresident memory", rows...)
	quarter := len(s.samples) / 4
	first, last := peak(s.samples[:quarter]), peak(s.samples[len(s.samples)-quarter:])
	b.out.note("peak disk use: %s in the first quarter, %s in the last; ratio %.2f",
		formatMiB(first.disk), formatMiB(last.disk), float64(last.disk)/float64(first.disk))
	b.out.note("peak resident memory: %s in the first quarter, %s in the last; ratio %.2f",
		formatMiB(first.resident), formatMiB(last.resident), float64(last.resident)/float64(first.resident))
}
