//go:build linux

// Package faults tests the service with real member processes while processes die, pause and restart, the
// network is cut, clients misbehave, or the disk is full. The tests log their measurements.
package faults

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) {
	setParallelism()
	clustertest.Main(m)
}
