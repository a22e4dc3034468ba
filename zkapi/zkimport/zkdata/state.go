// Package zkdata parses the snapshots and transaction logs of Apache ZooKeeper, and replays the logs.
//
// It opens no file and reads no clock. Its functions accept any input: they return an [*Error] for a damaged,
// truncated or foreign file, and allocate memory only for bytes that they have read.
//
// Programs may not import this package, because its exported names change freely.
package zkdata

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// ConfigPath is the znode in which ZooKeeper lists the servers of the ensemble.
const ConfigPath = "/zookeeper/config"

// A Node is a znode as ZooKeeper stores it.
type Node struct {
	Data                []byte      // nil is null
	ACL                 []znode.ACL // shared between nodes; nil until [State.Finish]: the snapshot lacks it
	Czxid, Mzxid, Pzxid int64
	Ctime, Mtime        int64
	Owner               int64 // a session's id, 0, or the mark of a container or a TTL znode: see [State.Kind]
	Version, Aversion   int32
	Creates             int32 // children ever created; ZooKeeper calls it cversion, but clients see another number
}

// The marks in [Node.Owner].
const (
	containerOwner int64 = math.MinInt64
	ttlOwner       int64 = -1 << 56 // plus the time to live
)

// A State is the data of a ZooKeeper server. It is not safe for concurrent use.
type State struct {
	Nodes    map[string]*Node // by path; the root is "/"
	Sessions map[int64]int32  // timeouts in milliseconds, by id
	Zxid     int64            // of the last transaction
	Time     int64            // of the last replayed transaction, in milliseconds since 1970; 0: none
	LostACLs []string         // paths of the znodes whose ACL is in no file, in order; set by [State.Finish]

	// MayLackLog is set if the replay has entered a new epoch. The zxids do not show whether the one before was complete.
	MayLackLog bool

	limit        int
	snapshotZxid int64 // the state includes all transactions up to this one
	fuzzyZxid    int64 // the snapshot includes parts of the transactions up to this one

	replayed map[int64]uint32              // checksums of the headers of the replayed transactions, by zxid
	owned    map[int64]map[string]struct{} // paths of the ephemerals, by session
	acls     map[string][]znode.ACL        // the ACLs in the logs, by their encoding
	digest   *uint64                       // of the tree after the last transaction, as ZooKeeper logged it; nil: none

	snapshotHasDigest bool
	counterIsStuck    bool // ZooKeeper has refused to wrap a parent's counter, but its logged digests assume that it did
}

// NewState returns the state of a server before its first transaction. ZooKeeper 3.4 writes no snapshot of it. limit is
// the largest size of a transaction in [State.Replay].
func NewState(limit int) *State {
	st := newState(0, limit)
	for _, path := range []string{"/", "/zookeeper", "/zookeeper/quota"} {
		st.put(path, &Node{Data: []byte{}, ACL: znode.OpenACL})
	}
	return st
}

func newState(zxid int64, limit int) *State {
	return &State{
		Nodes: map[string]*Node{}, Sessions: map[int64]int32{}, Zxid: zxid, limit: limit, snapshotZxid: zxid,
		replayed: map[int64]uint32{}, owned: map[int64]map[string]struct{}{}, acls: map[string][]znode.ACL{},
	}
}

// Kind returns the kind of a znode, and the time to live of a [znode.TTL] znode in milliseconds.
func (st *State) Kind(n *Node) (kind znode.Kind, ttl int64) {
	switch {
	case n.Owner == 0:
		return znode.Persistent, 0
	case n.Owner == containerOwner:
		return znode.Container, 0
	case n.Owner&^znode.MaxTTL == ttlOwner && st.Sessions[n.Owner] == 0:
		return znode.TTL, n.Owner & znode.MaxTTL
	}
	return znode.Ephemeral, 0
}

// put adds or replaces a znode.
func (st *State) put(path string, n *Node) {
	if old := st.Nodes[path]; old != nil {
		delete(st.owned[old.Owner], path)
	}
	st.Nodes[path] = n
	if kind, _ := st.Kind(n); kind == znode.Ephemeral {
		if st.owned[n.Owner] == nil {
			st.owned[n.Owner] = map[string]struct{}{}
		}
		st.owned[n.Owner][path] = struct{}{}
	}
}

// parent returns the parent of the znode at path, or nil.
func (st *State) parent(path string) *Node {
	dir, _ := znode.Split(path)
	return st.Nodes[dir]
}

// remove deletes a znode if it exists. The parent changes in any case, because the snapshot may have the parent from
// before the deletion.
func (st *State) remove(path string, zxid int64) {
	if parent := st.parent(path); parent != nil {
		parent.Pzxid = max(parent.Pzxid, zxid)
	}
	if n := st.Nodes[path]; n != nil {
		delete(st.owned[n.Owner], path)
		delete(st.Nodes, path)
	}
}

func (st *State) closeSession(id, zxid int64) {
	for path := range st.owned[id] {
		st.remove(path, zxid)
	}
	delete(st.owned, id)
	delete(st.Sessions, id)
}

// Finish ends the replay. It deletes the ephemerals whose session has ended, as ZooKeeper does when it starts. It
// returns an error if the znodes do not form a tree, which means that transactions are missing.
//
// ZooKeeper can lose the ACL of a znode, and then rejects all access to it. Such a znode gets an ACL that grants nothing.
func (st *State) Finish() error {
	if st.fuzzyZxid > st.Zxid {
		return fmt.Errorf("the snapshot has changes up to zxid %#x, but the logs end at %#x: a log is missing or truncated", st.fuzzyZxid, st.Zxid)
	}
	for id := range st.owned {
		if st.Sessions[id] == 0 {
			st.closeSession(id, st.Zxid)
		}
	}
	for path, n := range st.Nodes {
		if n.ACL == nil && path != ConfigPath { // no import keeps the configuration
			n.ACL = []znode.ACL{{Scheme: "world", ID: "anyone"}}
			st.LostACLs = append(st.LostACLs, path)
		}
		if path == "/" {
			continue
		}
		parent := st.parent(path)
		if parent == nil {
			return fmt.Errorf("neither the snapshot nor the logs have the parent of %s: a log is missing", path)
		}
		if kind, _ := st.Kind(parent); kind == znode.Ephemeral {
			return fmt.Errorf("the parent of %s is ephemeral: a log is missing", path)
		}
	}
	slices.Sort(st.LostACLs)
	return nil
}

// Difference names a session or a znode in which two finished states differ, or returns "" if they agree. It ignores
// pzxids and lost ACLs, in which healthy servers can differ.
func (st *State) Difference(other *State) string {
	for _, pair := range [][2]*State{{st, other}, {other, st}} {
		for path, n := range pair[0].Nodes {
			if !isInternal(path) && !n.agrees(pair[1].Nodes[path]) {
				return path
			}
		}
		for id := range pair[0].Sessions {
			if pair[1].Sessions[id] == 0 {
				return fmt.Sprintf("session %#x", uint64(id))
			}
		}
	}
	return ""
}

func (n *Node) agrees(other *Node) bool {
	return other != nil && n.Czxid == other.Czxid && n.Mzxid == other.Mzxid && n.Owner == other.Owner &&
		n.Version == other.Version && n.Aversion == other.Aversion && n.Creates == other.Creates && bytes.Equal(n.Data, other.Data)
}
