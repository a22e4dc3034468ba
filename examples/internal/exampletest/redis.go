//go:build linux

package exampletest

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// Redis starts a Redis server and returns its URL. The server stops when the test ends.
func Redis(tb testing.TB) string {
	tb.Helper()
	skiptest.RequirePrograms(tb, "redis-server")
	port := freeport.Ports(tb, 1)[0]
	server := Start(tb, "redis-server", Command("redis-server", "--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--save", "", "--dir", tb.TempDir()))
	server.WaitFor(tb, "Ready to accept connections")
	return fmt.Sprintf("redis://127.0.0.1:%d", port)
}
