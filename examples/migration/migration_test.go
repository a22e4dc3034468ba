//go:build linux

package main

import (
	"database/sql"
	"regexp"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

// TestMigration starts three replicas. The first migrator is paused, the second killed, and the third completes
// the migration. The database refuses the next step of the first.
func TestMigration(t *testing.T) {
	address := exampletest.Postgres(t)
	member := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	replicas := map[*exampletest.Process]bool{}
	for _, name := range []string{"replica a", "replica b", "replica c"} {
		replicas[exampletest.Start(t, name, exampletest.Program(
			"LOCKKEEPER_ENDPOINTS="+member.URL(), "DATABASE_URL="+address+" idle_in_transaction_session_timeout=5s"))] = true
	}
	// migrator waits until one of the replicas has done a step and confirmed its hold for the next, and removes it from
	// them. Only the fence can then stop that step.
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
	paused.WaitFor(t, "another replica has taken over: .*stale")
	paused.WaitFor(t, "ready")

	db, err := sql.Open("pgx", address)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var wrong, done int
	if err := db.QueryRowContext(t.Context(), "SELECT (SELECT count(*) FROM products WHERE cents <> 500), (SELECT count(*) FROM schema_steps)").Scan(&wrong, &done); err != nil {
		t.Fatal(err)
	}
	if wrong > 0 || done != len(steps) {
		t.Errorf("%d prices are wrong after %d steps; want none after %d", wrong, done, len(steps))
	}
}
