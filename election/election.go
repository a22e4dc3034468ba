// Package election elects one leader among the candidates for a name.
//
// Programs may not import this package, because its exported names change freely.
//
// An election is a lock, and its holder is the leader. The other candidates wait in the lock's queue. A
// term is one hold of the lock, and the leader resigns by releasing it. So every guarantee of package lock
// holds for terms:
//   - At most one session leads a name at any revision of the quorum's log.
//   - Each term has a greater fencing token than every earlier term of that name.
//   - A term ends at the latest when the leader's session ends.
//   - If that session expires, no candidate leads during the term's lock-delay.
//   - Candidates lead in the order of their arrival, unless a leader hands over to a candidate of its choice.
//
// Elections add three things to locks:
//   - Each candidate has a value, such as its address. All observers see the leader's value, and the leader
//     can change it ([Elections.Proclaim]).
//   - The leader can hand its term to a candidate of its choice, without a gap between the two terms
//     ([Elections.HandOver]).
//   - Candidates have priorities. A candidate with a higher priority than the leader does not replace it. The
//     leader receives a request to hand over, and decides whether to do so.
//
// # What an observer knows
//
// An [Observer] reports the leader, that there is none, or that the state is [Unknown]. While a member has
// observers, it regularly checks with the quorum that its tree, its copy of all znodes, is up to date. This is the
// freshness check. The state is Unknown if no check of the last [Config.StaleAfter] has succeeded.
//
// A report can be outdated when the client reads it. Only a protected resource that checks tokens can tell an
// old leader from the new one.
package election

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// The defaults of [Config].
const (
	DefaultStaleAfter    = 3 * time.Second
	DefaultCheckInterval = time.Second
	DefaultMaxObservers  = 1000
)

// MaxPriority is the highest priority of a candidate. The lowest is 0, the default. Candidates that are
// ZooKeeper clients always have 0.
const MaxPriority = 1_000_000

// ErrNoCandidate is returned for a hand-over to a candidate that is not in the queue.
var ErrNoCandidate = errors.New("no such candidate is waiting")

// A Config configures [Elections]. Zero limits have defaults.
type Config struct {
	Store    *store.Store // has the elections' znodes; add the result of New to store.OpenConfig.Observers
	Locks    *lock.Locker // grants the terms
	Sessions *lease.Sessions

	StaleAfter    time.Duration // observers report Unknown if no freshness check has succeeded for this long
	CheckInterval time.Duration // interval between freshness checks while there are observers
	MaxObservers  int           // maximum number of open observers at this member
}

// Elections serves elections through one member. Its methods are safe for concurrent use.
type Elections struct {
	cfg      Config
	locks    *lock.Locker
	sessions *lease.Sessions
	store    *store.Store

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // counts the goroutine of checkFreshness

	mu           sync.Mutex                // guards the fields below; the apply loop locks the store's tree first, then mu
	priorities   map[string]*priorityQueue // by the path of the election's znode; dirty and observed have the same keys
	dirty        map[string]struct{}       // queues that the current revision has changed
	observed     map[string]*observedElection
	numObservers int
	freshness    freshness
	subscribers  []Subscriber
}

// New returns an Elections. The caller must Close it.
func New(cfg Config) *Elections {
	cfg.StaleAfter = cmp.Or(cfg.StaleAfter, DefaultStaleAfter)
	cfg.CheckInterval = cmp.Or(cfg.CheckInterval, DefaultCheckInterval)
	cfg.MaxObservers = cmp.Or(cfg.MaxObservers, DefaultMaxObservers)
	e := &Elections{
		cfg: cfg, locks: cfg.Locks, sessions: cfg.Sessions, store: cfg.Store,
		priorities: map[string]*priorityQueue{}, dirty: map[string]struct{}{}, observed: map[string]*observedElection{},
		freshness: freshness{checked: make(chan struct{})},
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	return e
}

// Close ends all observers and waits for the background work.
func (e *Elections) Close() {
	e.mu.Lock() // an Observe that runs now finishes first; a later one sees that ctx has ended
	e.cancel()
	e.mu.Unlock()
	e.wg.Wait()
}

// findLeader returns the leader of the election at dir. During a lock-delay there is none, although the znode of the
// expired leader is still the first in the queue.
func findLeader(t *znode.Tree, dir string) (*znode.Node, bool) {
	d, ok := t.Get(dir)
	if !ok {
		return nil, false
	}
	n := d.QueueHead()
	return n, n != nil && n.Kind() != znode.TTL
}

// findCandidate returns the candidate with the given token and session in the queue at dir, whether it leads
// or waits. Token 0 and session 0 match any; the first match in queue order is returned.
func findCandidate(t *znode.Tree, dir string, session lease.ID, token lock.Token) (*znode.Node, bool) {
	d, ok := t.Get(dir)
	if !ok {
		return nil, false
	}
	if token != 0 {
		if c, ok := d.QueueEntryByCzxid(int64(token)); !ok || session == 0 || c.Owner() == session {
			return c, ok
		}
	}
	for c := range d.Queue() {
		if (token == 0 || c.Czxid() == int64(token)) && (session == 0 || c.Owner() == session) {
			return c, true
		}
	}
	return nil, false
}
