// Command migration is an application whose replicas start at the same time. One of them migrates the schema of
// their PostgreSQL database. The others wait for it.
package main

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver "pgx"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
)

// steps change the schema, each once and in this order.
var steps = []string{
	"CREATE TABLE products AS SELECT id, 5 AS price FROM generate_series(1, 1000) AS id",
	"UPDATE products SET price = price * 100", // from euros to cents; run twice, this would ruin the prices
	"ALTER TABLE products RENAME price TO cents",
}

// A step's pause and its transaction together take less than the lock-delay. For longer steps, raise lockDelay and txTimeout.
const (
	lockDelay = 5 * time.Second
	pause     = time.Second // lets standby databases catch up before a step's transaction
	txTimeout = 3 * time.Second
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	if err := migrateOnce(ctx, db); err != nil {
		log.Fatal(err)
	}
	log.Print("ready")
	<-ctx.Done() // your application serves its users here
}

// migrateOnce returns when the schema is up to date. Only the replica with the lock changes it.
func migrateOnce(ctx context.Context, db *sql.DB) error {
	client, err := sdk.Dial(ctx, strings.Split(os.Getenv("LOCKKEEPER_ENDPOINTS"), ","), sdk.WithTTL(5*time.Second))
	if err != nil {
		return err
	}
	defer client.Close(ctx)
	lock := client.Mutex("products/schema", sdk.WithLockDelay(lockDelay))
	for {
		err := lock.Do(ctx, func(ctx context.Context, token sdk.Token) error {
			return migrate(ctx, db, token)
		})
		if !errors.Is(err, sdk.ErrStaleToken) && !errors.Is(err, sdk.ErrLost) {
			return err
		}
		log.Print("another replica has taken over: ", err)
	}
}

// migrate runs the steps that are missing, and confirms the hold before each. ctx ends if the lock is lost.
func migrate(ctx context.Context, db *sql.DB, token sdk.Token) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	version, err := readVersion(ctx, db, token)
	if err != nil {
		return err
	}
	for ; version < len(steps); version++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		log.Printf("step %d of %d begins", version+1, len(steps))
		time.Sleep(pause) //nolint:forbidigo // part of the step, which is completed once it has begun
		if err := runStep(ctx, db, token, version); err != nil {
			return err
		}
		log.Printf("step %d of %d is done, with token %d", version+1, len(steps), token)
	}
	return nil
}

// readVersion returns the number of steps that are done. It creates the tables that record them, if they are missing.
func readVersion(ctx context.Context, db *sql.DB, token sdk.Token) (version int, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), txTimeout)
	defer cancel()
	if err := fence.CreateTable(ctx, db); err != nil {
		return 0, err
	}
	err = fence.Tx(ctx, db, "products/schema", token, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS schema_steps (step int, token bigint)"); err != nil {
			return err
		}
		return tx.QueryRowContext(ctx, "SELECT count(*) FROM schema_steps").Scan(&version)
	})
	return version, err
}

// runStep runs steps[i] in a transaction that first checks the token, so that PostgreSQL refuses a migrator that was
// paused while another one took over. Only txTimeout cancels it, because the lock-delay lets a begun step finish.
func runStep(ctx context.Context, db *sql.DB, token sdk.Token, i int) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), txTimeout)
	defer cancel()
	return fence.Tx(ctx, db, "products/schema", token, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, steps[i]); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "INSERT INTO schema_steps VALUES ($1, $2)", i+1, int64(token))
		return err
	})
}
