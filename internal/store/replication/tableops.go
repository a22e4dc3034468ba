package replication

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A tableOps collects the operations of a transaction. As a [znode.TableWriter], it writes the table: the keys of
// znodes, counters, sessions and fences.
// All values share one slice. If append reallocates it, the earlier values keep the old array.
type tableOps struct {
	ops    []quorum.Op
	values []byte
	keys   int // total size of the keys
}

// put adds an operation. appended is the result of appending the key's new value to t.values.
func (t *tableOps) put(key string, appended []byte) {
	t.ops = append(t.ops, quorum.Op{Key: key, Value: appended[len(t.values):len(appended):len(appended)]})
	t.values = appended
	t.keys += len(key)
}

func (t *tableOps) delete(key string) {
	t.ops = append(t.ops, quorum.Op{Key: key, Delete: true})
	t.keys += len(key)
}

// size returns the approximate size of the operations in bytes.
func (t *tableOps) size() int { return t.keys + len(t.values) }

// WriteNode writes or deletes the key of a znode.
func (t *tableOps) WriteNode(path string, c *znode.Content) {
	if c == nil {
		t.delete(record.NodeKey(path))
	} else {
		t.put(record.NodeKey(path), record.AppendContent(t.values, c))
	}
}

// WriteCounters writes or deletes the key of a znode's child counters.
func (t *tableOps) WriteCounters(path string, c *znode.Counters) {
	if c == nil {
		t.delete(record.CountersKey(path))
	} else {
		t.put(record.CountersKey(path), record.AppendCounters(t.values, *c))
	}
}

// WriteSession writes or deletes the key of a session.
func (t *tableOps) WriteSession(id znode.SessionID, s *znode.Session) {
	if s == nil {
		t.delete(record.SessionKey(id))
	} else {
		t.put(record.SessionKey(id), record.AppendSession(t.values, s))
	}
}

// WriteFence writes or deletes the key of a fence.
func (t *tableOps) WriteFence(name string, token int64) {
	if token == 0 {
		t.delete(record.FenceKey(name))
	} else {
		t.put(record.FenceKey(name), record.AppendFence(t.values, token))
	}
}

// A restoreOps is a tableOps for millions of keys. It keeps the keys of counters apart, so that znodes in the order of
// their paths result in sorted keys.
type restoreOps struct {
	tableOps
	counters tableOps
}

// WriteNode writes or deletes the key of a znode.
func (t *restoreOps) WriteNode(path string, c *znode.Content) {
	t.makeRoom()
	t.tableOps.WriteNode(path, c)
}

// WriteCounters writes or deletes the key of a znode's child counters.
func (t *restoreOps) WriteCounters(path string, c *znode.Counters) {
	t.counters.makeRoom()
	t.counters.WriteCounters(path, c)
}

// makeRoom saves most of the copying that append would do, which grows a large slice by only a quarter. Afterwards, size
// is too low.
func (t *tableOps) makeRoom() {
	const chunk, spare = 1 << 20, 4 << 10
	if len(t.values) > chunk-spare {
		t.values = make([]byte, 0, chunk)
	}
	if len(t.ops) == cap(t.ops) {
		t.ops = slices.Grow(t.ops, len(t.ops))
	}
}
