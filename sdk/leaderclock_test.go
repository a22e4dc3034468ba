package sdk

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLeaderClockCountsFromARecentResponse(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name        string
		age, waited time.Duration
		gapEnd      time.Duration // after the leader's time in the response
		want        bool
	}{
		{"the gap has ended since the response", 500 * ms, 100 * ms, 400 * ms, true},
		{"the gap has ended only after the call began", 500 * ms, 100 * ms, 401 * ms, false},
		{"the call began before the response", 0, time.Hour, -time.Minute, false},
		{"the response is too old", leaderClockLifetime, 0, -time.Hour, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var c leaderClock
				leader := time.UnixMilli(1e12)
				c.set(leader)
				time.Sleep(test.age)
				if got := c.hadReached(leader.Add(test.gapEnd), func() time.Duration { return test.waited }); got != test.want {
					t.Errorf("hadReached = %t; want %t", got, test.want)
				}
			})
		})
	}
}
