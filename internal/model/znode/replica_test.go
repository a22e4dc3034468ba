package znode

import (
	"fmt"
	"maps"
	"slices"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// A replica plays the leader and two members. One member applies the change lists, the other one loads
// the keys.
type replica struct {
	tree     *Tree
	batch    *Batch
	nodes    map[string]Content
	counters map[string]Counters
	sessions map[SessionID]Session
	fences   map[string]int64
	zxid     int64
	now      int64
}

func newReplica() *replica {
	t := NewTree()
	return &replica{
		tree: t, batch: NewBatch(t), zxid: 100, now: 1_000_000,
		nodes: map[string]Content{}, counters: map[string]Counters{},
		sessions: map[SessionID]Session{}, fences: map[string]int64{},
	}
}

// evaluate adds a request to the batch.
func (r *replica) evaluate(req *Request) Code {
	r.now++
	code, used := r.batch.Evaluate(req, r.zxid+1, r.now)
	if used {
		r.zxid = r.batch.LastZxid()
	}
	return code
}

// commit writes the batch's final values to the keys and applies its changes to the tree.
func (r *replica) commit(t rapid.TB) []Effect {
	t.Helper()
	changes, stored := slices.Clone(r.batch.Changes()), r.batch.storedBytes()
	r.writeKeysAndReset(t)
	var effects []Effect
	for i := range changes {
		e := r.tree.Apply(&changes[i])
		if e.Err != nil {
			t.Fatalf("Apply(%+v) = %v", changes[i], e.Err)
		}
		effects = append(effects, e)
	}
	if got := r.tree.StoredBytes(); got != stored {
		t.Fatalf("the tree stores %d bytes, but the batch has computed %d", got, stored)
	}
	return effects
}

// writeKeysAndReset writes the batch's final values to the keys and resets the batch.
func (r *replica) writeKeysAndReset(t rapid.TB) {
	t.Helper()
	r.putKeys(t)
	r.batch.Reset()
}

// putKeys saves the batch's own view of everything that it has read or changed.
func (r *replica) putKeys(t rapid.TB) {
	t.Helper()
	for _, n := range r.batch.nodeList {
		delete(r.nodes, n.path)
		delete(r.counters, n.path)
		if n.exists {
			r.nodes[n.path] = n.Content
		}
		if n.exists && n.creates > 0 {
			r.counters[n.path] = Counters{n.creates, n.pzxid}
		}
	}
	for id, s := range r.batch.sessions {
		delete(r.sessions, id)
		if s.record != nil {
			r.sessions[id] = *s.record
		}
	}
	maps.Copy(r.fences, r.batch.fences)
	maps.DeleteFunc(r.fences, func(_ string, token int64) bool { return token == 0 })
}

// load builds a tree from the keys.
func (r *replica) load(t rapid.TB) *Tree {
	t.Helper()
	fresh := NewTree()
	for path, c := range r.counters {
		fresh.LoadCounters(path, c)
	}
	for path, c := range r.nodes {
		fresh.LoadNode(path, c)
	}
	for _, s := range r.sessions {
		fresh.LoadSession(s)
	}
	for name, token := range r.fences {
		fresh.LoadFence(name, token)
	}
	if err := fresh.Finish(); err != nil {
		t.Fatalf("Finish() = %v", err)
	}
	return fresh
}

// A treeState is everything that a client can see of a tree.
type treeState struct {
	Nodes      map[string]nodeState
	Sessions   map[SessionID]Session
	Ephemerals map[SessionID][]string
	Fences     map[string]int64
	Quotas     map[string]Quota
	Reapable   []string
	Len        int
	Size       int64
	Stored     int64
	Count      int
}

type nodeState struct {
	Content  Content
	Stat     Stat
	Creates  int64
	Children []string
	Queue    []string
	Holders  []string

	Participants int
}

func stateOf(t *Tree, now int64) treeState {
	state := treeState{
		Nodes: map[string]nodeState{}, Sessions: map[SessionID]Session{},
		Ephemerals: map[SessionID][]string{}, Quotas: map[string]Quota{}, Fences: maps.Collect(t.FencesFrom("")),
		Reapable: t.Reapable(now, 1000), Len: t.Len(), Size: t.DataSize(), Stored: t.StoredBytes(), Count: t.EphemeralCount(),
	}
	for n := range t.All() {
		node := nodeState{Content: n.Content(), Stat: n.Stat(), Creates: n.Counters().Creates, Children: n.ChildNames(), Participants: n.NumParticipants()}
		for name := range queueEntries(n) {
			node.Queue = append(node.Queue, name)
		}
		for h := range n.Holders() {
			node.Holders = append(node.Holders, h.Name())
		}
		if len(node.Queue) != n.QueueLen() {
			node.Queue = append(node.Queue, fmt.Sprint("but QueueLen is ", n.QueueLen()))
		}
		state.Nodes[n.Path()] = node
	}
	for path, q := range t.quotas {
		state.Quotas[path] = *q
	}
	for s := range t.Sessions() {
		state.Sessions[s.ID] = *s
		state.Ephemerals[s.ID] = slices.Collect(t.Ephemerals(s.ID))
	}
	return state
}

// compare checks that the changes and the keys give the same tree.
func (r *replica) compare(t rapid.TB) {
	t.Helper()
	want, got := stateOf(r.tree, r.now), stateOf(r.load(t), r.now)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("applied tree (-) and loaded tree (+) differ:\n%s", diff)
	}
	for path := range r.counters {
		if r.counters[path].Creates == 0 {
			t.Errorf("%q has a counters key but never had a child", path)
		}
	}
}

// A pipelinedReplica evaluates each batch against the previous one, too, which its tree may not show yet.
type pipelinedReplica struct {
	*replica
	previous  *Batch   // the previous batch; its memory is reused for the next one
	unapplied []Change // of the batch that the keys contain and the tree may not show yet
}

// commitLater commits the batch and starts the next one, which builds on it. The tree does not show the
// batch yet, unless it changes quotas.
func (r *pipelinedReplica) commitLater(t rapid.TB) []Change {
	t.Helper()
	r.applyPrevious(t)
	r.previous.Reset()
	changes := append([]Change(nil), r.batch.Changes()...)
	r.putKeys(t)
	r.unapplied = changes
	r.batch, r.previous = r.previous, r.batch
	if r.previous.ChangesSettings() {
		r.applyPrevious(t)
	}
	r.batch.SetPrevious(r.previous)
	return changes
}

// applyPrevious applies the previous batch to the tree.
func (r *pipelinedReplica) applyPrevious(t rapid.TB) {
	t.Helper()
	if r.unapplied == nil {
		return
	}
	for i := range r.unapplied {
		e := r.tree.Apply(&r.unapplied[i])
		if e.Err != nil {
			t.Fatalf("Apply(%+v) = %v", r.unapplied[i], e.Err)
		}
	}
	r.unapplied = nil
}
