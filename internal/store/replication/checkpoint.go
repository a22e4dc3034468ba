package replication

import (
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// Besides the log of batches, etcd holds a copy of the tree, with a key for each znode, session and fence. This copy
// is called the table. As in a database, it lags behind the log. A checkpoint updates the table, so that older
// batches can be compacted. The checkpoint's last write, [record.MarkerKey], marks it as complete.

// Limits of checkpoints.
const (
	checkpointLogBytes = 16 << 20    // a checkpoint begins when the batches since the last one have about this size
	diskFullInterval   = time.Second // between checkpoints while the disk is full
	revisionOverhead   = 512         // approximate size of a batch in the database, without its value
	checkpointTxnOps   = 100         // soft limit of a transaction's operations; more would delay the batches behind it
	checkpointTxnBytes = 256 << 10   // soft limit of a transaction's size
	checkpointMaxBytes = 1 << 20     // hard limit of a transaction's size, unless it has only one key
)

// checkpointBackoff is the wait before a checkpoint's transaction with an unknown outcome is proposed again. It doubles
// with each such outcome in a checkpoint, maxBackoffDoublings times.
const (
	checkpointBackoff   = 8 * time.Second
	maxBackoffDoublings = 3
)

// A checkpointRun is a checkpoint that this leader is writing while it continues to commit batches. If the leader's
// epoch ends first, the run is abandoned, and a later checkpoint writes the same keys.
//
// Its transactions commit one after the other, and each puts [record.ProgressKey]. Each requires that this key has not
// changed since the previous one. So a transaction commits at most once, however often it is proposed, and an unknown
// outcome needs no new epoch. Only the tree reports a commit: it shows a new revision of that key.
type checkpointRun struct {
	revision    int64             // of the last batch in the checkpoint
	epochRev    int64             // modification revision of the epoch key, until another leader takes over
	progressRev int64             // modification revision of the progress key before txn
	keys        *znode.Checkpoint // iterates over the keys that remain to be read
	ops         []quorum.Op       // writes of keys that were read, and remain to be proposed
	unknown     int               // number of proposals whose outcome was unknown

	txnID      uint64
	txn        quorum.Txn    // being committed; without operations between two transactions
	proposedAt time.Duration // when txn was first proposed
	retryAt    time.Duration // propose txn again at this time; 0: its result is awaited
	last       bool          // txn completes the checkpoint
}

// committing reports whether there is a run, and the tree does not show its last transaction yet.
func (run *checkpointRun) committing() bool { return run != nil && run.txn.Ops != nil }

// checkpointDue reports whether the next batch should begin a checkpoint, even if it has no changes. While
// the disk is full, checkpoints are frequent, because only batches before a checkpoint can be removed from the log.
func (w *Writer) checkpointDue(now time.Duration) bool {
	every := w.checkpointEvery
	if w.DiskFull {
		every = min(every, diskFullInterval)
	}
	log := w.replica.pos.LogBytes
	return w.checkpoint == nil && (log >= w.checkpointAfter || log > 0 && now-w.checkpointBegun >= every)
}

// startCheckpoint starts to write the checkpoint that a batch of this writer has announced.
func (w *Writer) startCheckpoint(now time.Duration, revision int64) {
	run := &checkpointRun{revision: revision}
	w.replica.View(func(t *znode.Tree, _ int64) {
		run.keys, run.epochRev, run.progressRev = t.Checkpoint(), w.replica.pos.EpochRev, w.replica.pos.ProgressRev
	})
	w.checkpoint, w.checkpointBegun = run, now
}

// continueCheckpoint proposes the checkpoint's next transaction, or the last one again, if that is due.
func (w *Writer) continueCheckpoint(now time.Duration) {
	run := w.checkpoint
	if run.committing() {
		shown := w.replica.Position().ProgressRev
		if shown == run.progressRev {
			if run.retryAt != 0 && now >= run.retryAt {
				w.proposeCheckpoint()
			}
			return
		}
		w.pauseCheckpoints(now)
		if run.progressRev, run.txn = shown, (quorum.Txn{}); run.last {
			w.checkpoint = nil
			return
		}
	}
	if run != nil && now >= w.checkpointResume && !w.batchInDoubt() {
		run.proposedAt = now
		w.writeCheckpoint()
	}
}

// pauseCheckpoints backs off if the checkpoint's current transaction has been slow. Batches wait behind it in raft's
// log, so they get the links and disks to themselves for as long as it has taken.
func (w *Writer) pauseCheckpoints(now time.Duration) {
	const slowShare = 16 // a transaction is slow after this share of the backoff: half a second
	if took := now - w.checkpoint.proposedAt; took > w.checkpointBackoff/slowShare {
		w.checkpointResume = now + min(took, w.checkpointBackoff<<maxBackoffDoublings)
	}
}

// checkpointDelaysBatches reports whether a batch may be waiting behind a checkpoint's transaction in raft's log.
func (w *Writer) checkpointDelaysBatches(now time.Duration) bool {
	return w.checkpoint.committing() || now < w.checkpointResume
}

// writeCheckpoint proposes the next transaction of the checkpoint. All of them require the epoch,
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
	run.last = run.ops[n-1].Key == record.MarkerKey
	run.txn = quorum.Txn{Ops: append(run.ops[:n:n], quorum.Op{Key: record.ProgressKey, Value: []byte{record.Version}})}
	run.ops = run.ops[n:]
	if w.rules.On(rule.GuardCheckpoints) {
		run.txn.Guards = append(run.txn.Guards, quorum.ModRevisionIs(record.EpochKey, run.epochRev))
	}
	if w.rules.On(rule.GuardCheckpointProgress) {
		run.txn.Guards = append(run.txn.Guards, quorum.ModRevisionIs(record.ProgressKey, run.progressRev))
	}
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

// checkpointTxnDone handles the result of a checkpoint's transaction. A known result needs no action. The tree will show
// the commit or, if a guard has failed, the reason: the commit of an earlier proposal, or another leader's epoch.
func (w *Writer) checkpointTxnDone(now time.Duration, result TxnResult) {
	switch run := w.checkpoint; {
	case result.dropped():
		run.retryAt = now + retryPauseDropped
	case result.Err != nil: // mostly a timeout on slow links, which another copy would slow down further
		run.retryAt = now + w.checkpointBackoff<<min(run.unknown, maxBackoffDoublings)
		run.unknown++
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

// markerWritten handles a revision that has written the marker: a checkpoint is complete, or a takeover has
// begun the cluster or migrated it from storage format 1.
func (r *Replica) markerWritten(revision int64, marker record.Marker) error {
	if marker.Revision == 0 { // a takeover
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

// CompleteTable returns the operations that write all changes since the last checkpoint to the keys of znodes, sessions and
// fences (the table), and mark it as complete. It must not run concurrently with other methods.
func (r *Replica) CompleteTable() []quorum.Op {
	var ops restoreOps
	if r.pos.TableRev != 0 { // format 1 has a complete table
		r.tree.WriteDiff(&ops)
	}
	ops.put(record.MarkerKey, record.AppendMarker(ops.values, record.Marker{}))
	return append(ops.counters.ops, ops.ops...)
}
