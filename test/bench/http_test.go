package main

import (
	"io"
	"regexp"
	"strings"
	"testing"
)

func TestHTTPComparesWithTheGatewayAndAnotherBuild(t *testing.T) {
	other := otherBinary(t)
	report := runScaledScenario(t, "http", "0.02", "-others", other)
	for _, way := range []string{"REST", "sidecar"} {
		for _, load := range []string{"one worker", "64 workers"} {
			checkRatio(t, report, "http, "+load+", "+way+": cycles", gatewayName)
			checkRatio(t, report, "http, "+load+", "+way+": cycles", other+", "+way)
		}
	}
	byOther := ` by ` + regexp.QuoteMeta(other) + ` \| # \|`
	checkFigures(t, report, `starts its command \| # \| #`+byOther)
	checkFigures(t, report, `memory \| # MiB \| # MiB`+byOther)
	checkFigures(t, report, `sidecar's connections \| # \| #`+byOther)
}

func TestHTTPTLSComparesWithAnotherBuild(t *testing.T) {
	report := runScaledScenario(t, "http-tls", "0.02", "-others", otherBinary(t))
	if n := strings.Count(report, "divided by those of other"); n != 2 {
		t.Errorf("the report has %d comparisons; want 2:\n%s", n, report)
	}
}

func TestHTTPZonesDelaysEachSystem(t *testing.T) {
	other := otherBinary(t)
	report := runScaledScenario(t, "http-zones", "0.02", "-round-trips", "20ms", "-others", other)
	const cell = ` \**#\** / \**#\** ms \(\S+ / \S+\) \|`
	for _, row := range []string{rowRESTAcquire, rowSidecarAcquire, rowREST} {
		for _, ms := range checkFigures(t, report, row+` \|`+cell+cell) {
			if ms < 20 {
				t.Errorf("%s took %g ms; want at least a round trip:\n%s", row, ms, report)
			}
		}
		checkFigures(t, report, row+` at a follower \| # \| # by `+regexp.QuoteMeta(other)+` \| # \|`)
	}
	checkFigures(t, report, rowSidecarAcquire+` at the leader \| # \| # over REST \| # \|`)
	checkFigures(t, report, rowREST+` at the leader \| # \| 20.0ms for a round trip \| # \|`)
}

func TestFsyncDelayReachesEachServer(t *testing.T) {
	const delay = 0.02 // seconds
	report := runScaledScenario(t, "http", "0.02", "-fsync-delay", "20ms")
	// The first table is that of one worker, and its third figure is the median time of a cycle.
	for _, pattern := range []string{"fsync of 4 KiB #", gatewayName + ` \d+ \S+ #`, `Lockkeeper, REST \d+ \S+ #`} {
		if took := checkFigures(t, report, pattern)[0]; took < delay {
			t.Errorf("%q has %g s; want at least %g:\n%s", pattern, took, delay, report)
		}
	}
}

func TestNegativeFsyncDelayIsRejected(t *testing.T) {
	err := run(t.Context(), []string{"-run", "builds", "-dir", t.TempDir(), "-fsync-delay", "-1ms"}, nil, io.Discard, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "-fsync-delay") {
		t.Errorf("run = %v; want an error that names the flag", err)
	}
}
