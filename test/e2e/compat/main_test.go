//go:build linux

// Package compat checks that this version is compatible with the releases. It opens the data of each, and its members work
// together with those of the last. Programs, commands and configurations that were written for the last release still work.
package compat

import (
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

const module = "github.com/lockkeeper/lockkeeper"

var sourceTree = filepath.Join("..", "..", "..")

func TestMain(m *testing.M) {
	if !drivertest.RunGo() {
		clustertest.Main(m)
	}
}
