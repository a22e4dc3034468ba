package main

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

func TestPythonReportsItsGoals(t *testing.T) {
	skiptest.RequirePrograms(t, "python3", "redis-server")
	report := runScaledScenario(t, "python", "0.05")
	checkGoal(t, report, "python, hot: hand-overs", "Redis with redis-py |")
	checkGoal(t, report, "python, hot: hand-overs", "retry after 1ms")
	checkGoal(t, report, "python, locks: cycles", "Redis with redis-py")
}
