package main

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestCrowdsOfAllClientsAreCompared(t *testing.T) {
	skiptest.RequirePrograms(t, "python3", "node", "npm")
	report := runScaledScenario(t, "crowd", "0.02")
	for _, workers := range []string{"goroutines", "Python tasks", "TypeScript promises"} {
		checkRatio(t, report, "crowd, 180 "+workers+": hand-overs", "18 "+workers)
	}
}
