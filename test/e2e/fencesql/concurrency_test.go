//go:build linux

package fencesql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
)

// TestConcurrentTokensCommitInAscendingOrder runs transactions with many tokens concurrently on one fence.
// At each isolation level, the tokens of the committed transactions must be in ascending order.
func TestConcurrentTokensCommitInAscendingOrder(t *testing.T) {
	levels := []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable}
	for _, level := range levels {
		t.Run("PostgreSQL, "+level.String(), func(t *testing.T) {
			d := openPostgres(t)
			d.opts = append(d.opts, fence.WithTxOptions(&sql.TxOptions{Isolation: level}))
			raceForFence(t, d)
		})
	}
	t.Run("SQLite", func(t *testing.T) { raceForFence(t, openSQLite(t)) })
}

func raceForFence(t *testing.T, d *database) {
	const writers, writes = 8, 20
	var done, stale, again atomic.Int64
	var wg sync.WaitGroup
	for n := range writers {
		wg.Go(func() {
			for k := range writes {
				token := sdk.Token(1 + k*writers + n)
				err := fence.Tx(t.Context(), d.DB, d.name, token, d.insertToken(t, token), d.opts...)
				switch e, _ := errors.AsType[*pgconn.PgError](err); {
				case err == nil:
					done.Add(1)
				case errors.Is(err, sdk.ErrStaleToken):
					stale.Add(1)
				case e != nil && e.Code == "40001": // serialization_failure; package fence documents it
					again.Add(1)
				default:
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	got := d.tokens(t)
	if !slices.IsSorted(got) || int64(len(got)) != done.Load() || len(got) < 2 {
		t.Errorf("the committed tokens are %v; want %d tokens in ascending order", got, done.Load())
	}
	t.Logf("%d committed, %d had a stale token, %d failed to serialize", done.Load(), stale.Load(), again.Load())
}

// TestSecondTransactionWaitsForTheFirst holds one transaction between its check and its commit. The fence's
// row lock must make a second transaction wait, and then check its token against the result of the first.
func TestSecondTransactionWaitsForTheFirst(t *testing.T) {
	failure := errors.New("rolled back by the test")
	for _, tt := range []struct {
		name          string
		first, second sdk.Token
		end           error // result of the first transaction
		want          error // result of the second transaction
	}{
		{"a newer token after an older one", 7, 8, nil, nil},
		{"an older token after a newer one", 8, 7, nil, sdk.ErrStaleToken},
		{"an older token after a newer one that is rolled back", 8, 7, failure, nil},
	} {
		for _, known := range []bool{false, true} { // whether the fence's row exists already
			t.Run(fmt.Sprintf("%s, existing row: %v", tt.name, known), func(t *testing.T) {
				d := openPostgres(t)
				if known {
					if err := fence.Tx(t.Context(), d.DB, d.name, 5, func(*sql.Tx) error { return nil }, d.opts...); err != nil {
						t.Fatal(err)
					}
				}
				inside, end := make(chan struct{}), make(chan struct{})
				var wg sync.WaitGroup
				defer wg.Wait()
				wg.Go(func() {
					err := fence.Tx(t.Context(), d.DB, d.name, tt.first, func(tx *sql.Tx) error {
						close(inside)
						<-end
						return errors.Join(d.insertToken(t, tt.first)(tx), tt.end)
					}, d.opts...)
					if !errors.Is(err, tt.end) {
						t.Errorf("the first transaction returned %v; want %v", err, tt.end)
					}
				})
				<-inside
				second := make(chan error, 1)
				wg.Go(func() {
					second <- fence.Tx(t.Context(), d.DB, d.name, tt.second, d.insertToken(t, tt.second), d.opts...)
				})
				waitForBlockedTransaction(t, d)
				close(end)
				if err := <-second; !errors.Is(err, tt.want) {
					t.Errorf("the second transaction returned %v; want %v", err, tt.want)
				}
			})
		}
	}
}

// waitForBlockedTransaction waits until a transaction of this database waits for a lock of another one.
func waitForBlockedTransaction(t *testing.T, d *database) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		var n int
		err := d.QueryRowContext(ctx, "SELECT count(*) FROM pg_locks WHERE NOT granted").Scan(&n)
		if err != nil {
			t.Error(err)
			return
		}
		if n > 0 {
			return
		}
		<-tick.C
	}
}
