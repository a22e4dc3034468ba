package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	crashInterval = 10 * time.Millisecond  // between the acquires of one client
	crashMargin   = 300 * time.Millisecond // of work before a crash, and after the recovery
	crashDrain    = 20 * time.Second       // after which a call without an answer counts as failed
)

// A crashWitness is a client that starts an acquire at each crashInterval, whether or not the earlier ones have ended.
type crashWitness struct {
	*zoneClient
	place int

	mu        sync.Mutex
	successes []time.Time // when they ended, in order
	newest    time.Time   // the latest start of an acquire that has succeeded
	failures  []error
}

func (w *crashWitness) acquire(ctx context.Context) error {
	begin := time.Now()
	err := w.take(ctx, fmt.Sprint("crash-", rand.Uint64()))
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.failures = append(w.failures, err)
		return err
	}
	w.successes = append(w.successes, time.Now())
	if begin.After(w.newest) {
		w.newest = begin
	}
	return nil
}

// awaitSuccess waits until an acquire has succeeded that started after now.
func (w *crashWitness) awaitSuccess(ctx context.Context, now time.Time) error {
	for {
		w.mu.Lock()
		done := w.newest.After(now)
		w.mu.Unlock()
		if done {
			return nil
		}
		if err := sleep(ctx, crashInterval); err != nil {
			return fmt.Errorf("no acquire succeeds after the crash: %w", err)
		}
	}
}

// pause returns the longest time between two successes, of which the second is after crashed.
func (w *crashWitness) pause(crashed time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := 1; i < len(w.successes); i++ {
		if w.successes[i].After(crashed) {
			longest = max(longest, w.successes[i].Sub(w.successes[i-1]))
		}
	}
	return longest
}

// witnesses connects a client to each member. The leader's client also knows the far members. etcd's has no client
// there: it would spread its calls over all members that it knows.
func (r *zoneRun) witnesses(ctx context.Context) (list []*crashWitness, err error) {
	for i := range clusterSize {
		w, endpoints := &crashWitness{place: atFollower}, r.endpoints(i)[:1]
		if i == r.member {
			if r.name == etcdName {
				continue
			}
			w.place, endpoints = atLeader, r.endpoints(i)
		}
		if w.zoneClient, err = r.connect(ctx, endpoints); err != nil {
			return nil, err
		}
		r.clients, list = append(r.clients, w.zoneClient), append(list, w)
		if err := w.acquire(ctx); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// crash kills the run's member, which must be the leader, and records the pauses of clients at all members.
func (r *zoneRun) crash(ctx context.Context) error {
	witnesses, err := r.witnesses(ctx)
	if err != nil {
		return err
	}
	calls, endCalls := context.WithCancel(ctx)
	defer endCalls()
	working, endWork := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for sleep(working, crashInterval) == nil {
			for _, w := range witnesses {
				wg.Go(func() { _ = w.acquire(calls) }) // w keeps the error
			}
		}
	})
	err = sleep(ctx, r.b.scaleTime(crashMargin+rand.N(crashMargin))) // at random, because heartbeats are periodic
	crashed := time.Now()
	err = errors.Join(err, r.servers[r.member].stop())
	exited := time.Now()
	for _, w := range witnesses {
		err = errors.Join(err, w.awaitSuccess(ctx, exited))
	}
	err = errors.Join(err, sleep(ctx, r.b.scaleTime(crashMargin)))
	endWork()
	for _, w := range witnesses {
		r.record(rowPause, w.place, milliseconds(w.pause(crashed)))
	}
	if r.name != lockkeeperName {
		endCalls() // etcd needs seconds to fail the calls that the leader has lost
		wg.Wait()
		return err
	}
	defer time.AfterFunc(crashDrain, endCalls).Stop()
	wg.Wait()
	for _, w := range witnesses {
		r.record(countCalls, atLeader, float64(len(w.successes)+len(w.failures)))
		r.record(countFailed, atLeader, float64(len(w.failures)))
		if len(w.failures) > 0 {
			r.b.logf("zones: %d calls of a Go client failed at a crash; the first: %v", len(w.failures), w.failures[0])
		}
	}
	return err
}
