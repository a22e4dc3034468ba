package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

var (
	// ErrDefragRunning is returned by [Member.Defrag] and [Member.Snapshot] while the database is
	// being defragmented.
	ErrDefragRunning = errors.New("the database is being defragmented")

	// ErrSnapshotRunning is returned by [Member.Defrag] while a snapshot of the database is being
	// read. Defragmentation would wait for the reader, and the member would apply nothing
	// meanwhile.
	ErrSnapshotRunning = errors.New("a snapshot of the database is being read, for a backup or for a member that catches up")
)

// A defragLock prevents a defragmentation while snapshots of the database are read, and prevents snapshots during a
// defragmentation. It also stores the size of the database, which cannot be measured during a defragmentation. The
// zero value is ready for use.
type defragLock struct {
	mu        sync.Mutex
	defrag    bool // a defragmentation runs
	snapshots int  // number of snapshots that are being read

	size, sizeInUse atomic.Int64 // of the database, in bytes, as last measured
}

func (l *defragLock) beginDefrag() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.defrag:
		return ErrDefragRunning
	case l.snapshots > 0:
		return ErrSnapshotRunning
	}
	l.defrag = true
	return nil
}

func (l *defragLock) endDefrag() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.defrag = false
}

func (l *defragLock) beginSnapshot() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.defrag {
		return ErrDefragRunning
	}
	l.snapshots++
	return nil
}

func (l *defragLock) endSnapshot() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.snapshots--
}

func (l *defragLock) isDefragRunning() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.defrag
}

// Defrag rewrites this member's database without its free space, and returns the file size before
// and after, in bytes. It needs as much free disk space as the database has in use. Meanwhile this
// member applies and reads nothing, so a leader first transfers leadership, unless no other voter can lead. The end of
// ctx does not stop the rewriting once it has begun. Defrag returns ErrDefragRunning or ErrSnapshotRunning if a
// defragmentation or a snapshot is in progress, and an error that wraps ErrCannotLead if the transfer fails.
func (m *Member) Defrag(ctx context.Context) (before, after int64, err error) {
	if ctx.Err() != nil {
		return 0, 0, context.Cause(ctx)
	}
	if err := m.beginCall(); err != nil {
		return 0, 0, err
	}
	defer m.endCall()
	if err := m.defragLock.beginDefrag(); err != nil {
		return 0, 0, err
	}
	defer m.defragLock.endDefrag()
	start := time.Now()
	if err := m.waitForReaders(ctx); err != nil {
		return 0, 0, err
	}
	if err := m.stepDownForDefrag(ctx); err != nil {
		return 0, 0, err
	}
	before = m.measure()
	// If the leader sends a snapshot meanwhile, etcd replaces the database only after this call.
	if err := m.server.Defragment(); err != nil {
		return before, m.measure(), fmt.Errorf("defragment: %w", err)
	}
	after = m.measure()
	m.log.Info("database was defragmented", "before", before, "after", after, "took", time.Since(start))
	return before, after, nil
}

// stepDownForDefrag transfers leadership if this member leads, because the clients of all members would wait for it.
func (m *Member) stepDownForDefrag(ctx context.Context) error {
	if !m.IsLeader() {
		return nil
	}
	switch err := m.TransferLeadership(ctx); {
	case errors.Is(err, ErrNoOtherVoter):
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("the leader is not defragmented, because no other member took over: %w", err)
	}
	m.log.Info("leadership transferred before a defragmentation")
	return m.waitForReaders(ctx) // as the leader, this member may have begun to send a snapshot since the last check
}

// Defrag checks every readerCheckInterval, at most readerChecks times, whether a snapshot is being read.
const (
	readerChecks        = 20
	readerCheckInterval = 25 * time.Millisecond
)

// waitForReaders waits up to half a second until no snapshot of the database is being read. It returns
// ErrSnapshotRunning if one still is, or the cause of ctx. A defragLock does not know all snapshots: etcd
// itself sends one to a member that is far behind. So waitForReaders counts the read transactions of the
// database. Each snapshot has its own. All other reads share one transaction, which each commit replaces. The
// replaced transaction ends in the background, after its last read. Only [Member.History] reads for long. So at
// least one check finds a single transaction, unless a snapshot is being read or History is running.
func (m *Member) waitForReaders(ctx context.Context) error {
	db := m.server.Backend()
	bolt, err := boltDB(db)
	if err != nil {
		return err
	}
	for range readerChecks {
		db.ForceCommit() // replaces the shared transaction, and writes pending changes, so that the file size is exact
		if !clock.Sleep(ctx, readerCheckInterval) {
			return context.Cause(ctx)
		}
		if countReaders(db, bolt) <= 1 {
			return nil // only the shared transaction is open
		}
	}
	return ErrSnapshotRunning
}

// countReaders returns the number of open read transactions, including the shared one. It waits for the end of a
// commit: during a commit there is no shared transaction, and a snapshot's transaction would be taken for it.
func countReaders(db backend.Backend, bolt *bbolt.DB) int {
	tx := db.BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	return bolt.Stats().OpenTxN
}

// boltDB returns the database of b. The method OpenReadTxN of b is not enough for waitForReaders: it counts the read
// transactions at the last commit, and that count can include the transaction that the commit has replaced.
func boltDB(b backend.Backend) (*bbolt.DB, error) {
	snap := b.Snapshot()
	tx, ok := snap.(interface{ DB() *bbolt.DB })
	if !ok {
		return nil, errors.Join(errors.New("etcd's backend gives no access to its database"), snap.Close())
	}
	db := tx.DB() // the transaction has none after Close
	return db, snap.Close()
}

// Size returns the size of the database file in bytes, and 0 after Close. During a defragmentation
// it returns the size that the file had before.
func (m *Member) Size() int64 {
	if !m.defragLock.isDefragRunning() { // during a defragmentation the database is locked
		m.measure()
	}
	return m.defragLock.size.Load()
}

// SizeInUse returns how many bytes of the database file are in use, and 0 after Close. During a
// defragmentation it returns the value from before the defragmentation.
func (m *Member) SizeInUse() int64 {
	if !m.defragLock.isDefragRunning() {
		m.measure()
	}
	return m.defragLock.sizeInUse.Load()
}

// measure updates the stored sizes and returns the file size.
func (m *Member) measure() int64 {
	l := &m.defragLock
	if m.beginCall() != nil {
		l.size.Store(0)
		l.sizeInUse.Store(0)
		return 0
	}
	defer m.endCall()
	db := m.server.Backend()
	l.size.Store(db.Size())
	l.sizeInUse.Store(db.SizeInUse())
	return l.size.Load()
}
