//go:build linux

package main

import (
	"database/sql"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

const ordersEach = 4

// A shop has the servers of a test.
type shop struct {
	db        *sql.DB
	endpoint  string
	rabbitMQ  string
	variables []string // of a consumer
}

func openShop(t *testing.T) *shop {
	t.Helper()
	address, rabbitMQ := exampletest.Postgres(t), exampletest.RabbitMQ(t)
	db, err := sql.Open("pgx", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	schema, err := os.ReadFile("schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), string(schema)); err != nil {
		t.Fatal(err)
	}
	member := exampletest.Member(t)
	return &shop{db, member.URL(), rabbitMQ, []string{
		"LOCKKEEPER_ENDPOINTS=" + member.URL(), "DATABASE_URL=" + address + " idle_in_transaction_session_timeout=5s", "RABBITMQ_URL=" + rabbitMQ,
	}}
}

func (s *shop) publish(t *testing.T) {
	t.Helper()
	if err := publish(t.Context(), s.rabbitMQ, ordersEach); err != nil {
		t.Fatal(err)
	}
}

func (s *shop) start(t *testing.T, name string) *exampletest.Process {
	t.Helper()
	return exampletest.Start(t, name, exampletest.Program(s.variables...))
}

// TestConsumer starts three consumers. The first is paused while it packs an order, and the second is killed. The third
// handles the remaining orders. The first gives up its order, and PostgreSQL would refuse it.
func TestConsumer(t *testing.T) {
	s := openShop(t)
	s.publish(t)
	paused := s.start(t, "consumer a")
	paused.WaitFor(t, "packing ann-2")
	paused.Pause(t)
	killed := s.start(t, "consumer b")
	killed.WaitFor(t, "packing ann-3")
	killed.Kill(t)
	last := s.start(t, "consumer c")
	last.WaitFor(t, "packing ann-4")
	paused.Resume(t)
	paused.WaitFor(t, "ann: (?s:.*)lost")
	s.checkOrder(t)
	if err := ship(t.Context(), s.db, "ann", "ann-5", 1); !errors.Is(err, sdk.ErrStaleToken) {
		t.Errorf("a late write with an old token: %v; want ErrStaleToken", err)
	}
}

// TestForcedReleaseKeepsTheOrder takes the lock from a consumer that is still packing an order. The next consumer must
// not receive later orders meanwhile.
func TestForcedReleaseKeepsTheOrder(t *testing.T) {
	s := openShop(t)
	locks, err := sdk.Dial(t.Context(), []string{s.endpoint})
	if err != nil {
		t.Fatal(err)
	}
	defer locks.Close(t.Context())
	slow := s.start(t, "consumer a")
	slow.WaitFor(t, "ann: consuming")
	next := s.start(t, "consumer b")
	clustertest.Eventually(t, clustertest.WaitTimeout, "consumer b waits for the lock", func() bool {
		queue, err := locks.Queue(t.Context(), "orders/ann")
		return err == nil && queue.Total == 2
	})
	s.publish(t)
	slow.WaitFor(t, "packing ann-2")
	if err := locks.ForceRelease(t.Context(), "orders/ann", 0, "too slow"); err != nil {
		t.Fatal(err)
	}
	next.WaitFor(t, "ann: consuming")
	slow.Pause(t) // if it still has ann-2, the next consumer overtakes it
	s.checkOrder(t)
}

// checkOrder waits until all orders are shipped, and checks the sequence of each customer's orders.
func (s *shop) checkOrder(t *testing.T) {
	t.Helper()
	var shipped []string
	clustertest.Eventually(t, clustertest.WaitTimeout, "all orders are shipped", func() bool {
		rows, err := s.db.QueryContext(t.Context(), "SELECT message FROM shipped ORDER BY number")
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
