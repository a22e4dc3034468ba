package lock

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// A Kind says what a name is used as. One name can have several uses, for example as a lock and as its fence.
type Kind string

// The kinds of names.
const (
	KindLock          Kind = "lock"
	KindElection      Kind = "election" // a lock whose holder is the candidate of a Lockkeeper client or of a LeaderLatch
	KindSemaphore     Kind = "semaphore"
	KindBarrier       Kind = "barrier" // closed by a Lockkeeper client; those of ZooKeeper clients look like any other znode
	KindDoubleBarrier Kind = "double_barrier"
	KindFence         Kind = "fence"
)

// A Query selects names for [Locker.Search]. An empty field does not restrict the result.
type Query struct {
	Kinds    []Kind
	Name     string // the whole name; Prefix is then ignored
	Prefix   string
	After    string // only greater names
	Contains string // a part of the name, in any case
	// Owner is a part, in any case, of the owner of a holder, a waiter, a participant or a barrier, or of
	// the address or the label "host" of its session.
	Owner   string
	Limit   int                    // maximum number of names, at least 1
	MayRead func(name string) bool // leaves out the names for which it returns false; may call the store
	// MayReadSession reports whether Owner is also compared with a session. It runs while the tree is locked.
	MayReadSession func(s *znode.Session) bool
	// LongestWaits selects only semaphores with waiters, the longest wait first, and sets Match to the first waiter. Like
	// [Locker.Longest], it leaves out standbys. Kinds and Owner are ignored. Next only shows that Limit has cut the result.
	LongestWaits bool
}

// MatchesName reports whether name has the part q.Contains.
func (q *Query) MatchesName(name string) bool { return containsFold(name, q.Contains) }

func (q *Query) wants(kind Kind) bool { return len(q.Kinds) == 0 || slices.Contains(q.Kinds, kind) }

func containsFold(text, part string) bool {
	return part == "" || strings.Contains(strings.ToLower(text), strings.ToLower(part))
}

// A Use describes one use of a name. Its Kind determines which other fields are set.
type Use struct {
	Name string
	Kind Kind

	Queue     Queue     // of a lock or an election, with its first contender only
	Semaphore Semaphore // without Holders and Waiters
	Match     Contender // the first holder or waiter that matches [Query].Owner; else its Token is 0

	Owner        string    // the client that closed a barrier
	Since        time.Time // when a barrier was closed
	Open         bool      // a double barrier has opened
	Count        int       // number of participants that open a double barrier; 0: not known
	Participants int       // of a double barrier
	Highest      Token     // the highest token that a fence has seen

	first    []contenderSnapshot // becomes Queue.Contenders
	match    *contenderSnapshot  // becomes Match
	enqueued int64               // when a semaphore's first waiter joined the queue, in Unix milliseconds
}

// A SearchPage is a part of the result of a search.
type SearchPage struct {
	Uses     []Use  // sorted by name; a page has all uses of its names
	Next     string // the value of After for the following page; empty: this is the last
	Revision int64  // at which the search began
}

// znodesPerStep is the number of znodes after which a search unlocks the tree, because the apply loop waits while the
// tree is being read. A step does not end within a queue.
const znodesPerStep = 250

// workPerRest is the time after which a search rests.
const workPerRest = 2 * time.Millisecond

// Search returns the names in use that match q. It reads the tree in short steps, so the result is no snapshot: it
// has every name that matches during the whole search. The error is [store.ErrBusy] if ctx ends before the search does.
func (l *Locker) Search(ctx context.Context, q Query, fresh store.Read) (SearchPage, error) {
	found, err := l.findUses(ctx, q, fresh)
	if err != nil {
		return SearchPage{}, err
	}
	page := SearchPage{Uses: slices.Grow([]Use(nil), len(found.uses)), Next: found.next, Revision: found.revision}
	for _, u := range found.uses {
		u.decode()
		page.Uses = append(page.Uses, *u)
	}
	return page, nil
}

// A rawPage is a [SearchPage] whose contenders are not decoded yet.
type rawPage struct {
	uses     []*Use
	next     string
	revision int64
}

// findUses is [Locker.Search] without the decoding of contenders.
func (l *Locker) findUses(ctx context.Context, q Query, fresh store.Read) (rawPage, error) {
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return rawPage{}, err
	}
	q.Limit, q.Contains, q.Owner = max(q.Limit, 1), strings.ToLower(q.Contains), strings.ToLower(q.Owner)
	s := &search{Query: q, locker: l, rested: time.Now()}
	page := rawPage{revision: l.store.Revision()}
	if q.LongestWaits {
		return s.longestSemaphoreWaits(ctx, page)
	}
	for _, src := range s.sources() {
		uses, err := s.scan(ctx, src)
		if err != nil {
			return rawPage{}, err
		}
		page.uses = append(page.uses, uses...)
	}
	slices.SortStableFunc(page.uses, func(a, b *Use) int { return cmp.Compare(a.Name, b.Name) })
	page.truncate(q.Limit)
	return page, nil
}

// longestSemaphoreWaits fills the page for [Query].LongestWaits.
func (s *search) longestSemaphoreWaits(ctx context.Context, page rawPage) (_ rawPage, err error) {
	limit := s.Limit
	s.Limit, s.Owner = math.MaxInt, "" // the last name may have the longest wait
	if page.uses, err = s.scan(ctx, s.source(&s.locker.recipes.semaphores, s.describeSemaphoreWait)); err != nil {
		return rawPage{}, err
	}
	slices.SortStableFunc(page.uses, func(a, b *Use) int { return cmp.Compare(a.enqueued, b.enqueued) })
	page.truncate(limit)
	return page, nil
}

// truncate keeps the uses of the first limit names.
func (p *rawPage) truncate(limit int) {
	for i := 1; i < len(p.uses); i++ {
		if p.uses[i].Name == p.uses[i-1].Name {
			continue
		}
		limit--
		if limit == 0 {
			p.uses, p.next = p.uses[:i], p.uses[i-1].Name
		}
	}
}

// decode decodes the contenders, which would take too long while the tree is locked.
func (u *Use) decode() {
	u.Queue.Contenders = contenders(u.first)
	if u.match != nil {
		u.Match = u.match.contender()
	}
	if u.Kind == KindElection && u.Queue.Contenders[0].Owner == u.Queue.Contenders[0].Value {
		u.Queue.Contenders[0].Owner = "" // the data is a bare value
	}
	u.first, u.match = nil, nil
}

// A search is one call of [Locker.Search].
type search struct {
	Query
	locker   *Locker
	examined int       // znodes in the current step
	rested   time.Time // when the last rest ended
}

// A source finds the uses of one kind.
type source struct {
	// paths returns, in order, the paths of up to limit names that may be in use. The names begin with prefix and are
	// greater than after.
	paths func(prefix, after string, limit int) []string
	// describe fills in u if the path is in use and matches the owner. It runs while the tree is locked.
	describe func(t *znode.Tree, path string, u *Use) bool
}

// scan returns the matching uses of a source. It stops at one more than the limit, which shows that a page follows.
func (s *search) scan(ctx context.Context, src source) (found []*Use, err error) {
	for after := s.After; ; {
		paths := []string{"/" + s.Name}
		switch {
		case s.Name == "":
			paths = src.paths(s.Prefix, after, znodesPerStep)
		case s.Name <= after:
			paths = nil
		}
		if len(paths) == 0 {
			return found, nil
		}
		after = lockName(paths[len(paths)-1])
		paths = slices.DeleteFunc(paths, func(path string) bool { return !s.MatchesName(lockName(path)) })
		for len(paths) > 0 {
			var uses []*Use
			uses, paths = s.step(src, paths)
			for i := range uses {
				if s.MayRead != nil && !s.MayRead(uses[i].Name) {
					continue
				}
				if found = append(found, uses[i]); len(found) > s.Limit {
					return found, nil
				}
			}
		}
		if s.rest(ctx); ctx.Err() != nil {
			return nil, store.ErrBusy
		}
	}
}

// rest leaves the processor to other requests, if the search has worked for long. runtime.Gosched would not do: the
// scheduler runs the search again before it looks for network input.
func (s *search) rest(ctx context.Context) {
	if time.Since(s.rested) < workPerRest {
		return
	}
	select {
	case <-time.After(workPerRest / 4):
	case <-ctx.Done():
	}
	s.rested = time.Now()
}

// step describes paths until it has examined znodesPerStep znodes, or has more uses than the limit. It returns the other
// paths, too.
func (s *search) step(src source, paths []string) (uses []*Use, others []string) {
	s.locker.store.View(func(t *znode.Tree, _ int64) {
		var u Use
		for s.examined = 0; len(paths) > 0 && s.examined < znodesPerStep && len(uses) <= s.Limit; paths = paths[1:] {
			s.examined++
			u = Use{Name: lockName(paths[0])}
			if src.describe(t, paths[0], &u) {
				uses = append(uses, new(u))
			}
		}
	})
	return uses, paths
}
