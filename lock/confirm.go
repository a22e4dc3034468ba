package lock

import (
	"context"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/store"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A HoldID identifies a hold of a lock, an election or a semaphore.
type HoldID struct {
	Session lease.ID
	Name    string
	Token   Token
}

// holdsPerView is how many holds EndedAmong looks up while the apply loop waits.
const holdsPerView = 256

// EndedAmong returns those of the holds that have ended for certain. It reads only this member's tree, and does not
// block. A token is the zxid that created its hold's znode, and a hold never comes back. So a hold has ended if a
// tree that has reached its token lacks it. An older tree proves nothing, and neither does a znode that still waits.
func (l *Locker) EndedAmong(holds []HoldID) (ended []HoldID) {
	for part := range slices.Chunk(holds, holdsPerView) {
		l.store.View(func(t *znode.Tree, _ int64) {
			permits := permitTokens{}
			for _, h := range part {
				dir, err := Path(h.Name)
				if err == nil && int64(h.Token) <= t.Zxid() && !isQueued(t, dir, h) && !permits.has(t, dir, h) {
					ended = append(ended, h)
				}
			}
		})
	}
	return ended
}

// isQueued reports whether the queue of the lock at dir has the znode of h.
func isQueued(t *znode.Tree, dir string, h HoldID) bool {
	n, ok := queueEntry(t, dir, h.Token)
	return ok && n.Owner() == h.Session
}

func queueEntry(t *znode.Tree, dir string, token Token) (*znode.Node, bool) {
	queue, ok := t.Get(dir)
	if !ok {
		return nil, false
	}
	return queue.QueueEntryByCzxid(int64(token))
}

// permitTokens has the tokens of a session's permits of a semaphore, so that its permits are read only once.
type permitTokens map[sessionLock]map[Token]bool

// has reports whether the semaphore at dir has a permit of h.
func (p permitTokens) has(t *znode.Tree, dir string, h HoldID) bool {
	key := sessionLock{h.Session, dir}
	if p[key] == nil {
		p[key] = map[Token]bool{}
		for n := range t.OwnChildren(h.Session, znode.SemaphoreLeases(dir), "") {
			p[key][Token(n.Czxid())] = true
		}
	}
	return p[key][h.Token]
}

// QueueEntry is [Locker.Queue] for the one holder or waiter that has the token. The result's Total is 1, or 0 if there
// is none.
func (l *Locker) QueueEntry(ctx context.Context, name string, token Token, fresh store.Read) (Queue, error) {
	dir, err := Path(name)
	if err != nil {
		return Queue{}, err
	}
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return Queue{}, err
	}
	q := Queue{Name: name}
	var found []contenderSnapshot
	l.store.View(func(t *znode.Tree, revision int64) {
		q.Revision = revision
		if n, ok := queueEntry(t, dir, token); ok {
			found = append(found, l.snapshot(t, n, positionOf(attempt.Lock, n)))
		}
	})
	q.Contenders, q.Total = contenders(found), len(found)
	return q, nil
}
