package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// The places of a client.
const (
	atLeader = iota
	atFollower
)

// The figures of the scenario zones. Rows are in milliseconds, except rowReads.
const (
	rowAcquire  = "an acquire, one worker"
	rowLoad     = "an acquire at 200 cycles/s"
	rowLoadP99  = "its p99"
	rowHandOver = "a hand-over"
	rowREST     = "a hand-over over REST"
	rowTry      = "a refused try"
	rowReads    = "linearizable reads, one client"
	rowLockNear = "`lock` starts its command, near endpoint"
	rowLockAll  = "the same with three endpoints"
	rowPause    = "pause after SIGKILL of the leader"
	countCalls  = "calls around a crash"
	countFailed = "failed calls around a crash"
)

const crashesPerRound = 2

type zoneKey struct {
	roundTrip   time.Duration
	system, row string
	place       int
}

// zoneFigures has the figures of all rounds.
type zoneFigures map[zoneKey][]float64

// median returns the median of the rounds, or 0 if there is no figure.
func (f zoneFigures) median(key zoneKey) float64 {
	if len(f[key]) == 0 {
		return 0
	}
	return median(f[key])
}

// parseRoundTrips parses the value of -round-trips.
func parseRoundTrips(text string) (list []time.Duration, err error) {
	for field := range strings.SplitSeq(text, ",") {
		d, err := time.ParseDuration(field)
		if err != nil || d <= 0 {
			return nil, fmt.Errorf("-round-trips %q: use durations above 0, such as 2ms,20ms", text)
		}
		list = append(list, d)
	}
	return list, nil
}

// zones measures three members each of Lockkeeper, etcd and ZooKeeper, with a delay on all links between the members.
func (b *bench) zones(ctx context.Context) (err error) {
	if err := b.buildBinary(ctx); err != nil {
		return err
	}
	var n network
	ours, etcd, apache := b.zoneClusters(&n)
	clusters := []*zoneCluster{apache, etcd, ours}
	for _, c := range clusters {
		defer func() { err = errors.Join(err, c.close()) }()
		if err := c.startAll(ctx, b); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	apache.mutexes = zkMutexes([]string{apache.endpoints(0)[0], apache.endpoints(1)[0], apache.endpoints(2)[0]})
	if err := b.warmUpJava(ctx, &zkSystem{system: &apache.system}); err != nil {
		return fmt.Errorf("warm up %s: %w", apache.name, err)
	}
	figures := zoneFigures{}
	// Without a delay, this creates the directories of ZooKeeper's locks. The report omits its figures.
	if err := b.zoneRound(ctx, clusters, figures, atLeader); err != nil {
		return err
	}
	for _, roundTrip := range b.roundTrips {
		n.setRoundTrip(roundTrip)
		for round := range b.rounds {
			b.logf("zones, %v, round %d", roundTrip, round+1)
			if err := b.zoneRound(ctx, clusters, figures, atLeader, atFollower); err != nil {
				return err
			}
			clusters = append(clusters[1:], clusters[0])
		}
	}
	for _, roundTrip := range b.roundTrips { // last, because a restarted ZooKeeper is no longer warm
		n.setRoundTrip(roundTrip)
		for crash := range b.rounds * b.scaleOps(crashesPerRound, 1) {
			b.logf("zones, %v, crash %d", roundTrip, crash+1)
			for _, c := range clusters {
				leader, err := b.measureZone(ctx, c, figures, atLeader, (*zoneRun).crash)
				if err == nil {
					err = c.restart(ctx, leader)
				}
				if err != nil {
					return err
				}
			}
		}
		b.reportZones(figures, roundTrip)
	}
	return nil
}

// zoneRound measures all rows except the pause once. The systems take turns.
func (b *bench) zoneRound(ctx context.Context, clusters []*zoneCluster, figures zoneFigures, places ...int) error {
	for _, work := range []zoneWork{(*zoneRun).acquires, (*zoneRun).handOvers, (*zoneRun).reads, (*zoneRun).commands} {
		for _, place := range places {
			for _, c := range clusters {
				if _, err := b.measureZone(ctx, c, figures, place, work); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

type zoneWork func(*zoneRun, context.Context) error

// measureZone runs work once, for at most startTimeout. It returns the index of the member that was the leader.
func (b *bench) measureZone(ctx context.Context, c *zoneCluster, figures zoneFigures, place int, work zoneWork) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	leader, err := c.leader(ctx)
	r := &zoneRun{zoneCluster: c, b: b, member: (leader + place) % clusterSize, place: place}
	r.record = func(row string, place int, figure float64) {
		key := zoneKey{c.roundTrip(), c.name, row, place}
		figures[key] = append(figures[key], figure)
	}
	if err == nil {
		err = work(r, ctx)
	}
	var wg sync.WaitGroup
	for _, client := range r.clients {
		wg.Go(client.close)
	}
	wg.Wait()
	if err != nil {
		return 0, fmt.Errorf("%s with a round trip of %v: %w", c.name, c.roundTrip(), err)
	}
	return leader, nil
}
