package openfiles

import (
	"math"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/idleconn"
)

func TestBudgetOfALimit(t *testing.T) {
	for limit, want := range map[uint64]int{200: 50, 1024: 768, 65536: 65280, math.MaxUint64: math.MaxInt32 - Reserve} {
		if got := ForClients(limit); got != want {
			t.Errorf("ForClients(%d) = %d; want %d", limit, got, want)
		}
	}
	for n, want := range map[int]int{1: 1, 2: 1, 10: 9, 11: 9, 768: 691, 10000: 9000} {
		if got := LongLivedPart(n); got != want {
			t.Errorf("LongLivedPart(%d) = %d; want %d", n, got, want)
		}
	}
}

// admitAll returns the connections that a gate admits until it refuses one.
func admitAll(g *Gate) (conns []net.Conn) {
	for {
		accepted, _ := net.Pipe()
		conn, ok := g.Admit(accepted)
		if !ok {
			return conns
		}
		idleconn.SetState(conn, http.StateActive)
		conns = append(conns, conn)
	}
}

// takeAll returns how often take succeeds.
func takeAll(take func() (func(), bool)) int {
	for n := 0; ; n++ {
		if _, ok := take(); !ok {
			return n
		}
	}
}

func TestEachListenerForOperatorsHasItsOwnPartOfTheReserve(t *testing.T) {
	b := NewBudget(20)
	if n := takeAll(b.AdmitLongLived); n != 18 {
		t.Errorf("%d long-lived connections; want 18", n)
	}
	clients := b.NewGate(false, func() {})
	if conns, longLived := len(admitAll(clients)), takeAll(clients.TakeLongLived); conns != 2 || longLived != 0 {
		t.Errorf("clients get %d connections, %d long-lived; want 2 and 0", conns, longLived)
	}
	for range 2 {
		g := b.NewGate(true, func() {})
		if conns, longLived := len(admitAll(g)), takeAll(g.TakeLongLived); conns != OperatorConns || longLived != OperatorConns/2 {
			t.Errorf("operators get %d connections, %d long-lived; want %d and half as many", conns, longLived, OperatorConns)
		}
	}
}

func TestConnectionThatIsClosedTwiceMakesRoomForOne(t *testing.T) {
	b := NewBudget(3)
	g := b.NewGate(false, func() {})
	conn := admitAll(g)[0]
	if !b.Crowded() {
		t.Error("the budget is not crowded after a refusal")
	}
	conn.Close()
	conn.Close()
	if b.Crowded() {
		t.Error("the budget is crowded although it has room")
	}
	if n := len(admitAll(g)); n != 1 {
		t.Errorf("%d further connections; want 1", n)
	}
}

func TestIdleConnectionMakesRoomForAnyListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, evicted := NewBudget(10), 0
		conns := admitAll(b.NewGate(false, func() { evicted++ }))
		other := b.NewGate(false, func() {})
		for i, admit := range []func() int{
			func() int { return takeAll(b.AdmitLongLived) },
			func() int { return len(admitAll(other)) },
		} {
			idleconn.SetState(conns[i], http.StateIdle)
			if n := admit(); n != 0 {
				t.Errorf("%d connections replace one that was just used", n)
			}
			time.Sleep(idleconn.After)
			if n := admit(); n != 1 || evicted != i+1 {
				t.Errorf("%d connections are admitted, and %d evicted; want 1 and %d", n, evicted, i+1)
			}
		}
	})
}
