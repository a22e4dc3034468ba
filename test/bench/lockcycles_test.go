package main

import (
	"context"
	"errors"
	"testing"
	"time"
)

// A chanMutex is a lock within this process. Its capacity is the number of workers that can hold it.
type chanMutex chan struct{}

func (p chanMutex) Lock(context.Context) error   { p <- struct{}{}; return nil }
func (p chanMutex) Unlock(context.Context) error { <-p; return nil }

func noCPU() time.Duration { return 0 }

func TestHotLockCountsOnlyHandOvers(t *testing.T) {
	for _, test := range []struct {
		name       string
		workers    int
		hot        bool
		handedOver bool // whether the workers can hand the lock over
	}{
		{"one worker cannot hand over a hot lock", 1, true, false},
		{"two workers hand over a hot lock", 2, true, true},
		{"every cycle of a worker's own lock counts", 1, false, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			shared := make(chanMutex, 1)
			mutexes := make([]mutex, test.workers)
			for i := range mutexes {
				mutexes[i] = shared
			}
			l, err := runLockCycles(t.Context(), mutexes, 50*time.Millisecond, noCPU, cycleLatency, test.hot)
			if test.handedOver && (err != nil || l.ops == 0) {
				t.Errorf("runLockCycles counted %d operations, error %v; want some", l.ops, err)
			}
			if !test.handedOver && (l.ops > 1 || l.reacquired == 0) { // the first acquire counts as a hand-over
				t.Errorf("runLockCycles counted %d hand-overs and %d acquires by the previous holder; want at most one hand-over", l.ops, l.reacquired)
			}
		})
	}
}

func TestTwoHoldersOfAHotLockAreAnError(t *testing.T) {
	wide := make(chanMutex, 2) // two workers can hold it
	_, err := runLockCycles(t.Context(), []mutex{wide, wide, wide}, time.Minute, noCPU, cycleLatency, true)
	if !errors.Is(err, errTwoHolders) {
		t.Errorf("runLockCycles with a broken lock = %v; want %v", err, errTwoHolders)
	}
}

func TestLockCyclesEndWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cause := errors.New("cancelled by the test")
	cancel(cause)
	if _, err := runLockCycles(ctx, []mutex{make(chanMutex, 1)}, time.Minute, noCPU, cycleLatency, false); !errors.Is(err, cause) {
		t.Errorf("runLockCycles with a cancelled context = %v; want %v", err, cause)
	}
}
