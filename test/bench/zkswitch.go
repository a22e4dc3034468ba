package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const switchHolders = 8

//go:embed testdata/Holders.java
var holdersSource []byte

// A switchRun has the times from the signal that stops ZooKeeper to the end of each step.
type switchRun struct {
	stopped, imported, ready time.Duration
	first, last              time.Duration // reconnect of a holder, which has then read its znode
	lost                     int           // holders
}

// zkSwitch replaces three servers of Apache ZooKeeper by three members, as docs/cluster/migration.md describes.
func (b *bench) zkSwitch(ctx context.Context) error {
	if err := b.buildBinary(ctx); err != nil {
		return err
	}
	znodes := b.scaleOps(importSmall, importDirectory)
	var last series
	var rows []string
	lost := 0
	for round := range min(b.rounds, importRounds) {
		r, err := b.measureSwitch(ctx, znodes)
		if err != nil {
			return err
		}
		last.rounds, lost = append(last.rounds, result{ops: 1, wall: r.last}), lost+r.lost
		rows = append(rows, fmt.Sprintf("  %d\t%s\t%s\t%s\t%s\t%s", round+1,
			formatDuration(r.stopped), formatDuration(r.imported), formatDuration(r.ready), formatDuration(r.first), formatDuration(r.last)))
		b.logf("zk-switch, round %d: the last holder has reconnected after %s", round+1, formatDuration(r.last))
	}
	b.out.section(fmt.Sprintf("zk-switch: three servers on this machine, %s znodes, %d Curator holders with sessions of %v; times since ZooKeeper's SIGTERM",
		formatNumber(float64(znodes)), switchHolders, zkTimeout))
	b.out.table("  round\tstopped\timported\trestored and ready\tfirst reconnect\tlast reconnect", rows...)
	b.out.note("from ZooKeeper's stop to the last reconnect: %s in the median round", formatDuration(medianTime(last)))
	b.out.note("sessions lost: %d of %d", lost, switchHolders*len(rows))
	return nil
}

func (b *bench) measureSwitch(ctx context.Context, znodes int) (r switchRun, err error) {
	apache, err := startApacheZooKeeper(ctx, b, 3)
	if err != nil {
		return r, err
	}
	holders, err := b.startHolders(ctx, apache.addresses, znodes)
	if err != nil {
		return r, errors.Join(err, apache.close())
	}
	ours := &system{}
	defer func() { err = errors.Join(err, holders.stop(), ours.close()) }()

	begin := time.Now()
	if err := apache.close(); err != nil {
		return r, err
	}
	r.stopped = time.Since(begin)
	file := b.newDir("snapshot")
	if _, err := b.runBinary(ctx, append([]string{"import", "zookeeper", "--out", file}, apacheDirs(apache)...)...); err != nil {
		return r, err
	}
	r.imported = time.Since(begin)
	if err := b.restoreMembers(ctx, ours, file, apache.addresses); err != nil {
		return r, err
	}
	r.ready = time.Since(begin)
	for i := range switchHolders {
		line, err := holders.readLine()
		if err != nil {
			return r, err
		}
		if r.last = time.Since(begin); i == 0 {
			r.first = r.last
		}
		if line != "kept\n" {
			r.lost++
		}
	}
	return r, nil
}

// startHolders fills ZooKeeper, starts Holders.java, and waits until it holds its locks. The caller must stop it.
func (b *bench) startHolders(ctx context.Context, addresses []string, znodes int) (*program, error) {
	path, err := classPath()
	if err != nil {
		return nil, err
	}
	if _, err := fillZooKeeper(ctx, addresses[0], znodes); err != nil {
		return nil, err
	}
	dir := b.newDir("holders")
	source := filepath.Join(dir, "Holders.java")
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(source, holdersSource, 0o644)); err != nil {
		return nil, err
	}
	p, err := startProgram(ctx, dir, "java", "-Dzookeeper.sasl.client=false", "-cp", path, source,
		strings.Join(addresses, ","), fmt.Sprint(zkTimeout.Milliseconds()), fmt.Sprint(switchHolders))
	if err != nil {
		return nil, err
	}
	if _, err := p.readLine(); err != nil {
		return nil, errors.Join(err, p.stop())
	}
	return p, nil
}

// restoreMembers restores and starts a member for each of ZooKeeper's addresses, all at the same time.
func (b *bench) restoreMembers(ctx context.Context, ours *system, file string, addresses []string) error {
	configs, err := memberConfigs("member", b.newDir("lockkeeper"), len(addresses))
	if err != nil {
		return err
	}
	for i, address := range addresses {
		configs[i].ServeZooKeeper, configs[i].Ports.ZooKeeper = true, int(netip.MustParseAddrPort(address).Port())
	}
	return b.restoreCluster(ctx, ours, file, configs)
}
