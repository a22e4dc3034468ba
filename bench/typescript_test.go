package main

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

func TestTypeScriptIsComparedWithRedlock(t *testing.T) {
	skiptest.RequirePrograms(t, "redis-server", "node", "npm")
	report := runScaledScenario(t, "typescript", "0.05")
	checkGoal(t, report, "typescript, hot: hand-overs", "redlock, retry after 1ms")
	checkGoal(t, report, "typescript, locks: cycles", "redlock")
	checkGoal(t, report, "typescript, locks: the client's CPU time for a cycle", "redlock")
}
