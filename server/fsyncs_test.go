package server

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

func TestMedianFsync(t *testing.T) {
	reading := func(counts ...uint64) (list []quorum.FsyncCount) {
		for i, atMost := range []time.Duration{time.Millisecond, 2 * time.Millisecond, 4 * time.Millisecond, time.Hour} {
			list = append(list, quorum.FsyncCount{AtMost: atMost, Count: counts[i]})
		}
		return list
	}
	for _, tt := range []struct {
		name          string
		before, after []quorum.FsyncCount
		want          time.Duration
	}{
		{"none yet", reading(0, 0, 0, 0), reading(0, 0, 0, 0), 0},
		{"too few", reading(5, 5, 5, 5), reading(24, 24, 24, 24), 0},
		{"all take up to a millisecond", reading(5, 5, 5, 5), reading(105, 105, 105, 105), 500 * time.Microsecond},
		{"most take two to four", reading(100, 100, 100, 100), reading(100, 120, 180, 200), 3 * time.Millisecond},
		{"most take longer than the last step", reading(0, 0, 0, 0), reading(0, 0, 10, 30), longestFsync},
		{"another number of steps", nil, reading(100, 100, 100, 100), 0},
	} {
		if got := medianBetween(tt.before, tt.after); got != tt.want {
			t.Errorf("%s: median = %v; want %v", tt.name, got, tt.want)
		}
	}
	var f fsyncs
	for range 2 * fsyncsKept {
		f.add(reading(1, 1, 1, 1))
	}
	if len(f.readings) != fsyncsKept || f.median != 0 {
		t.Errorf("%d readings, median %v; want %d, 0", len(f.readings), f.median, fsyncsKept)
	}
}
