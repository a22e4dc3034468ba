//go:build linux

package fencesql

import (
	"log"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// A suite runs the tests and then stops the shared PostgreSQL.
type suite struct{ tests *testing.M }

func (r suite) Run() int {
	code := r.tests.Run()
	if shared.p != nil {
		if err := shared.p.Stop(); err != nil {
			log.Print(err)
			code = max(code, 1)
		}
	}
	return code
}

func TestMain(m *testing.M) {
	if os.Getenv(endpointVariable) != "" {
		m.Run() // the parent process checks the result
		return
	}
	goleak.VerifyTestMain(suite{m})
}
