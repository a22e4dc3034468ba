package main

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestTypeScriptIsComparedWithRedlock(t *testing.T) {
	skiptest.RequirePrograms(t, "redis-server", "node", "npm")
	report := runScaledScenario(t, "typescript", "0.05")
	checkRatio(t, report, "typescript, hot: hand-overs", "Redis with redlock, retry after 1ms")
	checkRatio(t, report, "typescript, locks: cycles", "Redis with redlock")
	checkFigures(t, report, "typescript, locks: the client's CPU time for a cycle: #, # by Redis with redlock")
}
