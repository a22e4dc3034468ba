//go:build linux

package fencesql

import (
	"errors"
	"sync"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver "pgx"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/postgrestest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// testTimeout limits each wait of a test.
const testTimeout = poll.Timeout

// shared is the PostgreSQL server that all tests use. The first test that needs it starts it.
var shared struct {
	once sync.Once
	p    *postgrestest.Server
	err  error
}

// postgresAddress returns the data source name of the shared server. If PostgreSQL is not installed, it skips
// the test, or fails it in CI.
func postgresAddress(tb testing.TB) string {
	tb.Helper()
	shared.once.Do(func() { shared.p, shared.err = postgrestest.Start() })
	switch {
	case errors.Is(shared.err, postgrestest.ErrMissing):
		skiptest.Skip(tb, "%v", shared.err)
	case shared.err != nil:
		tb.Fatal(shared.err)
	}
	return shared.p.Address()
}
