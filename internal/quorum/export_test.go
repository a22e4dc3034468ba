package quorum

import (
	"context"
	"io"
	"log/slog"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

// ErrCompacted is returned by Range if the revision has been compacted.
var ErrCompacted = mvcc.ErrCompacted

// Range calls fn for every key that starts with prefix, with its value and the revision that put it, all as of
// revision rev, which it returns. A rev of 0 means the current one.
func (m *Member) Range(ctx context.Context, prefix string, rev int64, fn func(key string, value []byte, modRev int64) error) (int64, error) {
	if err := m.beginCall(); err != nil {
		return 0, err
	}
	defer m.endCall()
	found, err := m.server.KV().Range(ctx, []byte(prefix + "\x00")[:max(len(prefix), 1)], []byte(prefix+"\xff"), mvcc.RangeOptions{Rev: rev})
	if err != nil {
		return 0, err
	}
	for _, kv := range found.KVs {
		if err := fn(string(kv.Key), kv.Value, kv.ModRevision); err != nil {
			return found.Rev, err
		}
	}
	return found.Rev, nil
}

// CorruptValue changes the value of key only in m's database, like a faulty disk.
func CorruptValue(m *Member, key string) error {
	found, err := m.server.KV().Range(context.Background(), []byte(key), nil, mvcc.RangeOptions{})
	if err != nil {
		return err
	}
	kv := found.KVs[0]
	kv.Value = []byte("corrupt")
	value, err := proto.Marshal(kv)
	if err != nil {
		return err
	}
	tx := m.server.Backend().BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	tx.UnsafePut(schema.Key, mvcc.RevToBytes(mvcc.Revision{Main: kv.ModRevision}, mvcc.NewRevBytes()), value)
	return nil
}

// OpenSnapshotReader starts to read m's database, as etcd does for a member that is far behind.
func OpenSnapshotReader(m *Member) io.Closer { return m.server.Backend().Snapshot() }

// LockDatabase blocks all writes to m's database until unlock is called.
func LockDatabase(m *Member) (unlock func()) {
	tx := m.server.Backend().BatchTx()
	tx.LockOutsideApply()
	return tx.Unlock
}

// Commit writes the pending changes of m's database to disk now.
func Commit(m *Member) { m.server.Backend().ForceCommit() }

// ForgetCommit makes m forget that it has committed an entry in its term, as after an election.
func ForgetCommit(m *Member) { m.committedTerm.Store(0) }

// Suspect makes m answer the other voters as during a VoteOut of that leader. 0 ends that.
func Suspect(m *Member, leader uint64) { m.suspect.Store(leader) }

// MajoritySuspects reports whether VoteOut would begin to ignore that leader now.
func MajoritySuspects(ctx context.Context, m *Member, leader uint64) bool {
	return m.majoritySuspects(ctx, leader)
}

// ReportSlowFsyncs makes m act as after a run of fsyncs that each took so long, and reports whether it began a hand-over.
func ReportSlowFsyncs(m *Member, took time.Duration) bool {
	before := m.handOvers.Load()
	m.HandOver(m.ctx, took)
	return m.handOvers.Load() != before
}

// StopEtcd stops m's etcd without closing m.
func StopEtcd(m *Member) { m.server.HardStop() }

// PurgeWAL removes old log files now.
func PurgeWAL(m *Member) error { return m.purgeWAL() }

// RevokeLeases revokes all etcd leases and returns their number.
func RevokeLeases(ctx context.Context, m *Member) (int, error) {
	list, err := m.server.LeaseLeases(ctx, &etcdserverpb.LeaseLeasesRequest{})
	if err != nil {
		return 0, err
	}
	for _, l := range list.Leases {
		if _, err := m.server.LeaseRevoke(ctx, &etcdserverpb.LeaseRevokeRequest{ID: l.ID}); err != nil {
			return 0, err
		}
	}
	return len(list.Leases), nil
}

// LogFatal logs msg as etcd does when it cannot continue, and returns the error that Err would
// return.
func LogFatal(log *slog.Logger, msg string) error {
	f := newExitState()
	done := make(chan struct{})
	go func() {
		defer close(done)
		newZap(log, f).Fatal(msg)
		f.setCause(nil) // not reached
	}()
	<-done
	return f.cause()
}

// AskToJoin sends one join request for the data directory with that id, and returns the members'
// ids.
func AskToJoin(ctx context.Context, cfg Config, directory string) (map[uint64]bool, error) {
	r, err := cfg.resolve()
	if err != nil {
		return nil, err
	}
	reply, err := r.requestJoinFrom(ctx, r.join, joinRequest{Name: r.Name, PeerURL: r.peerAdvertise.String(), DirectoryID: directory})
	if err != nil {
		return nil, err
	}
	ids := map[uint64]bool{}
	for _, m := range reply.Members {
		ids[uint64(m.ID)] = true
	}
	return ids, nil
}

// Next waits for the next revision. Its errors are those of NextBatch.
func (w *Watch) Next(ctx context.Context) (Revision, error) {
	if len(w.buffered) == 0 {
		out, err := w.NextBatch(ctx, nil)
		if err != nil {
			return Revision{}, err
		}
		w.buffered = out
	}
	r := w.buffered[0]
	w.buffered[0] = Revision{}
	w.buffered = w.buffered[1:]
	return r, nil
}

// A Status is a member's view of itself. Its fields are read one after the other, not atomically.
type Status struct {
	ID                uint64
	Leader            uint64 // 0: none
	Term              uint64 // of the last entry applied
	CommittedIndex    uint64 // of the raft log
	AppliedIndex      uint64 // of the raft log
	Revision          int64  // see Member.Revision
	CompactedRevision int64  // see Member.CompactedRevision
	SizeInUse         int64  // of the database, in bytes
	Learner           bool
	Ready             bool
}

// Status returns the member's status. It blocks only during a defragmentation.
func (m *Member) Status() Status {
	s := Status{
		ID:             m.ID(),
		Leader:         m.Leader(),
		Term:           m.Term(),
		CommittedIndex: m.server.CommittedIndex(),
		AppliedIndex:   m.server.AppliedIndex(),
		SizeInUse:      m.SizeInUse(),
		Learner:        m.isLearner(),
	}
	s.Revision, s.CompactedRevision = m.revisions()
	select {
	case <-m.ready:
		s.Ready = true
	default:
	}
	return s
}
