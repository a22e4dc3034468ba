//go:build linux

// Package sidecar checks that two sidecars never both report to lead when applications, sidecars, members
// or the network fail. All of them are real processes.
package sidecar

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

func TestMain(m *testing.M) {
	clustertest.Main(m)
}
