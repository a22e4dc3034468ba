//go:build linux

// Package operations tests the tasks of operators on running clusters: membership changes, restarts,
// snapshots, lost disks and maintenance. The members and the commands are real processes.
package operations

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

func TestMain(m *testing.M) {
	if !drivertest.RunGo() {
		clustertest.Main(m)
	}
}
