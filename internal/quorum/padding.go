package quorum

import "sync"

// Raft keeps its last catchUpEntries entries in memory, and etcd has no limit in bytes for them. So a member follows each
// large transaction with empty ones, which displace older entries. The entries then have about entryBytes on average, at
// all members. The same holds for the entries since the last snapshot, which a member reads at its start.

// entryBytes is the size of a transaction for which a member proposes one empty transaction. It limits raft's log in
// memory to about 130 MiB, except during a transfer of the database. Batches of locks are usually smaller.
const entryBytes = 64 << 10

// emptyTxn passes through raft, but creates no revision, because its key does not exist.
var emptyTxn = Txn{Ops: []Op{{Key: "\x00padding", Delete: true}}}

// A padding has one element for each empty transaction that is due.
type padding chan struct{}

// add makes the empty transactions due that follow a transaction of this size. It does not block.
func (p padding) add(bytes int) {
	for range bytes / entryBytes {
		select {
		case p <- struct{}{}:
		default: // enough are due to displace the whole log
			return
		}
	}
}

// padLoop proposes the empty transactions that are due. It proposes them together, so that they share a write to disk.
func (m *Member) padLoop() {
	propose := func() { _, _ = m.server.Txn(m.ctx, emptyTxn.request()) } // a failure only delays the release of memory
	for {
		select {
		case <-m.padding:
		case <-m.ctx.Done():
			return
		}
		var round sync.WaitGroup
		round.Go(propose)
		for range len(m.padding) {
			<-m.padding
			round.Go(propose)
		}
		round.Wait()
	}
}
