package main

import "testing"

func TestImportAndSwitchReportTheirGoals(t *testing.T) {
	requireJava(t)
	report := runScaledScenario(t, "zk-import,zk-switch", "0.002")
	checkGoal(t, report, "zk-import: time, large tree", "ZooKeeper's start")
	checkGoal(t, report, "zk-import: memory for each znode", "small tree")
	checkGoal(t, report, "zk-switch: lost sessions", "of 8")
}
