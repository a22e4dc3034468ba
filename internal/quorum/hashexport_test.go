package quorum

import (
	"bytes"
	"context"
	"encoding/json"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// Compact removes the revisions before the given one. It returns when they have left the database.
func Compact(ctx context.Context, m *Member, revision int64) error {
	_, err := m.server.Compact(ctx, &etcdserverpb.CompactionRequest{Revision: revision, Physical: true})
	return err
}

// BothHashes returns etcd's hash of m's database, and that of a view, which it hashes after it has called meanwhile.
func BothHashes(ctx context.Context, m *Member, meanwhile func()) (etcd, view mvcc.KeyValueHash, err error) {
	v, release, err := m.openView()
	if err != nil {
		return etcd, view, err
	}
	defer release()
	if etcd, _, err = m.server.KV().HashStorage().HashByRev(v.revision); err != nil {
		return etcd, view, err
	}
	meanwhile()
	view, err = v.hash(ctx)
	return etcd, view, err
}

// HashDuringCompaction returns the hash that m would have if a compaction had just begun, and had removed nothing yet.
func HashDuringCompaction(ctx context.Context, m *Member, revision int64) (mvcc.KeyValueHash, error) {
	v, release, err := m.openView()
	if err != nil {
		return mvcc.KeyValueHash{}, err
	}
	defer release()
	v.compacted = revision
	return v.hash(ctx)
}

// AddMalformedKey stores a key in m's database that etcd cannot decode.
func AddMalformedKey(m *Member) {
	tx := m.server.Backend().BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	tx.UnsafePut(schema.Key, bytes.ReplaceAll(mvcc.RevToBytes(mvcc.Revision{Main: 1}, mvcc.NewRevBytes()), []byte("_"), []byte("^")), nil)
}

// ComparableHashes returns how many other members have a hash that m would compare with its current one, if its last
// compaction were later by this number of revisions.
func ComparableHashes(m *Member, later int64, ofEtcd bool) (int, error) {
	own, _, err := m.server.KV().HashStorage().HashByRev(m.Revision())
	if err != nil {
		return 0, err
	}
	own.CompactRevision += later
	request := peerLink.viewHash
	if ofEtcd {
		request = peerLink.etcdHash
	}
	others, err := m.fetchHashes(request, own, compareTimeout)
	return len(others), err
}

// HashPath is the path of a request for the hash of a view.
const HashPath = "/" + joinService + "/" + hashMethod

// AskForHash returns m's response to a request for the range of h, or nil if m does not have that range.
func AskForHash(ctx context.Context, m *Member, h mvcc.KeyValueHash) (*uint32, error) {
	body, err := json.Marshal(rangeOf(h))
	if err != nil {
		return nil, err
	}
	reply, err := m.handleHash(ctx, body)
	return reply.Hash, err
}

// CompareOnce is the first round of CompareData, but asks all followers at once.
func CompareOnce(ctx context.Context, m *Member) error {
	return m.compareOnce(ctx, false, true, followerTimeout)
}
