package clock

import (
	"testing"
	"time"
)

func TestWallClockCountsSuspendsAndNeverGoesBack(t *testing.T) {
	c := &wallClock{start: 1000}
	for _, step := range []struct {
		event                 string
		monotonic, wall, want time.Duration
	}{
		{"both clocks run", 10, 10, 1010},
		{"the machine is suspended for 100", 20, 120, 1120},
		{"the wall clock is set back by 50", 30, 80, 1130},
		{"a suspend of 70 follows, of which that hides 50", 40, 160, 1160},
	} {
		if got := c.at(step.monotonic, step.wall); got != step.want {
			t.Errorf("%s: the clock reads %d; want %d", step.event, got, step.want)
		}
	}
}

func TestWallClockStartsFarFromZero(t *testing.T) {
	if got := newWallClock()(); got < 24*time.Hour {
		t.Errorf("a new clock reads %v; want the time since 1970", got)
	}
}
