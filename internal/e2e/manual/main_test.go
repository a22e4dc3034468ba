//go:build linux

// Package manual runs the examples of the README and the manual that work under a lock. Their work must never run
// without the lock, they must hide no failure, and they must leave no lock behind.
package manual

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

func TestMain(m *testing.M) {
	clustertest.Main(m)
}
