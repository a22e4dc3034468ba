//go:build linux

package fencesql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// stoppedTTL is the TTL of the holders that the test stops.
const stoppedTTL = 2 * time.Second

// The SQL statements of the holders. A write replaces the previous value.
const (
	upsertStatement = "INSERT INTO stopped (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value"
	selectStatement = "SELECT value FROM stopped WHERE name = $1"
)

// A writeMethod writes value to the database and returns the database's error. It calls reached at the point
// where the test stops the holder.
type writeMethod func(ctx context.Context, db *sql.DB, name string, token sdk.Token, value string, reached func()) error

// writeMethods are the ways to write that the test compares. After reached, none of them checks the hold
// again: in practice, a process can always be stopped between its last check and its write.
var writeMethods = map[string]writeMethod{
	"without a fence": func(ctx context.Context, db *sql.DB, name string, _ sdk.Token, value string, reached func()) error {
		reached()
		_, err := db.ExecContext(ctx, upsertStatement, name, value)
		return err
	},
	"Tx": func(ctx context.Context, db *sql.DB, name string, token sdk.Token, value string, reached func()) error {
		reached()
		return fence.Tx(ctx, db, name, token, func(tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, upsertStatement, name, value)
			return err
		})
	},
	"Exec": func(ctx context.Context, db *sql.DB, name string, token sdk.Token, value string, reached func()) error {
		reached()
		_, err := fence.Exec(ctx, db, name, token, upsertStatement, []any{name, value})
		return err
	},
	"Guard": func(ctx context.Context, db *sql.DB, name string, token sdk.Token, value string, reached func()) error {
		reached()
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer func() { _ = tx.Rollback() }()
		if err := fence.Guard(ctx, tx, name, token); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, upsertStatement, name, value); err != nil {
			return err
		}
		return tx.Commit()
	},
	// Stops while the transaction has locked the fence's row. The database then aborts the transaction, so
	// that the next holder does not wait for it.
	"inside Tx": func(ctx context.Context, db *sql.DB, name string, token sdk.Token, value string, reached func()) error {
		return fence.Tx(ctx, db, name, token, func(tx *sql.Tx) error {
			if _, err := tx.ExecContext(ctx, "SET LOCAL idle_in_transaction_session_timeout = '1s'"); err != nil {
				return err
			}
			reached()
			_, err := tx.ExecContext(ctx, upsertStatement, name, value)
			return err
		})
	},
}

// TestStoppedHolder stops the processes of several holders with SIGSTOP right before they write to
// PostgreSQL. The next holders get the locks and write, then the old ones continue. Without a fence, the late
// write overwrites the newer one. With a fence, the database rejects it.
func TestStoppedHolder(t *testing.T) {
	d := openPostgres(t)
	if _, err := d.ExecContext(t.Context(), "CREATE TABLE IF NOT EXISTS stopped (name text PRIMARY KEY, value text)"); err != nil {
		t.Fatal(err)
	}
	s := clustertest.Start(t, 1, clustertest.Options{})
	client := dial(t, s.Endpoints()[0])
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	// The database outlives the cluster, and a new cluster begins with low tokens again.
	nameOf := func(method string) string { return d.name + "/" + method }
	children := map[string]*childtest.Child{}
	tokens := map[string]sdk.Token{}
	for _, method := range slices.Sorted(maps.Keys(writeMethods)) {
		children[method] = childtest.Run(t, "TestStoppedHolderChild",
			endpointVariable+"="+s.Endpoints()[0], databaseVariable+"="+postgresAddress(t), methodVariable+"="+method,
			nameVariable+"="+nameOf(method))
	}
	for method, c := range children {
		var token sdk.Token
		c.Scan(t, "writes with %d", &token)
		tokens[method] = token
	}
	for _, c := range children {
		c.Signal(t, syscall.SIGSTOP)
	}
	for method := range children {
		next, err := client.Mutex(method).Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if next.Token() <= tokens[method] {
			t.Errorf("%s: the next holder got token %d, the previous one %d; want a higher one", method, next.Token(), tokens[method])
		}
		write := writeMethods[method]
		if method == "inside Tx" {
			write = writeMethods["Tx"]
		}
		if err := write(ctx, d.DB, nameOf(method), next.Token(), "the next", func() {}); err != nil {
			t.Fatalf("%s: the next holder's write: %v", method, err)
		}
	}
	for method, c := range children {
		c.Release(t) // it reads this after SIGCONT
		c.Signal(t, syscall.SIGCONT)
		var outcome string
		c.Scan(t, "%s", &outcome)
		c.Wait(t)
		wantOutcome, wantValue := "stale", "the next"
		switch method {
		case "without a fence":
			wantOutcome, wantValue = "written", "the late one"
		case "inside Tx":
			wantOutcome = "ended"
		}
		var value string
		if err := d.QueryRowContext(ctx, selectStatement, nameOf(method)).Scan(&value); err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: the late write: %s; the value is from %s", method, outcome, value)
		if outcome != wantOutcome || value != wantValue {
			t.Errorf("%s: the late write: %s, value %q; want %s, value %q", method, outcome, value, wantOutcome, wantValue)
		}
	}
}

// TestStoppedHolderChild is the holder's process, not a test of its own.
func TestStoppedHolderChild(t *testing.T) {
	endpoint := os.Getenv(endpointVariable)
	if endpoint == "" {
		t.Skip("runs only as a child of TestStoppedHolder")
	}
	method := os.Getenv(methodVariable)
	db, err := sql.Open("pgx", os.Getenv(databaseVariable))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	hold, err := dial(t, endpoint, sdk.WithTTL(stoppedTTL)).Mutex(method).Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	err = writeMethods[method](ctx, db, os.Getenv(nameVariable), hold.Token(), "the late one", func() {
		if err := hold.Err(); err != nil {
			t.Errorf("the holder lost the lock before it was stopped: %v", err)
		}
		childtest.SendToParent("writes with %d", hold.Token())
		childtest.WaitForParent()
	})
	switch {
	case err == nil:
		childtest.SendToParent("written")
	case errors.Is(err, sdk.ErrStaleToken):
		childtest.SendToParent("stale")
	default:
		fmt.Fprintln(t.Output(), err)
		childtest.SendToParent("ended")
	}
}

// The environment variables that make this test binary a holder in TestStoppedHolderChild.
const (
	endpointVariable = "FENCESQL_CHILD_ENDPOINT"
	databaseVariable = "FENCESQL_CHILD_DATABASE"
	methodVariable   = "FENCESQL_CHILD_METHOD"
	nameVariable     = "FENCESQL_CHILD_NAME"
)

// dial returns a client that is closed at the end of the test. Its session may have expired by then.
func dial(t *testing.T, endpoint string, opts ...sdk.Option) *sdk.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	client, err := sdk.Dial(ctx, []string{endpoint}, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		_ = client.Close(ctx)
	})
	return client
}
