package quorum

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A peerHash is another member's hash of the revisions that this member has asked for.
type peerHash struct {
	member  uint64
	hash    uint32
	reached int64 // the member's current revision
}

// collectHashes asks members, all at once, for their hashes of a range of revisions. It asks a member that is
// behind again, for at most catchUp. It omits members that have not answered when ctx ends, or have hashed other revisions.
func (m *Member) collectHashes(
	ctx context.Context, request hashRequest, via http.RoundTripper, ask []MemberInfo, want hashRange, catchUp time.Duration,
) []peerHash {
	reachBy := time.Now().Add(catchUp)
	answers := make([]peerHash, len(ask))
	var wg sync.WaitGroup
	for i, info := range ask {
		if info.Self || len(info.PeerURLs) == 0 {
			continue
		}
		wg.Go(func() {
			for {
				reply, err := request(peerLink{m, &info, via}, ctx, want)
				if err == nil && reply.Hash != nil {
					answers[i] = peerHash{info.ID, *reply.Hash, reply.Reached}
				}
				if !reply.Behind || time.Now().After(reachBy) || !clock.Sleep(ctx, minComparePause) {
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
