package replication

import (
	"slices"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// The simulated etcd keeps the whole log, and the members load their trees from what compaction would have
// left of it. A tree that differs from the log is an accident.

// storageProfile has more changes of leader, crashes and compactions.
var storageProfile = evenProfile.with(map[int]int{stepCrash: 4, stepLead: 4, stepCompact: 8})

// slowProfile has more transactions with an unknown outcome, which commit late or never.
var slowProfile = storageProfile.with(map[int]int{stepLead: 0, stepCrash: 1, stepLose: 10, stepDrop: 2, stepCommit: 8, stepTime: 6, stepSubmit: 12})

// storeOldData begins the log as a cluster in storage format 1 or 2 has left it, with one znode.
func (w *world) storeOldData(format record.Format) {
	const zxid = ZxidsPerEpoch + 1
	takeover := epochEvents(format, 1,
		quorum.Event{Key: record.EpochKey, Value: record.AppendEpoch(nil, record.Epoch{Number: 1, Member: 2})},
		quorum.Event{Key: record.IdentityKey, Value: record.AppendIdentity(nil, record.Identity{ID: 1})})
	content := znode.Content{Data: []byte("old"), ACL: znode.OpenACL, Czxid: zxid, Mzxid: zxid}
	batch := batchEvents(format, 1, 1, 1, znode.Change{Kind: znode.Created, Path: "/old", Data: content.Data, Length: 3, ACL: content.ACL})
	if format == record.Format1 {
		batch = append(batch, quorum.Event{Key: record.NodeKey("/old"), Value: record.AppendContent(nil, &content)},
			quorum.Event{Key: record.CountersKey("/"), Value: record.AppendCounters(nil, znode.Counters{Creates: 1, Pzxid: zxid})})
	} else {
		takeover = append(takeover, markerEvent(0))
	}
	for _, events := range [][]quorum.Event{takeover, batch} {
		rev := quorum.Revision{Number: w.revision() + 1, Events: events}
		for _, e := range events {
			w.keys[e.Key] = simKey{mod: rev.Number, version: w.keys[e.Key].version + 1}
		}
		w.log = append(w.log, rev)
		w.checkRevision(rev)
	}
}

// compact removes old changes, as far as a member allows it.
func (w *world) compact(n *simMember) bool {
	to := min(w.revision(), n.replica.pos.Compactable())
	if w.rules.Off(rule.KeepLog) {
		to = w.revision()
	}
	if !n.leader || to <= w.compacted {
		return false
	}
	w.compacted = to
	w.tracef("member %d compacts up to %d", n.id, to)
	return true
}

// load returns the replica that a member loads at its start.
func (w *world) load(n *simMember) *Replica {
	last := map[string]int64{} // by key: revision of the last change that is not newer than w.compacted
	for _, rev := range w.log {
		for _, e := range rev.Events {
			if rev.Number <= w.compacted {
				last[e.Key] = rev.Number
			}
		}
	}
	l := Loader{Compacted: w.compacted}
	for _, rev := range w.log {
		for _, e := range rev.Events {
			if rev.Number <= w.compacted && (last[e.Key] != rev.Number || e.Delete) {
				continue
			}
			if err := l.Add(rev.Number, e); err != nil {
				w.failf("member %d cannot read the log: %v", n.id, err)
			}
		}
	}
	if w.rules.Off(rule.LoadWholeCheckpoint) {
		l.complete = len(l.table)
	}
	r, err := l.Finish(w.revision())
	if err != nil {
		w.failf("member %d cannot load its tree: %v", n.id, err)
		return NewReplica()
	}
	if diff := cmp.Diff(contentsOf(w.reference.tree), contentsOf(r.tree)); diff != "" {
		w.failf("member %d loads a wrong tree (-log +loaded):\n%s", n.id, diff)
	}
	return r
}

type treeContents struct {
	Nodes    map[string]znode.Stat
	Data     map[string]string
	Sessions map[znode.SessionID]znode.Session
}

func contentsOf(t *znode.Tree) treeContents {
	c := treeContents{Nodes: map[string]znode.Stat{}, Data: map[string]string{}, Sessions: map[znode.SessionID]znode.Session{}}
	for n := range t.All() {
		c.Nodes[n.Path()], c.Data[n.Path()] = n.Stat(), string(n.Data())
	}
	for s := range t.AllSessions() {
		c.Sessions[s.ID] = *s
	}
	return c
}

// breakCheckpoint changes the transaction of a checkpoint as the disabled rules demand.
func (w *world) breakCheckpoint(n *simMember, a *Action) {
	run := n.writer.checkpoint
	if run == nil || a.TxnID != run.txnID {
		return
	}
	if w.rules.Off(rule.FinishCheckpointLast) && !run.last {
		table := quorum.Op{Key: record.MarkerKey, Value: record.AppendMarker(nil, record.Marker{Revision: run.revision})}
		a.Txn.Ops = append(slices.Clone(a.Txn.Ops), table)
	}
}
