package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const (
	memoryHolds   = 100_000
	memoryWorkers = 100
	memoryWatch   = 90 * time.Second // after the acquires; a member's memory still grows in the first minute
)

// memory measures a member's memory use with many holds: in a session for each worker, and in a session for each hold. It
// runs once, whatever -rounds says.
func (b *bench) memory(ctx context.Context) error {
	holds := b.scaleOps(memoryHolds, memoryWorkers)
	few, err := b.measureHolds(ctx, holds, true)
	if err != nil {
		return err
	}
	many, err := b.measureHolds(ctx, holds, false)
	if err != nil {
		return err
	}
	b.out.section(fmt.Sprintf("memory: resident memory of a member with %s holds over REST", formatNumber(float64(holds))))
	b.out.table("  \tafter the acquires\thighest in "+formatDuration(b.scaleTime(memoryWatch))+"\tof that, without mapped files",
		"  a session for each worker"+few, "  a session for each hold"+many)
	return nil
}

// measureHolds acquires the holds at a new member, and returns the cells of their row.
func (b *bench) measureHolds(ctx context.Context, holds int, shareSessions bool) (row string, err error) {
	ours, err := startLockkeeper(ctx, b, 1)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, ours.close()) }()
	member, ok := ours.servers[0].(*program)
	if !ok {
		return "", errors.New("the scenario measures the binary, so it does not work with -profile")
	}
	conns, queries := make([]*restConn, memoryWorkers), make([]string, memoryWorkers)
	for i := range conns {
		conns[i], queries[i] = newRESTConn(ours.address), "ttl="+httpTTL.String()
		defer conns[i].close()
		if shareSessions {
			session, err := conns[i].openSession(ctx, httpTTL)
			if err != nil {
				return "", err
			}
			queries[i] = "session=" + session
		}
	}
	_, err = runOps(ctx, memoryWorkers, holds, ours.cpu, func(ctx context.Context, worker, i int) error {
		path := fmt.Sprintf("/v1/locks/bench/held/%d-%d/acquire?%s", worker, i, queries[worker])
		return conns[worker].call(ctx, http.MethodPost, path, "", nil)
	})
	if err != nil {
		return "", err
	}
	return watchMemory(ctx, member, b.scaleTime(memoryWatch))
}

// watchMemory returns the cells with a member's memory now, and at its highest within the span.
func watchMemory(ctx context.Context, member *program, span time.Duration) (row string, err error) {
	var first, most footprint
	for end := time.Now().Add(span); err == nil && time.Now().Before(end); err = sleep(ctx, time.Second) {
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
	return fmt.Sprintf("\t%.0f MiB\t%.0f MiB\t%.0f MiB", first.memory, most.memory, most.anonymous), err
}
