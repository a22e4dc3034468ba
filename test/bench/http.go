package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	httpWorkers   = 64
	httpRoundTime = 2 * time.Second
	commandStarts = 10 // of each binary in a round
	gatewayName   = "etcd's gateway"
)

// An httpBuild is a member and a sidecar of one binary, with their figures.
type httpBuild struct {
	binary        string
	rest, sidecar *system

	memory, connections, commandStart []float64
}

// http compares REST and the sidecar at one member with etcd's HTTP gateway, and with the binaries of -others.
func (b *bench) http(ctx context.Context) (err error) {
	binaries, err := b.binaries(ctx)
	if err != nil {
		return err
	}
	gateway, err := startEtcd(ctx, b, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, gateway.close()) }()
	gateway.name, gateway.mutexes = gatewayName, httpMutexes(gateway.address, viaGateway)
	systems := []*system{gateway}
	var builds []*httpBuild
	for _, binary := range binaries {
		build, startErr := b.startHTTPBuild(ctx, binary)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, build.rest.close()) }()
		builds, systems = append(builds, build), append(systems, build.rest, build.sidecar)
	}

	loads := httpComparisons("http")
	for _, c := range loads {
		if err := c.run(ctx, b, systems...); err != nil {
			return err
		}
		c.report(b, systems...)
		c.compareRates(b, builds[0].rest, gateway)
		c.compareRates(b, builds[0].sidecar, gateway)
		for _, other := range builds[1:] {
			c.compareRates(b, builds[0].rest, other.rest)
			c.compareRates(b, builds[0].sidecar, other.sidecar)
		}
	}
	for range b.rounds {
		if err := b.measureCosts(ctx, loads[1], builds); err != nil {
			return err
		}
	}
	b.reportCosts(builds[0], builds[1:])
	return nil
}

// httpComparisons returns a scenario's comparisons with one worker and with many.
func httpComparisons(scenario string) []*comparison {
	list := []*comparison{
		{name: scenario + ", one worker", workers: 1, duration: httpRoundTime / 2},
		{name: fmt.Sprintf("%s, %d workers", scenario, httpWorkers), workers: httpWorkers, duration: httpRoundTime},
	}
	for _, c := range list {
		c.title = c.name + ": each worker has its own lock and connection; a sidecar's CPU time includes that of its member"
	}
	return list
}

// buildName returns the name of a binary in the report.
func (b *bench) buildName(binary string) string {
	if binary == b.binary {
		return lockkeeperName
	}
	return binary
}

// startHTTPBuild starts a member and a sidecar. Closing the system rest stops both.
func (b *bench) startHTTPBuild(ctx context.Context, binary string) (*httpBuild, error) {
	own := b.binary
	b.binary = binary
	rest, err := startLockkeeper(ctx, b, 1)
	b.binary = own
	if err != nil {
		return nil, err
	}
	s, address, err := startSidecar(ctx, b, binary, rest.address)
	if err != nil {
		return nil, errors.Join(err, rest.close())
	}
	rest.setup, rest.mutexes, rest.closers = "REST", httpMutexes(rest.address, viaSession), append(rest.closers, s.stop)
	sidecar := &system{setup: "sidecar", mutexes: httpMutexes(address, viaSidecar), servers: append(slices.Clone(rest.servers), s)}
	rest.name, sidecar.name = b.buildName(binary)+", REST", b.buildName(binary)+", sidecar"
	return &httpBuild{binary: binary, rest: rest, sidecar: sidecar}, nil
}

// measureCosts adds one round to the figures of each build.
func (b *bench) measureCosts(ctx context.Context, load *comparison, builds []*httpBuild) error {
	for _, build := range builds {
		memory, connections, err := b.sidecarCosts(ctx, load, build.binary, build.rest.address)
		if err != nil {
			return fmt.Errorf("%s: %w", build.sidecar.name, err)
		}
		build.memory, build.connections = append(build.memory, memory), append(build.connections, connections)
	}
	for _, build := range slices.Repeat(builds, b.scaleOps(commandStarts, 1)) {
		took, err := timeLockCommand(ctx, build.binary, []string{build.rest.address})
		if err != nil {
			return err
		}
		build.commandStart = append(build.commandStart, float64(took))
	}
	return nil
}

func (b *bench) reportCosts(ours *httpBuild, others []*httpBuild) {
	b.out.section("http: the sidecar and the command lock")
	add := func(row string, format func(float64) string, figures func(*httpBuild) []float64) {
		b.out.note("%s: %s", row, format(median(figures(ours))))
		for _, other := range others {
			b.out.addPairs("http: "+row, figures(ours), figures(other), "by "+other.binary, format)
		}
	}
	mebibytes := func(n float64) string { return fmt.Sprintf("%.1f MiB", n) }
	add("`lock` starts its command", formatNs, func(h *httpBuild) []float64 { return h.commandStart })
	add("an idle sidecar's memory", mebibytes, func(h *httpBuild) []float64 { return h.memory })
	add("a sidecar's connections", formatNumber, func(h *httpBuild) []float64 { return h.connections })
}
