package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

const (
	footprintCycles = 1_000_000
	footprintSteps  = 40 // measurements of memory and disk use
)

// A footprint is the memory and disk use of a member, in MiB.
type footprint struct{ memory, anonymous, disk float64 }

func (f footprint) row(name string) string {
	return fmt.Sprintf("  %s\t%.0f MiB\t%.0f MiB\t%.0f MiB", name, f.memory, f.anonymous, f.disk)
}

// footprint measures the memory and disk use of the lockkeeper binary during a million cycles. Then it kills the member,
// and measures its next start. It runs once, whatever -rounds says.
func (b *bench) footprint(ctx context.Context) error {
	if err := b.buildBinary(ctx); err != nil {
		return err
	}
	p, err := freePorts()
	if err != nil {
		return err
	}
	cfg := childConfig{Name: memberName, Dir: b.newDir("footprint"), Ports: p}
	server, address, err := startMember(ctx, b.binary, cfg)
	if err != nil {
		return err
	}
	member := server.(*program)
	if err := errors.Join(b.measureFootprint(ctx, member, address, filepath.Join(cfg.Dir, "data")), member.kill()); err != nil {
		return err
	}
	begin := time.Now()
	if server, _, err = startMember(ctx, b.binary, cfg); err != nil {
		return err
	}
	b.out.note("start after SIGKILL: %s", formatDuration(time.Since(begin)))
	return server.stop()
}

// measureFootprint runs the cycles at a member whose data directory is dir, and reports its footprint.
func (b *bench) measureFootprint(ctx context.Context, member *program, address, dir string) (err error) {
	measure := func() (f footprint, err error) {
		disk, err := diskUsage(dir)
		if err == nil {
			f.memory, f.anonymous, err = processMemory(member.cmd.Process.Pid)
		}
		f.disk = float64(disk) / (1 << 20)
		return f, err
	}
	empty, err := measure()
	if err != nil {
		return err
	}
	client, err := dial(ctx, address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeClient(client)) }()
	var mutexes []mutex
	for _, name := range newLocksComparison("").lockNames() {
		mutexes = append(mutexes, newSDKMutex(client.Mutex(name)))
	}
	cycle := func(ctx context.Context, worker, _ int) error {
		if err := mutexes[worker].Lock(ctx); err != nil {
			return err
		}
		return mutexes[worker].Unlock(ctx)
	}
	var all result
	var last, most footprint
	for range footprintSteps {
		r, err := runOps(ctx, lockWorkers, b.scaleOps(footprintCycles/footprintSteps, lockWorkers), member.cpu, cycle)
		if err == nil {
			last, err = measure()
		}
		if err != nil {
			return err
		}
		all.ops, all.wall, all.cpu = all.ops+r.ops, all.wall+r.wall, all.cpu+r.cpu
		most = footprint{max(most.memory, last.memory), max(most.anonymous, last.anonymous), max(most.disk, last.disk)}
	}
	b.out.section(fmt.Sprintf("footprint: %s cycles by %d workers with a lock each; %s cycles/s, %s of the member's CPU time each",
		formatNumber(float64(all.ops)), lockWorkers, formatNumber(all.rate()), formatDuration(all.cpuPerOp())))
	b.out.table("  \tresident memory\twithout mapped files\tdisk", empty.row("new member"), last.row("after the cycles"), most.row("highest"))
	return nil
}
