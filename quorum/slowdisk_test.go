package quorum

import (
	"testing"
	"time"
)

func TestSlowRun(t *testing.T) {
	const fast, slow = 5 * time.Millisecond, 800 * time.Millisecond
	for _, test := range []struct {
		name     string
		readings [][]time.Duration // the fsyncs before each
		want     bool              // after the last
	}{
		{"two slow fsyncs", [][]time.Duration{{fast}, {slow}, {}, {slow}}, true},
		{"two slow fsyncs in one reading", [][]time.Duration{{fast}, {slow, slow}}, true},
		{"one slow fsync", [][]time.Duration{{fast}, {slow}, {}}, false},
		{"a fast fsync in between", [][]time.Duration{{fast}, {slow}, {fast}, {slow}}, false},
		{"slow fsyncs before the member led", [][]time.Duration{{slow, slow}, {slow}}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			var run slowRun
			var totals fsyncTotals
			got := false
			for _, fsyncs := range test.readings {
				for _, took := range fsyncs {
					totals = fsyncTotals{totals.count + 1, totals.sum + took}
				}
				_, got = run.add(totals)
			}
			if got != test.want {
				t.Errorf("slow = %v; want %v", got, test.want)
			}
		})
	}
}
