package openfiles

import (
	"net"

	"github.com/lockkeeper/lockkeeper/internal/network/idleconn"
)

// A Gate admits the connections of one HTTP listener to a [Budget]. It is safe for concurrent use.
type Gate struct {
	budget  *Budget
	idle    idleconn.Set
	onEvict func()

	conns, longLived quota // beyond the budget
}

// NewGate returns a gate for a listener. If the listener is for operators, it has [OperatorConns] further connections. The
// gate calls onEvict whenever it has closed an idle connection for a new one.
func (b *Budget) NewGate(forOperators bool, onEvict func()) *Gate {
	g := &Gate{budget: b, onEvict: onEvict}
	if forOperators {
		g.conns.limit, g.longLived.limit = OperatorConns, OperatorConns/2
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gates = append(b.gates, g)
	return g
}

// Admit returns conn as a connection that counts until it is closed. The server must report its states to
// [idleconn.SetState]. If the budget is full, Admit closes an idle connection of any listener. If there is none, it returns
// false, and the caller must refuse conn.
func (g *Gate) Admit(conn net.Conn) (_ net.Conn, ok bool) {
	q := g.takeConn()
	if q == nil {
		return nil, false
	}
	return g.idle.TrackUntilClose(conn, q.release), true
}

// takeConn returns the quota in which it has counted a new connection, or nil.
func (g *Gate) takeConn() *quota {
	b := g.budget
	for {
		if q := takeFirst(&b.conns, &g.conns); q != nil {
			return q
		}
		if !g.CloseIdle() { // a listener's own idle connections go first
			break
		}
		b.refused.Store(false)
	}
	if b.takeFromIdle() {
		return &b.conns
	}
	return nil
}

// CloseIdle closes the listener's connection that has been idle longest; see [idleconn.Set.CloseOldest].
func (g *Gate) CloseIdle() bool {
	closed := g.idle.CloseOldest()
	if closed {
		g.onEvict()
	}
	return closed
}

// TakeLongLived counts an admitted connection as long-lived, until the caller calls release once. It returns false if
// long-lived connections have used up their part.
func (g *Gate) TakeLongLived() (release func(), ok bool) {
	q := takeFirst(&g.budget.longLived, &g.longLived)
	if q == nil {
		return nil, false
	}
	return q.release, true
}

// takeFirst counts one unit in the first quota that is not full, and returns that quota. It returns nil if all are full.
func takeFirst(quotas ...*quota) *quota {
	for _, q := range quotas {
		if q.take() {
			return q
		}
	}
	return nil
}
