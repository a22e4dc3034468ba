package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	memoryHolds = 100_000
	memoryWatch = 2 * time.Minute // after the acquires; a checkpoint and the removal of directories fall into this time
)

// memory measures a member's memory use with many holds: all in one session, and each in its own. It runs once, whatever
// -rounds says.
func (b *bench) memory(ctx context.Context) error {
	holds := b.scaleOps(memoryHolds, keepStreams)
	var rows []string
	for _, layout := range []struct {
		name     string
		sessions int
	}{{"one session for each stream", keepStreams}, {"a session for each hold", holds}} {
		row, err := b.measureHolds(ctx, layout.sessions, holds)
		if err != nil {
			return fmt.Errorf("%s: %w", layout.name, err)
		}
		rows = append(rows, "  "+layout.name+row)
	}
	b.out.section(fmt.Sprintf("memory: resident memory of a member with %s holds on %d streams", formatNumber(float64(holds)), keepStreams))
	b.out.table("  \tafter the acquires\thighest in "+formatDuration(b.scaleTime(memoryWatch))+"\tof that, without mapped files", rows...)
	return nil
}

// measureHolds lets the sessions acquire the holds at a new member, and returns the cells of their row.
func (b *bench) measureHolds(ctx context.Context, sessions, holds int) (row string, err error) {
	ours, err := startLockkeeper(ctx, b, 1)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, ours.close()) }()
	pool, _, err := openSessionPool(ctx, ours.address, keepStreams, sessions)
	if err != nil {
		return "", err
	}
	ours.closers = append(ours.closers, pool.close)
	_, err = runOps(ctx, keepStreams, holds, ours.cpu, func(ctx context.Context, caller, i int) error {
		number := i*keepStreams + caller
		_, err := pool.sessions[number%sessions].Mutex(fmt.Sprint("bench/held/", number)).Lock(ctx)
		return err
	})
	if err != nil {
		return "", err
	}
	member, ok := ours.servers[0].(*program)
	if !ok {
		return "", errors.New("the scenario measures the binary, so it does not work with -profile")
	}
	var first, most footprint
	for end := time.Now().Add(b.scaleTime(memoryWatch)); err == nil && time.Now().Before(end); err = sleep(ctx, time.Second) {
		var now footprint
		if now.memory, now.anonymous, err = processMemory(member.cmd.Process.Pid); err != nil {
			return "", err
		}
		if first.memory == 0 {
			first = now
		}
		if now.memory > most.memory {
			most = now
		}
	}
	_, lost := pool.lost()
	return fmt.Sprintf("\t%.0f MiB\t%.0f MiB\t%.0f MiB", first.memory, most.memory, most.anonymous), errors.Join(err, lost)
}
