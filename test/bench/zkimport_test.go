package main

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestImportAndSwitchReportEachStep(t *testing.T) {
	requireJava(t)
	report := runScaledScenario(t, "zk-import,zk-switch", "0.002")
	f := checkFigures(t, report, `2,000 \d+ MiB \d+ MiB # # # # # # # MiB # MiB`)
	if sum, all := f[0]+f[1]+f[2], f[3]; math.Abs(sum/all-1) > 0.02 {
		t.Errorf("import, restore and start take %g s, but all three %g s", sum, all)
	}
	checkFigures(t, report, "to the last reconnect: #")
	checkFigures(t, report, "sessions lost: 0 of 8")
}

func TestImportIsComparedWithZooKeeperAndTheSmallTree(t *testing.T) {
	took := func(seconds time.Duration) (s series) {
		addTime(&s, seconds*time.Second)
		return s
	}
	small := importCost{
		znodes: 100, imports: took(1), restores: took(2), starts: took(2), all: took(5), followerStarts: took(3),
		apache: took(1), ourPeak: 100, apachePeak: 100,
	}
	large := importCost{
		znodes: 1000, imports: took(10), restores: took(10), starts: took(40), all: took(60), followerStarts: took(45),
		apache: took(20), ourPeak: 600, apachePeak: 800,
	}
	b := &bench{out: newReport("", 1)}
	b.reportImportRatios(small, large)
	for step, want := range map[string][]float64{
		"import": {0.5, 1}, "restore": {0.5, 0.5}, "start": {2, 2}, "all three": {3, 1.2}, "a follower's start": {2.25, 1.5},
		"peak memory of the import": {0.75, 0.6},
	} {
		if got := checkFigures(t, b.out.text.String(), `\n `+step+" # #"); !slices.Equal(got, want) {
			t.Errorf("the ratios of %q are %v; want %v", step, got, want)
		}
	}
}
