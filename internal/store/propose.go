package store

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
)

// A proposal is a transaction to be committed.
type proposal struct {
	txnID  uint64
	txn    quorum.Txn
	batch  bool            // txn commits a batch of changes, not a takeover or a checkpoint
	ctx    context.Context // canceled when the writer no longer waits for the outcome
	cancel context.CancelFunc
}

// A runningTxn is a proposal whose outcome is not known yet.
type runningTxn struct {
	proposed time.Time
	cancel   context.CancelFunc // stops waiting for the outcome
}

// commitOverdue reports whether a transaction has been running for longer than health.Interval.
func (s *Store) commitOverdue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, txn := range s.runningTxns {
		if time.Since(txn.proposed) > health.Interval {
			return true
		}
	}
	return false
}

// CommitWait returns how long this member has proposed transactions without an outcome of any. It says something only
// about a leader, and never blocks.
func (s *Store) CommitWait() time.Duration {
	if since := s.proposingSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// propose commits a transaction in the background. It prefers an idle goroutine, because a new goroutine's stack
// would first have to grow to the depth of etcd's calls. Store.mu is held.
func (s *Store) propose(a *replication.Action) {
	p := proposal{txnID: a.TxnID, txn: a.Txn, batch: a.Batch}
	p.ctx, p.cancel = context.WithCancel(s.ctx)
	now := time.Now()
	s.runningTxns[p.txnID] = runningTxn{now, p.cancel}
	s.proposingSince.CompareAndSwap(nil, &now)
	if a.Batch {
		s.Stats.batches.Add(1)
		s.Stats.batchedRequests.Add(uint64(a.Requests))
	}
	select {
	case s.proposals <- p:
	default:
		s.wg.Go(func() { s.proposeLoop(p) })
	}
}

// proposeLoop commits p and then further proposals, until the store closes.
func (s *Store) proposeLoop(p proposal) {
	for {
		s.proposeTxn(&p)
		select {
		case p = <-s.proposals:
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *Store) proposeTxn(p *proposal) {
	defer p.cancel()
	start := time.Now() // for metrics; clock.Boot costs ten times as much
	r, err := s.q.Txn(p.ctx, p.txn)
	if p.batch {
		s.Stats.commit.Observe(time.Since(start).Seconds())
	}
	if err != nil {
		s.log.Debug("transaction failed", "err", err)
	}
	s.event(func(now time.Duration) {
		delete(s.runningTxns, p.txnID)
		if err == nil {
			s.proposingSince.Store(nil)
		}
		s.writer.TxnDone(now, p.txnID, replication.TxnResult{Committed: r.Committed, Revision: r.Revision, Err: err})
	})
}

// readIndex waits in the background until this member's etcd has applied all earlier commits of the quorum.
// It then reports etcd's revision to the writer, or an error after the stall limit: without a quorum there is no answer. The
// error causes a takeover, so the limit must allow for several slow fsyncs.
func (s *Store) readIndex(readID uint64) {
	s.wg.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, s.cfg.StallLimit)
		defer cancel()
		err := s.q.ReadIndex(ctx)
		revision := s.q.Revision()
		s.event(func(now time.Duration) { s.writer.ReadIndexDone(now, readID, revision, err) })
	})
}
