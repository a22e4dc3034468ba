//go:build linux

package faults

import (
	"sync"
	"testing"
)

// A phase is a part of a test that measures times. Such tests run as a group and pass through the phases
// together, so that they wait for time-outs at the same time, but never measure beside another test's flood.
type phase int

// The phases in their order. A test may leave out any but the first.
const (
	starting  phase = iota // the tests start their clusters
	flooding               // one test at a time uses all CPU time
	preparing              // the same, for a test whose time-outs begin with its flood
	waiting                // the tests wait for time-outs and use little CPU time
)

// measuring is the group of tests that have called runMeasured and have not ended. It holds all loadSlots.
var measuring = struct {
	changed *sync.Cond // its lock protects the other fields
	phases  map[*testing.T]phase
	flooder *testing.T // the test that floods the machine, or nil
}{changed: sync.NewCond(&sync.Mutex{}), phases: map[*testing.T]phase{}}

// runMeasured runs the test in parallel with others that call it, and with no other test. It returns in the
// phase starting. If the group has left that phase, it waits for the next group.
func runMeasured(t *testing.T) {
	t.Helper()
	t.Parallel()
	g := &measuring
	g.changed.L.Lock()
	defer g.changed.L.Unlock()
	for anyPhase(func(p phase) bool { return p > starting }) {
		g.changed.Wait()
	}
	if len(g.phases) == 0 {
		takeLoad(maxLoad)
	}
	g.phases[t] = starting
	t.Cleanup(func() { // runs after the members have exited
		g.changed.L.Lock()
		defer g.changed.L.Unlock()
		if g.flooder == t {
			g.flooder = nil
		}
		delete(g.phases, t)
		if len(g.phases) == 0 {
			releaseLoad(maxLoad)
		}
		g.changed.Broadcast()
	})
}

// enterPhase ends the current phase of a test that has called runMeasured. It waits until all tests of the
// group have ended the phases before next, and until no other test floods the machine.
func enterPhase(t *testing.T, next phase) {
	g := &measuring
	g.changed.L.Lock()
	defer g.changed.L.Unlock()
	if g.flooder == t {
		g.flooder = nil
	}
	g.phases[t] = next
	g.changed.Broadcast()
	for g.flooder != nil || anyPhase(func(p phase) bool { return p < next }) {
		g.changed.Wait()
	}
	if next != waiting {
		g.flooder = t
	}
}

// anyPhase reports whether the phase of any test in the group matches. The caller holds the group's lock.
func anyPhase(matches func(phase) bool) bool {
	for _, p := range measuring.phases {
		if matches(p) {
			return true
		}
	}
	return false
}
