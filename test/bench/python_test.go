package main

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestPythonIsComparedWithRedisPy(t *testing.T) {
	skiptest.RequirePrograms(t, "python3", "redis-server")
	report := runScaledScenario(t, "python", "0.05")
	checkRatio(t, report, "python, hot: hand-overs", "Redis with redis-py")
	checkRatio(t, report, "python, hot: hand-overs", "Redis with redis-py, retry after 1ms")
	checkRatio(t, report, "python, locks: cycles", "Redis with redis-py")
}
