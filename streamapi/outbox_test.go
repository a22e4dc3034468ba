package streamapi

import (
	"testing"
	"time"
)

func TestStreamsTickInTenGroups(t *testing.T) {
	const streams = 1000
	start, groups := time.Unix(1_800_000_000, 0), map[int64]int{}
	for i := range streams {
		now := start.Add(tickInterval * time.Duration(i) / streams)
		wait := untilNextTick(now)
		if wait <= tickInterval-tickAlignment || wait > tickInterval {
			t.Fatalf("stream %d waits for %v", i, wait)
		}
		groups[now.Add(wait).UnixNano()]++
	}
	if len(groups) != 10 {
		t.Errorf("the streams tick at %d times", len(groups))
	}
}
