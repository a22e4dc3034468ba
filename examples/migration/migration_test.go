//go:build linux

package main

import (
	"database/sql"
	"errors"
	"regexp"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

// TestMigration starts three replicas. The first migrator is paused, the second killed, and the third completes
// the migration. The first gives up its next step, and the database would refuse it.
func TestMigration(t *testing.T) {
	address := exampletest.Postgres(t)
	member := exampletest.Member(t)
	replicas := map[*exampletest.Process]bool{}
	for _, name := range []string{"replica a", "replica b", "replica c"} {
		replicas[exampletest.Start(t, name, exampletest.Program(
			"LOCKKEEPER_ENDPOINTS="+member.URL(), "DATABASE_URL="+address+" idle_in_transaction_session_timeout=5s"))] = true
	}
	// migrator waits until one of the replicas has done a step and begun the next, and removes it from them.
	inSecondStep := regexp.MustCompile(`(?s)is done.*begins`)
	migrator := func() (found *exampletest.Process) {
		clustertest.Eventually(t, clustertest.WaitTimeout, "a replica migrates", func() bool {
			for p := range replicas {
				if inSecondStep.MatchString(p.Output()) {
					found = p
				}
			}
			return found != nil
		})
		delete(replicas, found)
		return found
	}

	paused := migrator()
	paused.Pause(t)
	migrator().Kill(t)
	for p := range replicas {
		p.WaitFor(t, "ready")
	}
	paused.Resume(t)
	paused.WaitFor(t, "another replica has taken over")
	paused.WaitFor(t, "ready")

	db, err := sql.Open("pgx", address)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := runStep(t.Context(), db, 1, 1); !errors.Is(err, sdk.ErrStaleToken) {
		t.Errorf("a late step with an old token: %v; want ErrStaleToken", err)
	}
	var wrong, done int
	if err := db.QueryRowContext(t.Context(), "SELECT (SELECT count(*) FROM products WHERE cents <> 500), (SELECT count(*) FROM schema_steps)").Scan(&wrong, &done); err != nil {
		t.Fatal(err)
	}
	if wrong > 0 || done != len(steps) {
		t.Errorf("%d prices are wrong after %d steps; want none after %d", wrong, done, len(steps))
	}
}
