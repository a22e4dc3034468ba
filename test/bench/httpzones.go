package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// With rowREST, these are the rows of the scenario http-zones.
const (
	rowRESTAcquire    = "an acquire over REST"
	rowSidecarAcquire = "an acquire through the sidecar"
)

// httpZones compares REST and the sidecar with etcd's HTTP gateway, and with the binaries of -others, in the network of zones.
func (b *bench) httpZones(ctx context.Context) (err error) {
	binaries, err := b.binaries(ctx)
	if err != nil {
		return err
	}
	if len(slices.Compact(slices.Sorted(slices.Values(binaries)))) < len(binaries) { // the figures are stored by path
		return errors.New("-others: a binary is given twice; to compare it with itself, give a copy")
	}
	var n network
	_, etcd, _ := b.zoneClusters(&n)
	clusters := []*zoneCluster{etcd}
	for _, binary := range binaries {
		clusters = append(clusters, lockkeeperInZones(&n, binary))
	}
	for _, c := range clusters {
		defer func() { err = errors.Join(err, c.close()) }()
		if err := c.startAll(ctx, b); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		if c != etcd {
			c.name = b.buildName(c.binary) // only now, because the members are named after their cluster
		}
	}
	figures := zoneFigures{}
	for _, roundTrip := range b.roundTrips {
		n.setRoundTrip(roundTrip)
		for round := range b.rounds {
			b.logf("http-zones, %v, round %d", roundTrip, round+1)
			for _, place := range []int{atLeader, atFollower} {
				for _, c := range clusters {
					if _, err := b.measureZone(ctx, c, figures, place, (*zoneRun).overHTTP); err != nil {
						return err
					}
				}
			}
			clusters = append(clusters[1:], clusters[0])
		}
		b.reportHTTPZones(figures, roundTrip, binaries[1:])
	}
	return nil
}

// overHTTP measures each row of http-zones once.
func (r *zoneRun) overHTTP(ctx context.Context) error {
	member := r.endpoints(r.member)[0]
	if r.name == etcdName {
		return errors.Join(r.httpAcquires(ctx, rowRESTAcquire, member, viaGateway), r.httpHandOvers(ctx, viaGateway))
	}
	sidecar, address, err := startSidecar(ctx, r.b, r.binary, member)
	if err != nil {
		return err
	}
	return errors.Join(r.httpAcquires(ctx, rowRESTAcquire, member, viaSession), r.httpAcquires(ctx, rowSidecarAcquire, address, viaSidecar),
		sidecar.stop(), r.httpHandOvers(ctx, viaOneShotSession))
}

func (r *zoneRun) httpAcquires(ctx context.Context, row, address string, recipe httpRecipe) error {
	mutexes, err := httpMutexes(address, recipe)(ctx, []string{"single"})
	if err != nil {
		return err
	}
	return r.recordMedian(row, func() (time.Duration, error) { return timeAcquire(ctx, mutexes[0]) })
}

func (r *zoneRun) httpHandOvers(ctx context.Context, recipe httpRecipe) error {
	mutexes, err := httpMutexes(r.endpoints(r.member)[0], recipe)(ctx, slices.Repeat([]string{"hot"}, zoneWaiters))
	if err != nil {
		return err
	}
	return r.recordHandOver(ctx, rowREST, func(i int) mutex { return mutexes[i] })
}

// reportHTTPZones adds a Markdown table with the figures of one round trip, and their ratios.
func (b *bench) reportHTTPZones(f zoneFigures, roundTrip time.Duration, others []string) {
	rounds := func(system, row string, place int) []float64 {
		if system == etcdName && row == rowSidecarAcquire { // etcd has no sidecar
			row = rowRESTAcquire
		}
		return f[zoneKey{roundTrip, system, row, place}]
	}
	medians := func(system, row string) []float64 {
		return []float64{median(rounds(system, row, atLeader)), median(rounds(system, row, atFollower))}
	}
	rows := []string{rowRESTAcquire, rowSidecarAcquire, rowREST}
	b.out.section("http-zones: medians for clients at the leader / at a follower, in round trips in parentheses; etcd is bold where it is ahead")
	fmt.Fprintf(&b.out.text, "\n| round trip of %g ms | Lockkeeper | %s |\n| --- | --- | --- |\n", milliseconds(roundTrip), gatewayName)
	for _, row := range rows {
		ours, theirs := medians(lockkeeperName, row), medians(etcdName, row)
		fmt.Fprintf(&b.out.text, "| %s | %s | %s |\n", row, zoneCell(row, roundTrip, ours, ours), zoneCell(row, roundTrip, theirs, ours))
	}

	format := func(ms float64) string { return formatNs(ms * float64(time.Millisecond)) }
	for place, at := range []string{atLeader: "at the leader", atFollower: "at a follower"} {
		compare := func(row string, theirs []float64, baseline string) {
			b.out.addPairs(fmt.Sprintf("http-zones, %v: %s %s", roundTrip, row, at), rounds(lockkeeperName, row, place), theirs, baseline, format)
		}
		compare(rowSidecarAcquire, rounds(lockkeeperName, rowRESTAcquire, place), "over REST")
		compare(rowREST, slices.Repeat([]float64{milliseconds(roundTrip)}, b.rounds), "for a round trip")
		for _, other := range others {
			for _, row := range rows {
				compare(row, rounds(other, row, place), "by "+other)
			}
		}
	}
}
