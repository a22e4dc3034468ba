package stream

import (
	"testing"
	"time"
)

// After a stall, all streams wake at the same time. They must return to their groups.
func TestStreamsTickInTenGroups(t *testing.T) {
	const streams = 1000
	start, groups := time.Unix(1_800_000_000, 0), map[time.Duration]int{}
	now := start.Add(time.Hour + 30*time.Millisecond)
	for i := range streams {
		s := &stream{started: start.Add(tickInterval * time.Duration(i) / streams)}
		wait := s.untilNextTick(now)
		if wait <= 0 || wait > tickInterval {
			t.Fatalf("stream %d waits for %v", i, wait)
		}
		if next := s.untilNextTick(now.Add(wait)); next != tickInterval {
			t.Fatalf("after a punctual tick, stream %d waits for %v", i, next)
		}
		groups[wait]++
	}
	if len(groups) != 10 {
		t.Errorf("the streams tick at %d times", len(groups))
	}
}
