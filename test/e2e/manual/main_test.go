//go:build linux

// Package manual runs the examples of the README and the manual that work under a lock. Their work must never run
// without the lock, they must hide no failure, and they must leave no lock behind.
package manual

import (
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) {
	if signal.Ignored(syscall.SIGHUP) { // under nohup; the programs would inherit that, and Java could not handle the signal
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	clustertest.Main(m)
}
