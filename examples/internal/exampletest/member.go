//go:build linux

package exampletest

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// Member starts a member that grants a TTL of at most 10 seconds. A client with default settings keeps its grace of 5 seconds
// there, and a takeover takes half of the usual time.
func Member(tb testing.TB) *clustertest.Member {
	tb.Helper()
	return clustertest.Start(tb, 1, clustertest.Options{Flags: []string{"--max-ttl", "10s"}}).Members[0]
}
