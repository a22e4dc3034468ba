package replication

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// mustTakeOver reports whether this leader must take over: commit a new epoch before it evaluates requests.
// It compares the tree's epoch with its own and does not rely on notifications, because etcd does not
// report every change of leadership.
func (w *Writer) mustTakeOver() bool {
	if w.forceTakeover {
		return true
	}
	at := w.replica.Position()
	if at.Epoch.Member == w.self && at.Epoch.Number != 0 && at.Epoch.Number == w.epoch {
		return false
	}
	if w.rules.Off(rule.ServeInNewEpoch) && at.Epoch.Member == w.self {
		if !w.serving {
			w.epoch = at.Epoch.Number
			w.serve(0, at.GuardRev)
		}
		return false
	}
	return true
}

// takeOver proposes a new epoch. An epoch is the high 32 bits of a fencing token. The new one exceeds the
// tree's epoch, so all new tokens are greater, too; see takeoverZxid. The transaction fails if another leader has
// written since the revision that the tree shows. It also migrates data of an older storage format: those formats only lack
// fields, so the new guard and the marker are the whole migration.
//
// If the tree is behind minRevision or now is before retryAt, takeOver does nothing, and the next event tries again. If
// all epochs are used up, it does nothing either, and this member evaluates no further requests.
func (w *Writer) takeOver(now time.Duration) {
	at := w.replica.Position()
	zxid := w.takeoverZxid(&at)
	epoch := record.Epoch{Number: uint64(zxid / ZxidsPerEpoch), Member: w.self}
	if at.Revision < w.minRevision || epoch.Number >= MaxEpoch || now < w.retryAt {
		return
	}
	w.forceTakeover = false
	w.stop()
	if w.rules.Off(rule.ResetKeepAlivesAfterCommit) {
		w.tracker.Takeover(now, w.replica.sessions())
	}
	// guard is the new value of the guard key. The conditions of the transaction are in txn.Guards.
	guard := record.Guard{Format: record.NewestFormat, Epoch: epoch.Number, Zxid: zxid}
	txn := quorum.Txn{
		Guards: []quorum.Guard{quorum.ModRevisionIs(record.EpochKey, at.EpochRev)},
		Ops: []quorum.Op{
			// The guard must come first, so that a member that cannot read its format applies nothing else. With the
			// epoch's revision, it could take over and write its own format.
			{Key: record.GuardKey, Value: record.AppendGuard(nil, guard)},
			{Key: record.EpochKey, Value: record.AppendEpoch(nil, epoch)},
		},
	}
	if w.rules.On(rule.GuardTakeovers) {
		txn.Guards = append(txn.Guards, quorum.ModRevisionIs(record.GuardKey, at.GuardRev))
	}
	if at.Guard.Format < record.Format2 {
		// Mark a checkpoint as complete. A new cluster has no data, and in format 1 every batch has saved its changes in the table.
		txn.Ops = append(txn.Ops, quorum.Op{Key: record.MarkerKey, Value: record.AppendMarker(nil, record.Marker{})})
	}
	if at.Identity.ID == 0 { // a new cluster, which has no id and secret yet
		txn.Guards = append(txn.Guards, quorum.ModRevisionIs(record.IdentityKey, 0))
		txn.Ops = append(txn.Ops, quorum.Op{Key: record.IdentityKey, Value: record.AppendIdentity(nil, w.newIdentity())})
	}
	w.lastTxnID++
	w.inflight = []*inflightTxn{{id: w.lastTxnID, takeover: true, epoch: epoch.Number, zxidBefore: guard.Zxid}}
	w.emit(Action{Kind: Propose, TxnID: w.lastTxnID, Txn: txn, Takeover: true})
	if w.rules.Off(rule.ServeAfterApply) {
		w.epoch, w.inflight = epoch.Number, nil
		w.serve(now, at.GuardRev)
	}
}

// finishTakeover starts to serve when the tree shows the new epoch. An epoch with this member's id is
// not enough: it must be the one that txn has written, not one from an earlier time as leader.
func (w *Writer) finishTakeover(now time.Duration, txn *inflightTxn) {
	at := w.replica.Position()
	if !txn.committed || at.Revision < txn.revision {
		return
	}
	w.inflight = nil
	if at.EpochRev != txn.revision {
		w.forceTakeover = true // another leader has taken over since
		w.takeOver(now)
		return
	}
	w.epoch = txn.epoch
	w.serve(now, txn.revision)
	w.step(now)
}

// serve starts to evaluate requests in the writer's epoch. guardRev is the modification revision of the
// guard key.
func (w *Writer) serve(now time.Duration, guardRev int64) {
	at := w.replica.Position()
	w.serving, w.guardRev, w.batchNumber = true, guardRev, at.Guard.Batch
	w.lastZxid = max(int64(w.epoch)*ZxidsPerEpoch, at.Guard.Zxid) // a cluster's first takeover can begin within its epoch
	w.retryAt, w.lastTick, w.checkpointBegun = 0, now, now
	if w.rules.On(rule.CheckSemaphores) {
		w.dueSemaphores = w.replica.semaphoresWithWaiters() // the previous leader may have left permits to grant
	}
	if w.rules.On(rule.ResetKeepAlivesAfterCommit) {
		w.tracker.Takeover(now, w.replica.sessions())
	}
	for id := range w.replica.emptySessions() {
		w.tracker.SetEmpty(id, true)
	}
	w.emit(Action{Kind: Serving, Epoch: w.epoch})
}

// stop stops serving and empties the queue. The members still have their requests, and send them again after
// the next takeover, by this member or another one.
func (w *Writer) stop() {
	for _, txn := range slices.Backward(w.inflight) { // newest first, so that w.queue gets the requests in their order
		if w.rules.Off(rule.ForgetCloses) {
			w.carriedCloses = append(w.carriedCloses, txn.closes...)
		}
		if w.rules.Off(rule.ResendOnlyFromMember) {
			w.queue = append(txn.requests, w.queue...)
		}
		if w.rules.On(rule.ForgetClosingMarks) {
			w.tracker.Reopen(txn.closes) // these closes may never be committed
		}
		w.emit(Action{Kind: CancelTxn, TxnID: txn.id})
		w.release(txn)
	}
	if w.checkpoint.committing() {
		w.pauseCheckpoints(w.lastTick)
	}
	if w.checkpoint != nil {
		w.emit(Action{Kind: CancelTxn, TxnID: w.checkpoint.txnID})
		w.checkpoint.keys.Stop()
		w.checkpoint = nil
	}
	w.inflight, w.dueSemaphores = nil, nil
	w.serving = false
	if w.rules.On(rule.DropQueueAtTakeover) && w.rules.On(rule.ResendOnlyFromMember) {
		w.queue = nil
	}
	if w.rules.Off(rule.ForgetUnconfirmed) {
		return // simulation only: keep the unconfirmed keepalives, and the streams over which they arrived
	}
	// Drop the unconfirmed keepalives. The members send them again over their next streams.
	w.keepAlives = recordedRounds{seq: w.keepAlives.seq, readID: w.keepAlives.readID}
	w.endStreams()
}

// Restart stops serving and makes this member take over again if it still leads. It is called when a
// batch has an unknown outcome, when a read index has failed, when another leader has written, or when
// the tree must be loaded again.
func (w *Writer) Restart() {
	w.stop()
	w.forceTakeover = true
}
