package barrier

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// readyName is the child that exists while a double barrier is open.
const readyName = "ready"

type waitKind uint8

const (
	untilRemoved waitKind = iota // the barrier's znode is deleted
	untilReady                   // the double barrier is open
	untilEmpty                   // all other participants have left
	numWaitKinds
)

// A waiter is a call that waits at a barrier.
type waiter struct {
	kind        waitKind
	participant string        // path of the caller's participant; empty: none
	woken       chan struct{} // with a buffer of 1; receives a value when the caller must read the tree again

	// For the kind untilRemoved: the first change since the waiter arrived after which the barrier was open; 0: none.
	// The apply loop writes both fields, so read them while the tree is locked.
	openedZxid, openedRevision int64
}

// barrierChanged records the barrier's state after a change. A barrier is closed while its znode exists and is not
// merely a directory.
func (w *waiter) barrierChanged(closed bool, zxid, revision int64) {
	switch {
	case !closed && w.openedZxid == 0:
		w.openedZxid, w.openedRevision = zxid, revision
	case closed && w.openedZxid == zxid: // one transaction has replaced the znode, so the barrier was never open
		w.openedZxid, w.openedRevision = 0, 0
	}
}

func (w *waiter) wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

type watchedBarrier struct {
	waiters       [numWaitKinds]map[*waiter]struct{}
	byParticipant map[string][]*waiter // by the path of their participant
	readyZxid     int64                // zxid at which "ready" was last created; 0: not since the first waiter arrived
}

// addWaiter adds a waiter at the barrier whose znode is dir. The caller must call removeWaiter.
func (b *Barriers) addWaiter(dir string, kind waitKind, participant string) *waiter {
	w := &waiter{kind: kind, participant: participant, woken: make(chan struct{}, 1)}
	b.mu.Lock()
	defer b.mu.Unlock()
	at := b.watched[dir]
	if at == nil {
		at = &watchedBarrier{waiters: [numWaitKinds]map[*waiter]struct{}{{}, {}, {}}, byParticipant: map[string][]*waiter{}}
		b.watched[dir] = at
	}
	at.waiters[kind][w] = struct{}{}
	if participant != "" {
		at.byParticipant[participant] = append(at.byParticipant[participant], w)
	}
	return w
}

func (b *Barriers) removeWaiter(dir string, w *waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	at := b.watched[dir]
	delete(at.waiters[w.kind], w)
	if w.participant != "" {
		list := slices.DeleteFunc(at.byParticipant[w.participant], func(o *waiter) bool { return o == w })
		if at.byParticipant[w.participant] = list; len(list) == 0 {
			delete(at.byParticipant, w.participant)
		}
	}
	if len(at.waiters[untilRemoved])+len(at.waiters[untilReady])+len(at.waiters[untilEmpty]) == 0 {
		delete(b.watched, dir)
	}
}

// openedSince reports whether the double barrier at dir was opened at zxid or later, even if its "ready" no
// longer exists: the first kazoo client that leaves deletes that znode.
func (b *Barriers) openedSince(dir string, zxid int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	at := b.watched[dir]
	return at != nil && at.readyZxid >= zxid
}

// Changed wakes the waiters that one change of the tree concerns. It is part of the [store.Observer], so it
// runs with the tree locked and must be quick.
func (b *Barriers) Changed(t *znode.Tree, revision int64, c *znode.Change, _ *znode.Effect) {
	if c.Kind != znode.Created && c.Kind != znode.Deleted && c.Kind != znode.KindSet {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.watched) == 0 {
		return
	}
	_, exists := getUnlessDirectory(t, c.Path)
	if at := b.watched[c.Path]; at != nil {
		for w := range at.waiters[untilRemoved] {
			w.barrierChanged(exists, c.Zxid, revision)
		}
		if c.Kind != znode.Created { // Barriers.Remove deletes the znode, or makes it a directory if it has children
			at.wake(untilRemoved, untilReady, untilEmpty)
		}
	}
	dir, name := znode.Split(c.Path)
	at := b.watched[dir]
	switch {
	case at == nil: // no caller waits there
	case c.Kind != znode.Deleted && name == readyName && exists:
		at.readyZxid = c.Zxid
		at.wake(untilReady)
	case c.Kind == znode.Created:
		// In Leave, the participant with the lowest name stays until last. Waiters with a higher name than the new
		// participant do not have the lowest name, so they may leave.
		for w := range at.waiters[untilEmpty] {
			if w.participant > c.Path {
				w.wake()
			}
		}
	default:
		for _, w := range at.byParticipant[c.Path] {
			w.wake()
		}
		if countParticipants(t, dir) <= 1 { // 1: the participant with the lowest name may leave now
			at.wake(untilEmpty)
		}
	}
}

func (at *watchedBarrier) wake(kinds ...waitKind) {
	for _, kind := range kinds {
		for w := range at.waiters[kind] {
			w.wake()
		}
	}
}

func countParticipants(t *znode.Tree, dir string) int {
	n, ok := t.Get(dir)
	if !ok {
		return 0
	}
	return n.NumParticipants()
}

// Rebuilt wakes all waiters after the store has loaded the tree anew. It is part of the [store.Observer].
func (b *Barriers) Rebuilt(*znode.Tree, int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, at := range b.watched {
		at.wake(untilRemoved, untilReady, untilEmpty)
	}
}
