package quorum

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// A peerHash is another member's hash of the revisions that this member has asked for.
type peerHash struct {
	member  uint64
	hash    uint32
	reached int64 // the member's current revision
}

// collectHashes asks members, all at once, for their hashes of the revisions that like covers. It asks a member that is
// behind again, for at most catchUp. It omits members that have not answered when ctx ends, or have hashed other revisions.
func (m *Member) collectHashes(
	ctx context.Context, via http.RoundTripper, ask []MemberInfo, like mvcc.KeyValueHash, catchUp time.Duration,
) []peerHash {
	reachBy := time.Now().Add(catchUp)
	answers := make([]peerHash, len(ask))
	var wg sync.WaitGroup
	for i, info := range ask {
		if info.Self || len(info.PeerURLs) == 0 {
			continue
		}
		wg.Go(func() {
			client := &http.Client{Transport: peerLink{m, &info, via}}
			for {
				r, err := etcdserver.HashByRev(ctx, types.ID(m.ClusterID()), client, info.PeerURLs[0], like.Revision)
				if err == nil && r.CompactRevision == like.CompactRevision && r.HashRevision == like.Revision {
					answers[i] = peerHash{info.ID, r.Hash, r.GetHeader().GetRevision()}
				}
				if !errors.Is(err, rpctypes.ErrFutureRev) || time.Now().After(reachBy) || !clock.Sleep(ctx, minComparePause) {
					return
				}
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(answers, func(a peerHash) bool { return a.member == 0 })
}

// A verdict is the result of comparing this member's hash with those of others.
type verdict int

const (
	verdictOutvoted  verdict = iota // a majority has another hash
	verdictDisputed                 // another hash is at least as frequent as this member's
	verdictAlone                    // no other member has answered
	verdictPlurality                // another member has this member's hash, and no other hash is as frequent
	verdictMajority                 // a majority has this member's hash
)

// verdictOf compares own with the hashes of others, in a cluster with this number of members.
func verdictOf(own uint32, others []peerHash, members int) verdict {
	agreeing, rival := 1, 0 // rival is the count of the most frequent other hash
	count := map[uint32]int{}
	for _, other := range others {
		if other.hash == own {
			agreeing++
			continue
		}
		count[other.hash]++
		rival = max(rival, count[other.hash])
	}
	switch {
	case len(others) == 0:
		return verdictAlone
	case rival > members/2:
		return verdictOutvoted
	case rival >= agreeing:
		return verdictDisputed
	case agreeing > members/2:
		return verdictMajority
	}
	return verdictPlurality
}

// confirms reports whether the member may serve. Less than a majority is enough only after all members were asked.
func (v verdict) confirms(askedAll bool) bool {
	return v == verdictMajority || v == verdictPlurality && askedAll
}

// undisputed reports whether the member may send its database.
func (v verdict) undisputed() bool { return v != verdictOutvoted && v != verdictDisputed }
