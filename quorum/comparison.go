package quorum

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

const (
	followerTimeout  = time.Second           // the first round waits this much longer for the followers' hashes than for its own
	minComparePause  = 20 * time.Millisecond // between two rounds; it doubles up to compareTimeout
	unconfirmedAfter = 5 * time.Second       // CompareData logs its failed rounds after this time; see also mayShareData
	giveWayInterval  = 2 * time.Second       // see giveWayLoop
)

// trustFile makes the next start skip the comparison. An operator creates it if only members with different data are left.
const trustFile = "TRUST"

var (
	errUnconfirmed  = errors.New("too few members have the same data")
	errSkippedWrite = errors.New("this member has skipped entries of the log")
)

// CompareData returns nil once other members have confirmed this member's current data: a majority has the same hash,
// or at least two members have it and no other hash is as frequent. The only voter compares nothing.
//
// If a majority has other data, the member stops, and CompareData returns [ErrDataDiffers]. Otherwise it tries until
// ctx ends or the member closes. Each member that it asks reads its whole database, and applies nothing meanwhile.
func (m *Member) CompareData(ctx context.Context) error {
	if err := m.beginCall(); err != nil {
		return err
	}
	defer m.endCall()
	ctx, cancel := m.callContext(ctx)
	defer cancel()
	start := time.Now()
	for pause := minComparePause; !m.onlyVoter(); pause = min(2*pause, compareTimeout) {
		err := m.compareOnce(ctx, pause > minComparePause)
		if err == nil {
			return nil
		}
		if cause := m.Err(); cause != nil {
			return cause
		}
		if time.Since(start) > unconfirmedAfter && ctx.Err() == nil {
			m.logUnconfirmed(err)
		}
		if !clock.Sleep(ctx, pause) {
			return fmt.Errorf("compare the data: %w: %w", err, context.Cause(ctx))
		}
	}
	return nil
}

func (m *Member) logUnconfirmed(err error) {
	m.log.Error("no other member confirms this member's data; start all members, and if this message continues, "+
		"run 'lockkeeper member remove' for this one and serve with an empty --data-dir", "err", err)
}

// compareOnce is one round of CompareData. Without askLeader, it does not delay the cluster's writes.
func (m *Member) compareOnce(ctx context.Context, askLeader bool) error {
	transport, err := m.cfg.peerTransport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	members := m.Members()
	asked := slices.DeleteFunc(slices.Clone(members), func(info MemberInfo) bool {
		return info.Self || len(info.PeerURLs) == 0 || !askLeader && len(members) > 2 && info.ID == m.Leader()
	})

	// A hash depends on the last compaction, so all members must begin at the same time.
	revision := m.Revision()
	askCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan peerHash, len(asked))
	for _, info := range asked {
		go func() { answers <- m.askForHash(askCtx, transport, info, revision) }() // the loop below waits for it
	}
	own, _, err := m.server.KV().HashStorage().HashByRev(revision)
	timeout := followerTimeout
	if askLeader {
		timeout = compareTimeout
	}
	defer time.AfterFunc(timeout, cancel).Stop()
	others, count := map[uint64]uint32{}, map[uint32]int{own.Hash: 1}
	var reached []int64 // the current revisions of the members that agree
	for range asked {
		a := <-answers
		if !a.comparableWith(own) {
			continue
		}
		others[a.member] = a.Hash
		count[a.Hash]++
		if a.Hash == own.Hash {
			reached = append(reached, a.GetHeader().GetRevision())
		}
		if count[a.Hash] > len(members)/2 {
			cancel()
		}
	}
	if err != nil {
		return err
	}
	if m.evaluateHashes(own, others) {
		return m.Err()
	}
	agreeing := count[own.Hash]
	prevails := agreeing > len(members)/2 || askLeader && mostFrequent(own.Hash, count)
	if agreeing < 2 || !prevails {
		return fmt.Errorf("%w: %d of %d at revision %d", errUnconfirmed, agreeing, len(members), revision)
	}
	return m.checkComplete(ctx, slices.Min(reached))
}

// mostFrequent reports whether hash has a higher count than every other one.
func mostFrequent(hash uint32, count map[uint32]int) bool {
	for other, n := range count {
		if other != hash && n >= count[hash] {
			return false
		}
	}
	return true
}

// A peerHash is another member's answer. The response is nil if there was none.
type peerHash struct {
	member uint64
	*etcdserverpb.HashKVResponse
}

func (p peerHash) comparableWith(own mvcc.KeyValueHash) bool {
	return p.HashKVResponse != nil && p.CompactRevision == own.CompactRevision && p.HashRevision == own.Revision
}

// askForHash asks a member for its hash at revision, again and again while the member has not reached that revision.
func (m *Member) askForHash(ctx context.Context, transport http.RoundTripper, info MemberInfo, revision int64) peerHash {
	for {
		r, err := etcdserver.HashByRev(ctx, types.ID(m.ClusterID()), &http.Client{Transport: transport}, info.PeerURLs[0], revision)
		if !errors.Is(err, rpctypes.ErrFutureRev) || !clock.Sleep(ctx, minComparePause) {
			return peerHash{info.ID, r}
		}
	}
}

// checkComplete checks that this member applies the whole log; another member has already reached revision. The
// database stores the index of its last entry, which no hash covers, and etcd skips all entries up to that index.
func (m *Member) checkComplete(ctx context.Context, revision int64) error {
	if err := m.ReadIndex(ctx); err != nil {
		return err
	}
	stored, _ := schema.ReadConsistentIndex(m.server.Backend().ReadTx())
	if stored > m.server.CommittedIndex() || m.Revision() < revision {
		return errSkippedWrite
	}
	return nil
}

// awaitFirstEntry waits until etcd has applied the entry that it proposes at its start, and returns false if Close begins
// first. A member that skips entries can wait for ever, so it logs the remedy.
func (m *Member) awaitFirstEntry() bool {
	for {
		select {
		case <-m.server.ReadyNotify():
			return true
		case <-m.ctx.Done():
			return false
		case <-time.After(unconfirmedAfter):
		}
		ctx, cancel := context.WithTimeout(m.ctx, m.cfg.Election)
		if err := m.checkComplete(ctx, 0); errors.Is(err, errSkippedWrite) {
			m.logUnconfirmed(err)
		}
		cancel()
	}
}

// compareAtStart is CompareData, unless the data directory contains trustFile, which it removes.
func (m *Member) compareAtStart() error {
	if os.Remove(filepath.Join(m.cfg.DataDir, trustFile)) == nil {
		m.log.Warn("not comparing the data with the other members, because the data directory contained the file " + trustFile)
		return nil
	}
	return m.CompareData(m.ctx)
}

// giveWayLoop transfers leadership whenever this member has led for a while without being ready. Raft elects a member
// whatever its data, and such a leader serves no request.
func (m *Member) giveWayLoop() {
	tick := time.Tick(giveWayInterval)
	for led := false; ; led = m.IsLeader() {
		select {
		case <-tick:
		case <-m.ready:
			return
		case <-m.ctx.Done():
			return
		}
		if !led {
			continue
		}
		if err := m.TransferLeadership(m.ctx); err != nil {
			m.log.Debug("leadership transfer failed", "err", err)
		}
	}
}
