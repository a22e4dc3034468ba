package replication

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"sync"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// An Observer is notified of every change of the tree, in the order of the log. It is called with the tree
// locked, before a reader can see the change. It must not block and must not call the store.
type Observer interface {
	// Changed reports that the change c was just applied to t, with the effect e. c and e are valid only
	// during the call.
	Changed(t *znode.Tree, revision int64, c *znode.Change, e *znode.Effect)
	// Applied reports that all changes of a batch are applied. revision is that of the batch.
	Applied(t *znode.Tree, revision int64)
	// Rebuilt reports that the tree was loaded from etcd's keys, at the start or again, without a call of Changed
	// for each change. t shows no change that is newer than revision.
	Rebuilt(t *znode.Tree, revision int64)
}

// A Position describes how far a replica has applied the log. The table is the copy of the tree in etcd's keys; see
// [record.Marker].
type Position struct {
	Revision    int64
	Epoch       record.Epoch
	EpochRev    int64 // modification revision of the epoch key
	Guard       record.Guard
	GuardRev    int64 // modification revision of the guard key
	Identity    record.Identity
	ProgressRev int64 // modification revision of [record.ProgressKey]; 0: it does not exist
	TableRev    int64 // revision of the last batch in the table; 0: storage format 1, in which the table has all batches
	LogBytes    int64 // approximate size of the batches after TableRev
}

// Compactable returns the revision up to which compaction may remove batches, because the table has their changes.
func (p *Position) Compactable() int64 {
	if p.TableRev == 0 || p.LogBytes == 0 { // storage format 1, or no batch is newer than the table
		return p.Revision // later revisions, which the replica does not show yet, may be missing in the table
	}
	return p.TableRev
}

// A Replica is a member's copy of the tree. Apply changes it, and Replace replaces its contents. Only one goroutine
// may call these two. The other methods are safe for concurrent use, except CompleteTable.
type Replica struct {
	spareChanges []znode.Change                // zeroed memory for the next batch; only Apply uses it
	last         batchID                       // the batch or takeover that the next batch must follow; only Apply and Replace use it
	onMisfit     func(epoch uint64, err error) // Loader.OnMisfit, while the replica is being loaded

	mu            sync.RWMutex // guards the fields below
	tree          *znode.Tree
	watches       *watch.Table
	pos           Position
	registrations map[uint64]record.Registration // by member id
	observers     []Observer
	begun         checkpointBegin // the last checkpoint that was begun
}

// An AppliedRevision describes the effects of one revision of the log.
type AppliedRevision struct {
	Revision      int64
	HasBatch      bool
	epoch, number uint64          // of the batch
	Changes       int             // number of changes in the batch
	bytes         int             // approximate size of the batch in the database
	sessions      []sessionChange // in the order of the log
	emptiness     []emptiness     // in the order of the log
	outcomes      []znode.Outcome // of this member's requests
	results       []znode.Result  // memory for the results of all outcomes
}

// A sessionChange is the opening, move or close of a session. A moved session has another connection or TTL, or has
// begun to close.
type sessionChange struct {
	kind   znode.ChangeKind
	record znode.Session // after a close, it has only the id
}

// An emptiness says whether a session has no ephemeral znode after a change.
type emptiness struct {
	session znode.SessionID
	empty   bool
}

// NewReplica returns a replica with an empty tree. Its observers are called in the given order.
func NewReplica(observers ...Observer) *Replica {
	return &Replica{observers: observers, tree: znode.NewTree(), watches: watch.NewTable(), registrations: map[uint64]record.Registration{}}
}

// View calls fn with the tree and the revision that it has reached. The tree does not change while fn runs.
func (r *Replica) View(fn func(t *znode.Tree, revision int64)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	fn(r.tree, r.pos.Revision)
}

// Watches calls fn with the tree and its watches, locked exclusively.
func (r *Replica) Watches(fn func(t *znode.Tree, w *watch.Table, revision int64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fn(r.tree, r.watches, r.pos.Revision)
}

// Registrations returns the registrations of the running members by member id.
func (r *Replica) Registrations() map[uint64]record.Registration {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return maps.Clone(r.registrations)
}

// Replace replaces the contents of r with those of a replica that has just been loaded. All watches are lost.
func (r *Replica) Replace(loaded *Replica) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tree, r.pos, r.begun, r.registrations, r.watches = loaded.tree, loaded.pos, loaded.begun, loaded.registrations, loaded.watches
	r.last = loaded.last
	for _, o := range r.observers {
		// Each batch writes the guard key, so no change in the tree is newer than that key.
		o.Rebuilt(r.tree, r.pos.GuardRev)
	}
}

// Position returns how far the replica has applied the log.
func (r *Replica) Position() Position {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.pos
}

// sessions returns the tree's sessions, including those that are closing. The tree is locked during the
// iteration.
func (r *Replica) sessions() iter.Seq[*znode.Session] {
	return func(yield func(*znode.Session) bool) {
		r.mu.RLock()
		defer r.mu.RUnlock()
		for s := range r.tree.AllSessions() {
			if !yield(s) {
				return
			}
		}
	}
}

// emptySessions returns the sessions without an ephemeral znode. The tree is locked during the iteration.
func (r *Replica) emptySessions() iter.Seq[znode.SessionID] {
	return func(yield func(znode.SessionID) bool) {
		for s := range r.sessions() {
			if r.tree.NumEphemerals(s.ID) == 0 && !yield(s.ID) {
				return
			}
		}
	}
}

// Apply applies the next revision of the log. It collects the outcomes of the requests that this member has
// sent since its start: those whose id has Member == self and Incarnation == incarnation. It returns an error if
// a batch does not follow the one before. After an error the tree must be loaded again.
func (r *Replica) Apply(rev quorum.Revision, self, incarnation uint64) (*AppliedRevision, error) {
	a := &AppliedRevision{Revision: rev.Number}
	var batch record.Batch
	for i := range rev.Events {
		if e := &rev.Events[i]; e.Key == record.BatchKey && !e.Delete {
			spare := r.spareChanges
			r.spareChanges = nil // after an error, it is no longer zeroed
			var err error
			if batch, err = record.DecodeBatch(e.Value, spare); err != nil {
				return nil, fmt.Errorf("revision %d: %w", rev.Number, err)
			}
			if err := idOfBatch(&batch).checkFollows(r.last); err != nil {
				return nil, fmt.Errorf("revision %d: %w", rev.Number, err)
			}
			a.HasBatch, a.epoch, a.number, a.Changes = true, batch.Epoch, batch.Number, len(batch.Changes)
			a.bytes = len(e.Value) + revisionOverhead
		}
	}
	if a.HasBatch && batch.Format == record.Format1 {
		if err := addContents(&batch, rev.Events); err != nil {
			return nil, fmt.Errorf("revision %d: %w", rev.Number, err)
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range rev.Events {
		if err := r.applyKey(rev.Number, &rev.Events[i]); err != nil {
			return nil, fmt.Errorf("revision %d: key %q: %w", rev.Number, rev.Events[i].Key, err)
		}
	}
	if a.HasBatch {
		if err := r.applyBatch(a, &batch, self, incarnation); err != nil {
			return nil, fmt.Errorf("revision %d: %w", rev.Number, err)
		}
	}
	r.pos.Revision = rev.Number
	if a.HasBatch {
		for _, o := range r.observers {
			o.Applied(r.tree, rev.Number)
		}
		if cap(batch.Changes) <= maxSpareChanges {
			clear(batch.Changes)
			r.spareChanges = batch.Changes
		}
	}
	return a, nil
}

// maxSpareChanges limits the memory that a replica keeps after a large batch.
const maxSpareChanges = 4096

// applyKey applies a change of a registration, or of the epoch, guard, identity or the keys of checkpoints. It ignores the
// keys of znodes, counters, sessions and fences: the tree changes only by batches.
func (r *Replica) applyKey(revision int64, e *quorum.Event) error {
	kind, rest, ok := record.ParseKey(e.Key)
	if !ok {
		return nil // not a key of the store: only the revision advances
	}
	var err error
	switch kind {
	case record.EpochKind:
		r.pos.Epoch, err = record.DecodeEpoch(e.Value)
		r.pos.EpochRev = revision
	case record.GuardKind:
		err = r.guardWritten(revision, e.Value)
	case record.IdentityKind:
		r.pos.Identity, err = record.DecodeIdentity(e.Value)
	case record.ProgressKind:
		r.pos.ProgressRev = revision
	case record.MarkerKind:
		var t record.Marker
		if t, err = record.DecodeMarker(e.Value); err == nil {
			err = r.markerWritten(revision, t)
		}
	case record.RegistrationKind:
		member, _ := record.ParseID(rest) // ParseKey has checked it
		if e.Delete {
			delete(r.registrations, member)
		} else if registration, decodeErr := record.DecodeRegistration(e.Value); decodeErr == nil {
			r.registrations[member] = registration // ignore one that cannot be decoded: a newer version wrote it
		}
	}
	return err
}

// guardWritten applies a new value of the guard key. If the guard has a later storage format, the error names the
// version of a member that reads it.
func (r *Replica) guardWritten(revision int64, value []byte) error {
	guard, err := record.DecodeGuard(value)
	if later, ok := errors.AsType[*record.FormatError](err); ok {
		for _, registration := range r.registrations {
			if registration.Format >= later.Format {
				later.Version = registration.Version
			}
		}
	}
	if err == nil {
		r.pos.Guard, r.pos.GuardRev, r.last = guard, revision, idOfGuard(guard)
	}
	return err
}

// applyBatch applies the changes of a batch.
func (r *Replica) applyBatch(a *AppliedRevision, b *record.Batch, self, incarnation uint64) error {
	own := 0
	for i := range b.Changes {
		if id := &b.Changes[i].Request; id.Member == self && id.Incarnation == incarnation {
			own++
		}
	}
	if own > 0 { // each change has at most one outcome and one result
		a.outcomes, a.results = make([]znode.Outcome, 0, own), make([]znode.Result, 0, own)
	}
	var current *znode.Outcome
	var effect znode.Effect // shared by all changes because observers receive a pointer to it
	for i := range b.Changes {
		c := &b.Changes[i]
		effect = r.tree.Apply(c)
		if effect.Err != nil && r.onMisfit != nil {
			r.onMisfit(b.Epoch, effect.Err)
			continue
		}
		if effect.Err != nil {
			return effect.Err
		}
		r.watches.Fire(c, &effect)
		for _, o := range r.observers {
			o.Changed(r.tree, a.Revision, c, &effect)
		}
		a.addSessionChange(r.tree, c)
		if c.Request.Member != self || c.Request.Incarnation != incarnation {
			continue
		}
		if current == nil || current.ID != c.Request {
			a.outcomes = append(a.outcomes, znode.Outcome{ID: c.Request, Failed: -1, Revision: a.Revision, Time: c.Time})
			current = &a.outcomes[len(a.outcomes)-1]
		}
		a.addResult(current, c, &effect)
	}
	r.last = idOfBatch(b)
	r.pos.LogBytes += int64(a.bytes)
	if b.Checkpoint {
		r.beginCheckpoint(a.Revision)
	}
	return nil
}

// addSessionChange records the effect on a session of a change that t has just applied.
func (a *AppliedRevision) addSessionChange(t *znode.Tree, c *znode.Change) {
	var id znode.SessionID // the session that may have got its first ephemeral, or have none now
	switch c.Kind {
	case znode.SessionOpened:
		a.sessions, id = append(a.sessions, sessionChange{c.Kind, c.Record}), c.Record.ID
	case znode.SessionMoved:
		a.sessions = append(a.sessions, sessionChange{c.Kind, c.Record})
	case znode.SessionClosed:
		a.sessions = append(a.sessions, sessionChange{c.Kind, znode.Session{ID: c.Session}})
	case znode.Created, znode.Deleted:
		id = c.Owner
	case znode.DelayStarted:
		id = c.Session
	}
	if id == 0 {
		return
	}
	if n := t.NumEphemerals(id); n <= 1 {
		a.emptiness = append(a.emptiness, emptiness{id, n == 0})
	}
}

// addResult adds the result of one change to its request's outcome. The results of all requests share
// a.results, where those of the current request are last.
func (a *AppliedRevision) addResult(o *znode.Outcome, c *znode.Change, e *znode.Effect) {
	if c.Zxid != 0 {
		o.Zxid = c.Zxid
	}
	if c.SideEffect {
		return
	}
	if c.Kind == znode.Rejected {
		o.Code, o.Failed = e.Result.Code, int(c.Step)
	}
	if o.Results == nil {
		o.Results = a.results[len(a.results):]
	}
	for len(o.Results) <= int(c.Step) {
		o.Results = append(o.Results, znode.Result{})
		a.results = a.results[:min(len(a.results)+1, cap(a.results))]
	}
	o.Results[c.Step] = e.Result
}

// semaphoresWithWaiters returns the semaphores that have waiters.
func (r *Replica) semaphoresWithWaiters() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.tree.PermitQueues()
}
