// Package openfiles keeps the connections of a member's clients from using up its file descriptors. Etcd exits if it
// cannot open a file.
//
// All clients' listeners share one [Budget], which leaves [Reserve] descriptors to the rest of the process. A connection is
// long-lived while it carries a stream, a ZooKeeper session or a waiting request. Long-lived connections leave a tenth of
// the budget to short requests, such as keepalives and releases. HTTP listeners use the budget through a [Gate].
package openfiles

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// Reserve is the number of descriptors outside the budget. Etcd and the connections between members can use 150 of
	// them, besides those of MaxRejections and OperatorConns.
	Reserve = 256

	// MaxRejections is the number of refused connections that may stay open for a response.
	MaxRejections = 64

	// OperatorConns is the number of connections that the admin socket, and the status listener, can each open beyond the
	// budget. Half as many can be long-lived.
	OperatorConns = 16
)

// ForClients returns the size of the budget for a limit of open files. With a very low limit, the reserve shrinks.
func ForClients(limit uint64) int {
	n := int(min(limit, math.MaxInt32))
	return max(n-Reserve, n/4)
}

// LongLivedPart returns how many of n connections may be long-lived: all but a tenth, and at least one.
func LongLivedPart(n int) int { return max(1, n-1-(n-1)/10) }

// A Budget counts the connections of clients. It is safe for concurrent use.
type Budget struct {
	conns, longLived quota
	refused          atomic.Bool // the last connection that found the budget full was refused
	refusals         atomic.Int64

	mu    sync.Mutex
	gates []*Gate
}

// NewBudget returns a budget of size connections.
func NewBudget(size int) *Budget {
	return &Budget{conns: quota{limit: int64(size)}, longLived: quota{limit: int64(LongLivedPart(size))}}
}

// Unlimited returns a budget that admits every connection.
func Unlimited() *Budget { return NewBudget(math.MaxInt) }

// ForProcess returns the budget for this process's limit of open files. It is unlimited if the system reports no limit.
func ForProcess() *Budget {
	limit, ok := Limit()
	if !ok {
		return Unlimited()
	}
	return NewBudget(ForClients(limit))
}

// AdmitLongLived counts a connection that is long-lived from its start. It may close an idle connection for it. The caller
// must call release once, after it has closed the connection. If ok is false, the caller must close the connection at once.
func (b *Budget) AdmitLongLived() (release func(), ok bool) {
	if !b.longLived.take() {
		return nil, false
	}
	if !b.conns.take() && !b.takeFromIdle() {
		b.longLived.release()
		return nil, false
	}
	return func() {
		b.conns.release()
		b.longLived.release()
	}, true
}

// Crowded reports whether the budget is full and has refused a connection.
func (b *Budget) Crowded() bool { return b.refused.Load() && b.conns.used.Load() >= b.conns.limit }

// CountRefusal records that a client was refused because too many connections are open. The protocols call it, because only
// they know the outcome: a request that cannot become long-lived still succeeds if it need not wait.
func (b *Budget) CountRefusal() { b.refusals.Add(1) }

// Refusals returns the number of calls of [Budget.CountRefusal].
func (b *Budget) Refusals() int64 { return b.refusals.Load() }

// takeFromIdle closes idle connections of any listener until it can count a new one in b.conns.
func (b *Budget) takeFromIdle() bool {
	b.mu.Lock()
	gates := b.gates
	b.mu.Unlock()
	taken := false
	for !taken && slices.ContainsFunc(gates, (*Gate).CloseIdle) {
		taken = b.conns.take()
	}
	b.refused.Store(!taken)
	return taken
}

// A quota counts up to a limit. The zero value admits nothing.
type quota struct {
	used  atomic.Int64
	limit int64
}

func (q *quota) take() bool {
	for n := q.used.Load(); n < q.limit; n = q.used.Load() {
		if q.used.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (q *quota) release() { q.used.Add(-1) }
