package replication

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// recordedRounds holds the rounds of keepalives that the leader has recorded and not confirmed yet. A round
// contains the keepalives of one message. The leader confirms a round when a later batch or read index has
// proved that no other leader had taken over before the round arrived.
type recordedRounds struct {
	pending      []recordedRound // oldest first
	seq          uint64          // number of the newest round
	readID       uint64          // of the newest read index
	reading      bool            // a read index is running
	readCovers   uint64          // the running read index confirms the rounds up to this number
	readRevision int64           // revision that the read index returned; 0: not finished
}

type recordedRound struct {
	seq     uint64            // number that the writer has given the round
	stream  StreamID          // stream over which the round arrived
	round   uint64            // number that the member has given the round
	at      time.Duration     // when the round arrived, by clock.Boot
	dropped []znode.SessionID // sessions whose keepalives were not recorded
}

// recordKeepAlives records a round of keepalives. Those of unknown or closing sessions are dropped: they are
// never confirmed, but cause no error. A client must not learn that its session has ended before the close is
// committed.
//
// In production, all of w.rules are on. Only tests turn a rule off, to show that it is needed.
func (w *Writer) recordKeepAlives(now time.Duration, id StreamID, round *record.KeepAliveRound) {
	var dropped []znode.SessionID
	for _, s := range round.Sessions {
		if !w.tracker.KeepAlive(s, now) && w.rules.On(rule.IgnoreClosingSessions) {
			dropped = append(dropped, s)
		}
	}
	w.keepAlives.seq++
	w.keepAlives.pending = append(w.keepAlives.pending, recordedRound{
		seq: w.keepAlives.seq, stream: id, round: round.Round, at: now, dropped: dropped,
	})
	switch {
	case w.rules.Off(rule.ConfirmKeepAlives):
		w.confirmKeepAlives(w.keepAlives.seq)
	case w.rules.Off(rule.ConfirmByLaterReadIndex) && w.keepAlives.reading:
		w.keepAlives.readCovers = w.keepAlives.seq
	}
}

// batchWait is how long keepalives wait for a batch to confirm them before the writer requests a read index.
const batchWait = 20 * time.Millisecond

// startReadIndex requests a read index that confirms every round recorded so far. A round that arrives while
// a read index is running waits for a later one, or for a batch.
func (w *Writer) startReadIndex(now time.Duration) {
	k := &w.keepAlives
	if !w.serving || k.reading || len(k.pending) == 0 {
		return
	}
	if (len(w.inflight) > 0 || len(w.queue) > 0) && now-k.pending[0].at < batchWait {
		return
	}
	k.readID++
	k.reading, k.readCovers, k.readRevision = true, k.seq, 0
	w.emit(Action{Kind: StartReadIndex, ReadID: k.readID})
}

// ReadIndexDone handles the result of a read index: the revision that the tree must reach, or an error.
func (w *Writer) ReadIndexDone(now time.Duration, readID uint64, revision int64, err error) {
	k := &w.keepAlives
	if !k.reading || k.readID != readID {
		return
	}
	if err != nil {
		k.reading = false
		w.tracker.Shift(now-w.lastTick, now) // extend the sessions: the network may also have delayed keepalives
		w.Restart()
		w.step(now)
		return
	}
	k.readRevision = revision
	w.step(now)
}

// confirmByReadIndex confirms the rounds that the finished read index covers. The tree must have reached
// the revision that the read index returned, and must still show this writer's epoch. A read index alone
// proves nothing: it also succeeds on a deposed leader, whose etcd forwards it to the new leader.
func (w *Writer) confirmByReadIndex() {
	k := &w.keepAlives
	if !w.serving || !k.reading || k.readRevision == 0 {
		return
	}
	at := w.replica.Position()
	if at.Revision < k.readRevision && w.rules.On(rule.ConfirmAfterApply) {
		return
	}
	k.reading = false
	if at.Epoch.Number != w.epoch && w.rules.On(rule.CheckEpoch) {
		w.forceTakeover = true
		return
	}
	w.confirmKeepAlives(k.readCovers)
}

// confirmKeepAlives confirms the rounds up to number seq.
func (w *Writer) confirmKeepAlives(seq uint64) {
	k := &w.keepAlives
	n := 0
	for n < len(k.pending) && (k.pending[n].seq <= seq || w.rules.Off(rule.ConfirmByLaterBatch)) {
		r := k.pending[n]
		n++
		w.emit(Action{Kind: Send, Stream: r.stream, Message: record.Message{
			Kind:    record.ConfirmKind,
			Confirm: record.Confirm{Round: r.round, Dropped: r.dropped},
		}})
	}
	k.pending = k.pending[n:]
	if len(k.pending) == 0 {
		k.pending = nil
	}
}
