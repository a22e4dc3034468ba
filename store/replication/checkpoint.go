package replication

import (
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/quorum"
	"github.com/lockkeeper/lockkeeper/store/record"
	"github.com/lockkeeper/lockkeeper/znode"
)

// Besides the log of batches, etcd holds a copy of the tree, with a key for each znode, session and fence. This copy
// is called the table. As in a database, it lags behind the log. A checkpoint updates the table, so that older
// batches can be compacted. The checkpoint's last write, [record.MarkerKey], marks it as complete.

// Limits of checkpoints.
const (
	checkpointLogBytes = 32 << 20    // a checkpoint begins when the batches since the last one have about this size
	diskFullInterval   = time.Second // between checkpoints while the disk is full
	revisionOverhead   = 512         // approximate size of a batch in the database, without its value
	checkpointTxnOps   = 100         // soft limit of a transaction's operations; more would delay the batches behind it
	checkpointTxnBytes = 256 << 10   // soft limit of a transaction's size
	checkpointMaxBytes = 1 << 20     // hard limit of a transaction's size, unless it has only one key
)

// A checkpointRun is a checkpoint that this leader is writing while it continues to commit batches. If the leader's
// epoch ends first, the run is abandoned, and a later checkpoint writes the same keys.
type checkpointRun struct {
	revision int64             // of the last batch in the checkpoint
	guard    quorum.Guard      // holds until another leader takes over
	keys     *znode.Checkpoint // iterates over the keys that remain to be read
	ops      []quorum.Op       // writes of keys that were read, and remain to be proposed
	txnID    uint64
	txn      quorum.Txn    // being committed
	retryAt  time.Duration // propose txn again at this time; 0: its result is awaited
	last     bool          // txn completes the checkpoint
}

// checkpointDue reports whether the next batch should begin a checkpoint, even if it has no changes. While
// the disk is full, checkpoints are frequent, because only batches before a checkpoint can be removed from the log.
func (w *Writer) checkpointDue(now time.Duration) bool {
	every := w.checkpointEvery
	if w.DiskFull {
		every = min(every, diskFullInterval)
	}
	log := w.replica.pos.LogBytes
	return w.format >= record.Format2 && w.checkpoint == nil && (log >= w.checkpointAfter || log > 0 && now-w.checkpointBegun >= every)
}

// startCheckpoint starts to write the checkpoint that a batch of this writer has announced.
func (w *Writer) startCheckpoint(now time.Duration, revision int64) {
	run := &checkpointRun{revision: revision}
	w.replica.View(func(t *znode.Tree, _ int64) {
		run.keys, run.guard = t.Checkpoint(), quorum.ModRevisionIs(record.EpochKey, w.replica.pos.EpochRev)
	})
	w.checkpoint, w.checkpointBegun = run, now
	w.writeCheckpoint()
}

// writeCheckpoint proposes the next transaction of the checkpoint. All of them have the epoch as their guard,
// so they fail once another leader has taken over. The last one writes [record.MarkerKey]. Until then,
// a [Loader] ignores the keys that this checkpoint has written.
func (w *Writer) writeCheckpoint() {
	run := w.checkpoint
	if len(run.ops) == 0 {
		run.ops = w.readCheckpoint(run)
	}
	n, size := 0, 0
	for _, op := range run.ops {
		if size += len(op.Key) + len(op.Value); n > 0 && size > checkpointMaxBytes {
			break
		}
		n++
	}
	run.txn = quorum.Txn{Guards: []quorum.Guard{run.guard}, Ops: run.ops[:n]}
	run.ops = run.ops[n:]
	run.last = run.txn.Ops[n-1].Key == record.MarkerKey
	w.proposeCheckpoint()
}

// readCheckpoint returns the operations for the next keys of the checkpoint.
func (w *Writer) readCheckpoint(run *checkpointRun) []quorum.Op {
	var ops tableOps
	more := true
	w.replica.View(func(*znode.Tree, int64) { // so that the tree does not change
		for more && len(ops.ops) < w.checkpointOps && ops.size() < checkpointTxnBytes {
			more = run.keys.Next(&ops)
		}
	})
	if !more {
		ops.put(record.MarkerKey, record.AppendMarker(ops.values, record.Marker{Revision: run.revision}))
	}
	return ops.ops
}

func (w *Writer) proposeCheckpoint() {
	w.lastTxnID++
	w.checkpoint.txnID, w.checkpoint.retryAt = w.lastTxnID, 0
	w.emit(Action{Kind: Propose, TxnID: w.lastTxnID, Txn: w.checkpoint.txn})
}

// checkpointTxnDone handles the result of a checkpoint's transaction. If the result is unknown, the
// transaction could still be committed after a later checkpoint. So this leader starts a new epoch, in which the
// transaction's guard fails. After the last transaction, [Writer.Applied] ends the run.
func (w *Writer) checkpointTxnDone(now time.Duration, result TxnResult) {
	switch run := w.checkpoint; {
	case result.dropped():
		run.retryAt = now + retryPauseDropped
	case result.Err != nil:
		w.Restart()
	case !result.Committed: // another leader has taken over
		w.minRevision = result.Revision
		w.Restart()
	case !run.last:
		w.writeCheckpoint()
	}
}

// A checkpointBegin describes the last checkpoint that was begun.
type checkpointBegin struct {
	revision int64 // of the last batch in the checkpoint
	logBytes int64 // of the batches between the last complete checkpoint and this one
}

// beginCheckpoint handles a batch that announces a checkpoint.
func (r *Replica) beginCheckpoint(revision int64) {
	r.tree.BeginCheckpoint()
	r.begun = checkpointBegin{revision, r.pos.LogBytes}
}

// errUnknownCheckpoint means that a marker completes a checkpoint other than the last one that this replica saw begin.
var errUnknownCheckpoint = errors.New("the table belongs to another checkpoint")

// markerWritten handles a revision that has written the marker: a checkpoint is complete, or the cluster
// leaves storage format 1.
func (r *Replica) markerWritten(revision int64, marker record.Marker) error {
	if marker.Revision == 0 { // the cluster leaves format 1
		r.tree.TrackChanges()
		r.pos.TableRev = revision
		return nil
	}
	if marker.Revision != r.begun.revision {
		return errUnknownCheckpoint
	}
	r.tree.FinishCheckpoint()
	r.pos.TableRev = marker.Revision
	r.pos.LogBytes -= r.begun.logBytes
	return nil
}

// CompleteTable returns the operations that convert a snapshot to storage format 1. They write all changes since the last
// checkpoint to the keys of znodes, sessions and fences (the table), and delete [record.MarkerKey]. Format 1 does not
// record a session's account and protocol, so CompleteTable clears these two fields. It returns nil if the snapshot has
// format 1 already. It must not run concurrently with other methods.
func (r *Replica) CompleteTable() []quorum.Op {
	if r.pos.TableRev == 0 {
		return nil
	}
	r.tree.ForgetClients()
	r.tree.BeginCheckpoint()
	var ops tableOps
	for keys := r.tree.Checkpoint(); keys.Next(&ops); {
	}
	ops.delete(record.MarkerKey)
	return ops.ops
}
