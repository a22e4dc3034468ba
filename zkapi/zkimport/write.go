package zkimport

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

// Write writes a Lockkeeper snapshot to path, which must be an empty file. The same files of ZooKeeper result in the same
// bytes. After an error, the caller removes the file. Write stops when ctx ends.
//
// The snapshot has ZooKeeper's epoch, and the restore raises it.
func (im *Import) Write(ctx context.Context, path string) error {
	if err := im.checkEpoch(); err != nil {
		return err
	}
	return quorum.CreateSnapshot(ctx, path, im.keys)
}

// keys yields the keys and values of the snapshot. It reuses the memory of the values.
func (im *Import) keys(yield func(key string, value []byte) bool) {
	st := im.state
	var value []byte
	owners := map[int64]znode.SessionID{}
	for _, id := range slices.Sorted(maps.Keys(st.Sessions)) {
		s := im.session(id)
		owners[id], value = s.ID, record.AppendSession(value[:0], &s)
		if !yield(record.SessionKey(s.ID), value) {
			return
		}
	}
	paths := slices.AppendSeq(make([]string, 0, len(st.Nodes)), maps.Keys(st.Nodes))
	slices.Sort(paths)
	exhausted := exhaustedCounters(st)
	for i, path := range paths {
		if path == zkdata.ConfigPath { // Curator would replace its connection string by the addresses in it
			continue
		}
		if i%1024 == 0 {
			im.options.progress("writing the snapshot", int64(i), int64(len(paths)))
		}
		n := st.Nodes[path]
		c := im.content(n, owners[n.Owner])
		if value = record.AppendContent(value[:0], &c); !yield(record.NodeKey(path), value) {
			return
		}
		if n.Creates == 0 && n.Pzxid == n.Czxid {
			continue
		}
		counters := znode.Counters{Creates: int64(uint32(n.Creates)), Pzxid: n.Pzxid}
		if exhausted[path] {
			counters.Creates++
		}
		if value = record.AppendCounters(value[:0], counters); !yield(record.CountersKey(path), value) {
			return
		}
	}
	epoch := uint64(im.Epoch)
	_ = yield(record.MarkerKey, record.AppendMarker(nil, record.Marker{})) && // the keys before it are complete
		yield(record.GuardKey, record.AppendGuard(nil, record.Guard{Format: record.Format3, Epoch: epoch, Zxid: st.Zxid})) &&
		yield(record.EpochKey, record.AppendEpoch(nil, record.Epoch{Number: epoch}))
}

// exhaustedCounters returns the paths of the znodes whose sequence counter has stopped at ZooKeeper's highest number, and
// that have a child with this number. Their next child needs a higher one.
func exhaustedCounters(st *zkdata.State) map[string]bool {
	last, paths := strconv.Itoa(math.MaxInt32), map[string]bool{}
	for path := range st.Nodes {
		if !strings.HasSuffix(path, last) {
			continue
		}
		if dir, _ := znode.Split(path); st.Nodes[dir].Creates == math.MaxInt32 {
			paths[dir] = true
		}
	}
	return paths
}

func (im *Import) content(n *zkdata.Node, owner znode.SessionID) znode.Content {
	c := znode.Content{
		Data: n.Data, ACL: n.ACL, Owner: owner, Czxid: n.Czxid, Mzxid: n.Mzxid, Ctime: n.Ctime, Mtime: n.Mtime,
		Version: n.Version, Aversion: n.Aversion,
	}
	if c.Kind, c.TTL = im.state.Kind(n); c.Kind == znode.Container {
		c.TTL = znode.ClientContainerTTL
	}
	return c
}

// session returns the record of a session. The files do not say when a session was opened, so it counts as opened by the
// last transaction.
func (im *Import) session(id int64) znode.Session {
	st := im.state
	s := znode.Session{
		ID: znode.SessionID(id), TTL: time.Duration(st.Sessions[id]) * time.Millisecond, Opened: st.Time, Czxid: st.Zxid,
		Protocol: znode.ZooKeeper, Labels: map[string]string{"door": "zookeeper"}, ImportedZxid: st.Zxid,
	}
	if id < 0 {
		// Lockkeeper's ids are positive, so the client cannot continue. But it may still use its locks until its timeout.
		// So they stay for that long, in a session that no client knows.
		s.ID, s.ImportedZxid = StandInID(id), 0
	}
	return s
}

// StandInID returns the id of the session that keeps the ephemerals of a ZooKeeper session with a negative id.
func StandInID(id int64) znode.SessionID {
	// Bit 55 is the highest bit of a clock that takes 17 years to change it. Flipping it avoids the ids of other servers.
	return znode.SessionID(id&math.MaxInt64 ^ 1<<55)
}
