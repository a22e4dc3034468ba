package quorum

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

const (
	followerTimeout  = time.Second           // the first round waits this long for a follower's answer, besides the time of its hashing
	minComparePause  = 20 * time.Millisecond // between two rounds; it doubles up to compareTimeout
	unconfirmedAfter = 5 * time.Second       // CompareData logs its failed rounds after this time; see also mayShareData
	giveWayInterval  = 2 * time.Second       // see giveWayLoop
)

// trustFile makes the next start skip the comparison. An operator creates it if only members with different data are left.
const trustFile = "TRUST"

var (
	errUnconfirmed  = errors.New("too few members have confirmed the data")
	errLateHash     = errors.New("a member has not sent its hash in time, which is no sign of different data")
	errOtherHash    = errors.New("a member has other data")
	errSkippedWrite = errors.New("this member has skipped entries of the log")
)

// CompareData returns nil once other members have confirmed this member's current data: a majority has the same hash,
// or at least two members have it and no other hash is as frequent. The only voter compares nothing.
//
// If a majority has other data, the member stops, and CompareData returns [ErrDataDiffers]. Otherwise it tries until
// ctx ends or the member closes. Each member that it asks reads its whole database. So it asks a minority at a
// time, followers first, until one has other data.
func (m *Member) CompareData(ctx context.Context) error {
	if err := m.beginCall(); err != nil {
		return err
	}
	defer m.endCall()
	ctx, cancel := m.callContext(ctx)
	defer cancel()
	start, differs, timeout := time.Now(), false, followerTimeout
	for pause := minComparePause; !m.onlyVoter(); pause = min(2*pause, compareTimeout) {
		askAll := pause > minComparePause
		err := m.compareOnce(ctx, askAll, differs, timeout)
		for errors.Is(err, ErrDefragRunning) && clock.Sleep(ctx, retryInterval) { // that is no failed round
			start, err = time.Now(), m.compareOnce(ctx, askAll, differs, timeout)
		}
		if err == nil {
			return nil
		}
		timeout = compareTimeout
		if askAll && errors.Is(err, errLateHash) {
			timeout += 2 * SilentAfter // viewHash waits that long for a silent client listener, before it asks the peer listener
		}
		if differs && errors.Is(err, errLateHash) {
			err = fmt.Errorf("%w; %w", errUnconfirmed, errOtherHash) // the result of an earlier round
		}
		differs = differs || errors.Is(err, errOtherHash)
		if cause := m.Err(); cause != nil {
			return cause
		}
		if askAll && time.Since(start) > unconfirmedAfter && ctx.Err() == nil {
			m.logUnconfirmed(err)
		}
		if !clock.Sleep(ctx, pause) {
			return fmt.Errorf("compare the data: %w: %w", err, context.Cause(ctx))
		}
	}
	return nil
}

// logUnconfirmed logs the error of a round that has asked all members. It advises a replacement only if err casts doubt
// on this member's data, which a late hash or a failed read index does not.
func (m *Member) logUnconfirmed(err error) {
	if name := m.OldPeer(); name != "" {
		m.log.Warn("a member is too old to compare the data; keep this member's data, and see 'lockkeeper manual upgrading'", "peer", name)
		return
	}
	inDoubt := errors.Is(err, errSkippedWrite) || errors.Is(err, errUnconfirmed) && !errors.Is(err, errLateHash)
	if !inDoubt {
		m.log.Warn("waiting for other members to compare the data; start all members, and check their load and the network", "err", err)
		return
	}
	m.log.Error("no other member confirms this member's data; start all members, and if the others are ready and this message continues, "+
		"run 'lockkeeper member remove' for this one and serve with an empty --data-dir", "err", err)
}

// compareOnce is one round of CompareData. Without askLeader, it spares the leader. With allAtOnce, it spares no
// member: one whose data differs needs several answers, and the next compaction would make later ones incomparable.
func (m *Member) compareOnce(ctx context.Context, askLeader, allAtOnce bool, timeout time.Duration) error {
	transport, err := m.cfg.peerTransport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	members := m.Members()
	asked := m.membersToAsk(ctx, transport, members, askLeader)
	view, release, err := m.openView()
	if err != nil {
		return err
	}
	defer release()

	// A hash depends on the last compaction. So the others begin at once, and this member hashes its view after them.
	own := mvcc.KeyValueHash{Revision: view.revision, CompactRevision: view.compacted}
	var others []peerHash
	late := false
	atOnce := max(len(members)/2, 1)
	if allAtOnce {
		atOnce = len(members)
	}
	for group := range slices.Chunk(asked, atOnce) {
		// Each member has further time to hash: one that got etcd's request continues beside the next one. The minimum
		// lets a member that stays behind give its last answer, so that it does not count as late.
		groupCtx, cancel := context.WithTimeout(ctx, timeout+max(damage.HashTime(m.SizeInUse()), followerTimeout))
		deadline, _ := groupCtx.Deadline() // the asked member can notice it before groupCtx does
		answers := m.collectHashes(groupCtx, peerLink.viewHash, transport, group, rangeOf(own), timeout)
		late = late || len(answers) < len(group) && (groupCtx.Err() != nil || time.Now().After(deadline))
		cancel()
		if len(others) == 0 && len(answers) > 0 {
			if own, err = view.hash(ctx); err != nil {
				return fmt.Errorf("%w: hash the database: %w", errUnconfirmed, err)
			}
		}
		others = append(others, answers...)
		if verdictOf(own.Hash, others, len(members)) == verdictMajority {
			break
		}
	}
	if m.evaluateHashes(own, others) {
		return m.Err()
	}
	var reached []int64 // the current revisions of the members that agree
	for _, other := range others {
		if other.hash == own.Hash {
			reached = append(reached, other.reached)
		}
	}
	if verdictOf(own.Hash, others, len(members)).confirms(askLeader) {
		return m.checkComplete(ctx, slices.Min(reached))
	}
	err = fmt.Errorf("%w: %d of %d at revision %d", errUnconfirmed, 1+len(reached), len(members), view.revision)
	switch {
	case len(others) > len(reached):
		return fmt.Errorf("%w; %w", err, errOtherHash)
	case late:
		return fmt.Errorf("%w; %w", err, errLateHash)
	}
	return err
}

// membersToAsk returns the members whose hashes a round may request, in order. The first round has the followers that
// answer a ping. Later ones begin with the leader, because the followers were not enough, and end with the silent members.
func (m *Member) membersToAsk(ctx context.Context, transport *http.Transport, members []MemberInfo, askLeader bool) []MemberInfo {
	ctx, cancel := context.WithTimeout(ctx, followerTimeout)
	defer cancel()
	var leader, followers, silent []MemberInfo
	var mu sync.Mutex
	var wg sync.WaitGroup
	leaderID := m.Leader()
	for _, info := range members {
		isLeader := info.ID == leaderID && len(members) > 2 // of two members, each needs the other
		if info.Self || len(info.PeerURLs) == 0 || isLeader && !askLeader {
			continue
		}
		wg.Go(func() {
			err := pingPeer(ctx, transport, info.PeerURLs[0])
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				silent = append(silent, info)
			case isLeader:
				leader = append(leader, info)
			default:
				followers = append(followers, info)
			}
		})
	}
	wg.Wait()
	if !askLeader {
		return followers
	}
	return slices.Concat(leader, followers, silent)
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
// whatever its data, and such a leader serves no request. The end of ctx also cancels a search for a successor.
func (m *Member) giveWayLoop(ctx context.Context) {
	tick := time.Tick(giveWayInterval)
	for led := false; ; led = m.IsLeader() {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		if !led {
			continue
		}
		if err := m.TransferLeadership(ctx); err != nil {
			m.log.Debug("leadership transfer failed", "err", err)
		}
	}
}
