package main

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

func TestImportAndSwitchReportTheirGoals(t *testing.T) {
	skiptest.RequirePrograms(t, "java", "javac")
	if _, err := classPath(); err != nil {
		skiptest.Skip(t, "%v", err)
	}
	t.Setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC") // saves CPU time; the figures do not matter
	report := runScaledScenario(t, "zk-import,zk-switch", "0.002")
	checkGoal(t, report, "zk-import: time, large tree", "ZooKeeper's start")
	checkGoal(t, report, "zk-import: memory for each znode", "small tree")
	checkGoal(t, report, "zk-switch: lost sessions", "of 8")
}
