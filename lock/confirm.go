package lock

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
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
			own := ownTokens{tree: t, read: map[HoldID]bool{}, found: map[HoldID]bool{}}
			for _, h := range part {
				if int64(h.Token) <= t.Zxid() && own.lacks(h) {
					ended = append(ended, h)
				}
			}
		})
	}
	return ended
}

// ownTokens has the tokens of sessions' holders and waiters. It reads a session's znodes of one name only once, and no
// other znodes, so a check costs the same in a queue of any length.
type ownTokens struct {
	tree  *znode.Tree
	read  map[HoldID]bool // without tokens
	found map[HoldID]bool
}

// lacks reports whether h has a valid name, and is neither in the queue of that lock nor a permit of that semaphore.
func (o *ownTokens) lacks(h HoldID) bool {
	dir, err := Path(h.Name)
	if err != nil {
		return false
	}
	if key := (HoldID{Session: h.Session, Name: h.Name}); !o.read[key] {
		o.read[key] = true
		for n := range o.tree.OwnChildren(h.Session, dir, "") {
			if n.InQueue() {
				o.found[HoldID{h.Session, h.Name, Token(n.Czxid())}] = true
			}
		}
		for n := range o.tree.OwnChildren(h.Session, znode.SemaphoreLeases(dir), "") {
			o.found[HoldID{h.Session, h.Name, Token(n.Czxid())}] = true
		}
	}
	return !o.found[h]
}
