//go:build linux

package main

import (
	"database/sql"
	"os"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

// TestConsumer starts three consumers. The first is paused while it packs an order, and the second is killed. The third
// handles the remaining orders. PostgreSQL refuses the order of the first.
func TestConsumer(t *testing.T) {
	const ordersEach = 4
	address, rabbitMQ := exampletest.Postgres(t), exampletest.RabbitMQ(t)
	db, err := sql.Open("pgx", address)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	schema, err := os.ReadFile("schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), string(schema)); err != nil {
		t.Fatal(err)
	}
	if err := publish(t.Context(), rabbitMQ, ordersEach); err != nil {
		t.Fatal(err)
	}
	member := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	start := func(name string) *exampletest.Process {
		return exampletest.Start(t, name, exampletest.Program("LOCKKEEPER_ENDPOINTS="+member.URL(), "DATABASE_URL="+address+" idle_in_transaction_session_timeout=5s", "RABBITMQ_URL="+rabbitMQ))
	}

	paused := start("consumer a")
	paused.WaitFor(t, "packing ann-2")
	paused.Pause(t)
	killed := start("consumer b")
	killed.WaitFor(t, "packing ann-3")
	killed.Kill(t)
	last := start("consumer c")
	last.WaitFor(t, "packing ann-4")
	paused.Resume(t)
	paused.WaitFor(t, "ann: .*stale")

	var shipped []string
	clustertest.Eventually(t, clustertest.WaitTimeout, "all orders are shipped", func() bool {
		rows, err := db.QueryContext(t.Context(), "SELECT message FROM shipped ORDER BY number")
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		shipped = nil
		for rows.Next() {
			var message string
			if err := rows.Scan(&message); err != nil {
				t.Fatal(err)
			}
			shipped = append(shipped, message)
		}
		return len(shipped) == ordersEach*len(customers)
	})
	for _, customer := range customers {
		var own []string
		for _, message := range shipped {
			if strings.HasPrefix(message, customer) {
				own = append(own, message[len(customer):])
			}
		}
		if got := strings.Join(own, ""); got != "-1-2-3-4" {
			t.Errorf("the orders of %s were shipped in the order %s", customer, got)
		}
	}
}
