package store

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
)

// A backlog has the requests for which the forwarder has no room yet. The sessions take turns, so a session with
// thousands of requests delays another session's request by one of them. The requests of a session keep their order.
// Requests without a session take their turns together. A backlog is not safe for concurrent use.
type backlog struct {
	len       int
	bySession map[znode.SessionID]*sessionBacklog
	turns     []*sessionBacklog // the next one first
}

type sessionBacklog struct {
	session  znode.SessionID
	requests []*replication.Pending // oldest first; empty only after remove
}

// lenOf returns the number of a session's requests.
func (b *backlog) lenOf(session znode.SessionID) int {
	if q := b.bySession[session]; q != nil {
		return len(q.requests)
	}
	return 0
}

func (b *backlog) push(p *replication.Pending) {
	q := b.bySession[p.Request.Session]
	if q == nil {
		if b.bySession == nil {
			b.bySession = map[znode.SessionID]*sessionBacklog{}
		}
		q = &sessionBacklog{session: p.Request.Session}
		b.bySession[q.session], b.turns = q, append(b.turns, q)
	}
	q.requests = append(q.requests, p)
	b.len++
}

// pop removes and returns the next request. The backlog must not be empty.
func (b *backlog) pop() (p *replication.Pending) {
	for p == nil {
		q := shift(&b.turns)
		if len(q.requests) > 0 {
			p = shift(&q.requests)
		}
		if len(q.requests) > 0 {
			b.turns = append(b.turns, q)
		} else {
			delete(b.bySession, q.session)
		}
	}
	b.countRemoved()
	return p
}

// remove removes p, and reports whether it was in the backlog.
func (b *backlog) remove(p *replication.Pending) bool {
	q := b.bySession[p.Request.Session]
	if q == nil {
		return false
	}
	i := slices.Index(q.requests, p)
	if i < 0 {
		return false
	}
	q.requests = slices.Delete(q.requests, i, i+1)
	b.countRemoved()
	return true
}

func (b *backlog) countRemoved() {
	if b.len--; b.len == 0 {
		*b = backlog{} // frees the memory
	}
}

// shift removes and returns the first element.
func shift[T any](list *[]*T) *T {
	first := (*list)[0]
	(*list)[0], *list = nil, (*list)[1:]
	return first
}
