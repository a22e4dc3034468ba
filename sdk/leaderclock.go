package sdk

import (
	"sync/atomic"
	"time"
)

// leaderClockLifetime limits the effect of drift, and of a correction of the leader's clock, on a leaderClock.
const leaderClockLifetime = time.Second

// A leaderClock estimates the leader's time from a recent response, so that a client with many jobs need not ask for each.
// The estimate is early by the time that the response took. The zero value has no estimate.
type leaderClock struct {
	last atomic.Pointer[leaderReading]
}

type leaderReading struct {
	leader   time.Time
	received time.Time // only its monotonic reading counts
}

// set notes the leader's time in a response that has just arrived.
func (c *leaderClock) set(leader time.Time) { c.last.Store(&leaderReading{leader, time.Now()}) }

// hadReached reports whether the leader's clock had reached t when a call began that has waited since.
// In any doubt it returns false.
func (c *leaderClock) hadReached(t time.Time, waited func() time.Duration) bool {
	last := c.last.Load()
	if last == nil {
		return false
	}
	age := time.Since(last.received)
	return age < leaderClockLifetime && !t.After(last.leader.Add(age-waited()))
}
