package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/sdk"
)

const (
	changedNodes      = 100_000
	checkpointAfter   = 10 * time.Second // long enough to create changedNodes first, except on a busy machine
	maxDelayFactor    = 16               // a busy machine may need up to this many times checkpointAfter
	checkpointWatched = 10 * time.Second // from the start of the checkpoint; it needs a few seconds
	recoveryLoad      = 5 * time.Second
	pausesShown       = 3 // longest pauses in the report
)

// storage measures how long a checkpoint delays other requests, and how long a member needs to answer again after
// it was killed at full load.
func (b *bench) storage(ctx context.Context) error {
	if err := b.checkpointPause(ctx); err != nil {
		return err
	}
	return b.recovery(ctx)
}

// errLateCreates means that the checkpoint began before all znodes were created.
var errLateCreates = errors.New("creating the znodes took longer than the time until the checkpoint")

// checkpointPause measures the pause that a checkpoint causes. If the machine is too busy to create the znodes before
// the checkpoint, checkpointPause tries again with twice the delay.
func (b *bench) checkpointPause(ctx context.Context) error {
	after := max(b.scaleTime(checkpointAfter), 3*settleTime)
	for latest := maxDelayFactor * after; ; after *= 2 {
		if err := b.checkpointPauseAfter(ctx, after); !errors.Is(err, errLateCreates) || after >= latest {
			return err
		}
	}
}

// checkpointPauseAfter creates 100,000 znodes. Then one caller creates and deletes a znode in a loop, before and during
// a checkpoint. In a checkpoint, the leader writes all changed znodes to etcd's keys. The parameter after is the delay
// from opening the store to the checkpoint.
func (b *bench) checkpointPauseAfter(ctx context.Context, after time.Duration) (err error) {
	c, err := openQuorum(ctx, b.newDir("checkpoint"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	started := time.Now()
	c.checkpointEvery = after
	if err := c.openStore(ctx); err != nil {
		return err
	}
	n := b.scaleOps(changedNodes, lockWorkers)
	if _, err := runOps(ctx, lockWorkers, n, ownCPU, func(ctx context.Context, caller, i int) error {
		r := createRequest(fmt.Sprintf("/checkpoint/%03d/%06d", caller, i), make([]byte, smallBytes))
		r.Ops[0].Parents = true
		return c.do(ctx, r)
	}); err != nil {
		return err
	}
	probe := func(until time.Time) (longest []time.Duration, err error) {
		for time.Now().Before(until) && err == nil {
			begin := time.Now()
			if err = c.do(ctx, createRequest("/probe", nil)); err == nil {
				err = c.do(ctx, &znode.Request{Ops: []znode.Op{{Kind: znode.OpDelete, Path: "/probe", Version: -1}}})
			}
			longest = append(longest, time.Since(begin))
		}
		slices.Sort(longest)
		slices.Reverse(longest)
		return longest[:min(len(longest), pausesShown)], err
	}
	if err := sleep(ctx, b.scaleTime(settleTime)); err != nil {
		return err
	}
	before, err := probe(started.Add(c.checkpointEvery - settleTime))
	if err != nil {
		return err
	}
	if len(before) == 0 {
		return errLateCreates
	}
	during, err := probe(time.Now().Add(settleTime + b.scaleTime(checkpointWatched)))
	if err != nil {
		return err
	}
	b.out.section("storage: one caller creates and deletes a znode in a loop")
	b.out.note("longest times before a checkpoint of %s changed znodes: %v; during it: %v", formatNumber(float64(n)), before, during)
	return nil
}

// recovery kills a member at full load and starts it again. It measures the time from that start until the member
// is ready.
func (b *bench) recovery(ctx context.Context) error {
	if err := b.buildBinary(ctx); err != nil {
		return err
	}
	p, err := freePorts()
	if err != nil {
		return err
	}
	cfg := childConfig{Name: memberName, Dir: b.newDir("recovery"), Ports: p}
	server, address, err := startMember(ctx, b.binary, cfg)
	if err != nil {
		return err
	}
	client, err := sdk.Dial(ctx, []string{"http://" + address}, sdk.WithGrace(0)) // its close must not delay the restart
	if err != nil {
		return errors.Join(err, server.stop())
	}
	program, ok := server.(*program)
	if !ok {
		return errors.New("the member is not a program of its own")
	}
	load, stop := context.WithCancel(ctx)
	defer stop()
	var workers sync.WaitGroup
	for i := range lockWorkers {
		m := client.Session().Mutex(fmt.Sprintf("recovery/%d", i))
		workers.Go(func() {
			for load.Err() == nil {
				if h, err := m.Lock(load); err == nil {
					_ = h.Unlock(load) // fails once the member is dead
				}
			}
		})
	}
	slept := sleep(ctx, b.scaleTime(recoveryLoad))
	err = errors.Join(slept, program.kill()) // while the workers acquire and release
	stop()
	workers.Wait()
	closing, cancel := context.WithCancel(ctx)
	cancel()
	_ = client.Close(closing) // no member can answer
	if err != nil {
		return err
	}
	begin := time.Now()
	if server, _, err = startMember(ctx, b.binary, cfg); err != nil {
		return err
	}
	took := time.Since(begin)
	b.out.section(fmt.Sprintf("storage: a member is killed after %s of acquires and releases by %d workers, and started again", b.scaleTime(recoveryLoad), lockWorkers))
	b.out.note("ready again after %s", formatDuration(took))
	return server.stop()
}
