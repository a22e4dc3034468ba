package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// ErrDataDiffers is wrapped by [Member.Err] after a member has stopped because its data differs from
// that of a majority. From then on, [Start] returns it for the data directory.
var ErrDataDiffers = errors.New("this member's data differ from those of the other members")

// A member compares its data at its start: see CompareData. Later it compares the hashes that etcd computes at
// every compaction; all members compact at the same revisions. Etcd's own corruption checks stop the whole cluster,
// although the majority is sound. Here, only a member that differs from the majority stops.

// differFile marks the data directory of a member that has stopped with ErrDataDiffers. Start rejects
// such a directory.
const differFile = "DIFFERS"

// compareTimeout limits the request to one member.
const compareTimeout = 10 * time.Second

// checkDifferFile returns ErrDataDiffers if the data directory contains differFile.
func (r *resolvedConfig) checkDifferFile() error {
	if _, err := os.Stat(filepath.Join(r.DataDir, differFile)); err != nil {
		return nil
	}
	return ErrDataDiffers
}

// writeDifferFile creates differFile with the reason as its text.
func (r *resolvedConfig) writeDifferFile(reason error) error {
	return os.WriteFile(filepath.Join(r.DataDir, differFile), []byte(reason.Error()+"\n"), 0o600)
}

// compareLoop compares this member's data with that of the other members every CompareEvery.
func (m *Member) compareLoop() {
	checked := int64(0) // newest revision at which all members were compared
	for clock.Sleep(m.ctx, m.cfg.CompareEvery) {
		h, ok := m.hashToCompare()
		if !ok || h.Revision <= checked {
			continue
		}
		others, err := m.fetchHashes(peerLink.viewHash, h, compareTimeout)
		if err != nil {
			m.log.Warn("cannot compare data with the other members", "err", err)
			continue
		}
		if m.evaluateHashes(h, others) {
			return
		}
		if len(others) == len(m.Members())-1 {
			checked = h.Revision
		}
	}
}

// hashToCompare returns the hash of the third newest compaction; ok is false if there were fewer than three. The
// other members have most likely finished that compaction, too. For one that they have not finished, they would have
// to hash their whole database.
func (m *Member) hashToCompare() (h mvcc.KeyValueHash, ok bool) {
	const behind = 3
	list := m.server.KV().HashStorage().Hashes()
	if len(list) < behind {
		return h, false
	}
	slices.SortFunc(list, func(a, b mvcc.KeyValueHash) int { return cmp.Compare(a.Revision, b.Revision) })
	return list[len(list)-behind], true
}

// fetchHashes collects all other members' hashes for h's compaction, without waiting for a member that is behind. It reads
// the certificates each time, because they may have been replaced, and returns an error only if it cannot read them.
func (m *Member) fetchHashes(request hashRequest, h mvcc.KeyValueHash, timeout time.Duration) ([]peerHash, error) {
	transport, err := m.cfg.peerTransport()
	if err != nil {
		return nil, err
	}
	defer transport.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(m.ctx, timeout)
	defer cancel()
	return m.collectHashes(ctx, request, transport, m.Members(), rangeOf(h), 0), nil
}

// evaluateHashes compares this member's hash with the others. If a majority agrees on a different hash, it creates
// differFile, reports this member as stopped with ErrDataDiffers and returns true. It only logs any other difference.
func (m *Member) evaluateHashes(own mvcc.KeyValueHash, others []peerHash) (stopped bool) {
	members := m.Members()
	var differing []peerHash // without members that were removed since they answered
	var names []string
	for _, info := range members {
		if i := slices.IndexFunc(others, func(p peerHash) bool { return p.member == info.ID && p.hash != own.Hash }); i >= 0 {
			differing, names = append(differing, others[i]), append(names, memberLabel(types.ID(info.ID), info.Name))
		}
	}
	if len(differing) == 0 {
		return false
	}
	m.differences.Add(1)
	if verdictOf(own.Hash, differing, len(members)) != verdictOutvoted {
		slices.Sort(names)
		m.log.Error("members have different data", "this", m.Name(), "others", names, "revision", own.Revision)
		return false
	}
	err := fmt.Errorf("%w: a majority differs at revision %d", ErrDataDiffers, own.Revision)
	if werr := m.cfg.writeDifferFile(err); werr != nil {
		m.log.Error("cannot mark the data directory", "err", werr)
	}
	m.exit.setCause(err)
	return true
}

// Differences returns how many comparisons have found a difference between this member's data and
// another member's.
func (m *Member) Differences() uint64 { return m.differences.Load() }
