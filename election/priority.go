package election

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/sorted"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A HandOverRequest asks a leader to hand over to a waiting candidate with a higher priority.
type HandOverRequest struct {
	Name      string         // the election's name
	Token     lock.Token     // the token of the leader's term
	Session   lease.ID       // the leader's session
	Candidate lock.Contender // the waiting candidate with the highest priority
}

// A Subscriber receives a request to hand over when a waiting candidate has a higher priority than the
// leader, in any election. Of several such candidates, the request names the one with the highest priority.
// When a different waiting candidate has the highest priority, or when the leader changes, the Subscriber receives
// a new request. It is not notified if a request no longer applies, or if the store has loaded its tree anew: see
// [Elections.HandOverRequests].
//
// The store's apply loop calls HandOverRequested with the tree and the mutex of Elections locked. The
// method must return quickly, and must not call the store or Elections.
type Subscriber interface {
	HandOverRequested(r HandOverRequest)
}

// AddSubscriber adds s. It cannot be removed.
func (e *Elections) AddSubscriber(s Subscriber) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.subscribers = append(e.subscribers, s)
}

// A priorityQueue holds the candidates of one election whose priority is above 0, also if one of them leads.
// Only they can cause a request to hand over.
type priorityQueue struct {
	byPath   map[string]entry
	order    *sorted.Set[entry] // see byPriority
	reported requestKey         // the last request that subscribers received
}

// An entry is a candidate in a priorityQueue.
type entry struct {
	priority int64
	seq      int64 // the sequence number in the znode's name
	path     string
}

// byPriority orders entries by priority, highest first, then by age, oldest first.
func byPriority(a, b entry) bool {
	if a.priority != b.priority {
		return a.priority > b.priority
	}
	return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.path, b.path)) < 0
}

// A requestKey identifies a request to hand over by the czxids of the leader's and the candidate's znodes.
type requestKey struct{ leader, candidate int64 }

// Changed updates the priorities with one change of the tree. It is part of the [store.Observer].
func (e *Elections) Changed(t *znode.Tree, _ int64, c *znode.Change, eff *znode.Effect) {
	if c.Kind != znode.Created && c.Kind != znode.Deleted && c.Kind != znode.DataSet || eff.Node == nil {
		return
	}
	if !eff.Node.InQueue() {
		return
	}
	dir, name := znode.Split(c.Path)
	priority := int64(0)
	if c.Kind != znode.Deleted {
		priority = priorityOf(attempt.OwnData(t, eff.Node))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.priorities[dir] == nil && priority == 0 && e.observed[dir] == nil {
		return // a plain lock, or an election without priorities and observers
	}
	e.dirty[dir] = struct{}{}
	seq, _ := znode.QueueSequence(name)
	e.setPriorityLocked(dir, entry{priority, seq, c.Path})
}

// setPriorityLocked stores the candidate's priority. Priority 0 removes it from the priorityQueue.
func (e *Elections) setPriorityLocked(dir string, n entry) {
	q := e.priorities[dir]
	if q != nil {
		if old, ok := q.byPath[n.path]; ok {
			delete(q.byPath, n.path)
			q.order.Delete(old)
		}
	}
	if n.priority == 0 {
		if q != nil && len(q.byPath) == 0 {
			delete(e.priorities, dir)
		}
		return
	}
	if q == nil {
		q = &priorityQueue{byPath: map[string]entry{}, order: sorted.NewSet(byPriority)}
		e.priorities[dir] = q
	}
	q.byPath[n.path] = n
	q.order.Insert(n)
}

// Applied reports new requests to hand over and wakes observers after all changes of a revision. It is part
// of the [store.Observer].
func (e *Elections) Applied(t *znode.Tree, _ int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for dir := range e.dirty {
		delete(e.dirty, dir)
		if r, ok := e.handOverRequestLocked(t, dir); ok {
			q := e.priorities[dir]
			if key := (requestKey{int64(r.Token), int64(r.Candidate.Token)}); q.reported != key {
				q.reported = key
				for _, s := range e.subscribers {
					s.HandOverRequested(r)
				}
			}
		}
		if w := e.observed[dir]; w != nil {
			w.wake()
		}
	}
}

// Rebuilt reads all priorities from a tree that the store has loaded anew, and wakes all observers. It is
// part of the [store.Observer].
func (e *Elections) Rebuilt(t *znode.Tree, _ int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.priorities)
	clear(e.dirty)
	for n := range t.All() {
		if n.InQueue() {
			dir, name := znode.Split(n.Path())
			seq, _ := znode.QueueSequence(name)
			e.setPriorityLocked(dir, entry{priorityOf(attempt.OwnData(t, n)), seq, n.Path()})
		}
	}
	for _, w := range e.observed {
		w.wake()
	}
}

// handOverRequestLocked returns the request for the leader of the election at dir. ok is false if no waiting
// candidate has a higher priority than the leader.
func (e *Elections) handOverRequestLocked(t *znode.Tree, dir string) (r HandOverRequest, ok bool) {
	q := e.priorities[dir]
	leader, exists := findLeader(t, dir)
	if q == nil || !exists {
		return HandOverRequest{}, false
	}
	best, waits := entry{}, false // the first entry that is not the leader
	q.order.Scan(func(n entry) bool {
		best, waits = n, n.path != leader.Path()
		return !waits
	})
	if !waits || best.priority <= q.byPath[leader.Path()].priority {
		return HandOverRequest{}, false
	}
	n, exists := t.Get(best.path)
	if !exists {
		return HandOverRequest{}, false
	}
	r = HandOverRequest{
		Name: dir[1:], Token: lock.Token(leader.Czxid()), Session: leader.Owner(), Candidate: lock.Describe(t, n),
	}
	r.Candidate.State = lock.Waiting // Describe leaves it empty
	return r, true
}

// HandOverRequests returns the current requests for all terms of a session, up to limit, from this member's
// tree. The stream API calls it whenever a client attaches a session, because the client may have missed
// requests. When the store has loaded its tree anew, the stream API closes all streams, so that all clients
// attach again.
func (e *Elections) HandOverRequests(session lease.ID, limit int) (requests []HandOverRequest) {
	e.store.View(func(t *znode.Tree, _ int64) {
		e.mu.Lock()
		defer e.mu.Unlock()
		for p := range t.Ephemerals(session) {
			dir, _ := znode.Split(p)
			if len(requests) >= limit || e.priorities[dir] == nil {
				continue
			}
			if r, ok := e.handOverRequestLocked(t, dir); ok && r.Session == session {
				// The session may have several candidates in the election; p must be the one that leads.
				if n, exists := t.Get(p); exists && n.InQueue() && n.Czxid() == int64(r.Token) {
					requests = append(requests, r)
				}
			}
		}
	})
	return requests
}

var priorityKey = []byte(`"priority":`)

// priorityOf returns the priority in a candidate's znode. It parses the JSON only if the key is there,
// because most znodes have no priority.
func priorityOf(data []byte) int64 {
	if len(data) == 0 || data[0] != '{' || !bytes.Contains(data, priorityKey) {
		return 0
	}
	var n struct {
		Priority int64 `json:"priority"`
	}
	if json.Unmarshal(data, &n) != nil || n.Priority < 0 || n.Priority > MaxPriority {
		return 0
	}
	return n.Priority
}
