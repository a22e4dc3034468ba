package main

import "testing"

func TestImportAndSwitchReportTheirGoals(t *testing.T) {
	requireJava(t)
	report := runScaledScenario(t, "zk-import,zk-switch", "0.002")
	for _, step := range []string{"import", "start", "a follower's start", "all three"} {
		checkGoal(t, report, "zk-import: "+step+", large tree", "ZooKeeper's start")
	}
	checkGoal(t, report, "zk-import: restore, time for each znode", "small tree")
	checkGoal(t, report, "zk-import: memory for each znode", "small tree")
	checkGoal(t, report, "zk-switch: lost sessions", "of 8")
}
