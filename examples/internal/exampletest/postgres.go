//go:build linux

package exampletest

import (
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/postgrestest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// Postgres starts a PostgreSQL server until the test ends, and returns its connection string.
func Postgres(tb testing.TB) string {
	tb.Helper()
	server, err := postgrestest.Start()
	if errors.Is(err, postgrestest.ErrMissing) {
		skiptest.Skip(tb, "%v", err)
	}
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := server.Stop(); err != nil {
			tb.Error(err)
		}
	})
	return server.Address()
}
