package zkdata

import (
	"bytes"
	"hash/adler32"
	"io"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	openACLID = -1 // stands for the open ACL, which a snapshot need not list
	endMark   = "/"

	// Sizes in a snapshot, in bytes.
	minACLEntry = 12 // permissions and two lengths
	nodeTail    = 68 // the id of a znode's ACL, and its Stat
	sealBytes   = 13 // a checksum and endMark
	digestBytes = 20 // a zxid, a version and the digest of the tree
)

// ReadSnapshot reads a snapshot, which may be compressed with gzip or snappy. zxid is the number in the file's name.
// limit is the largest size of a value in the snapshot, and of a transaction in [State.Replay].
//
// ZooKeeper continues to apply transactions while it writes a snapshot. So the result is consistent only after
// [State.Replay] of the later logs.
func ReadSnapshot(r io.Reader, zxid int64, limit int) (*State, error) {
	st := newState(zxid, limit)
	s := decompress(newStream(r, limit))
	s.sum = adler32.New()
	s.header(snapshotMagic, "snapshot")
	st.readSessions(s)
	st.readNodes(s, readACLs(s))
	s.seal()
	st.readTrailers(s)
	if s.err != nil {
		return nil, s.err
	}
	return st, nil
}

func (st *State) readSessions(s *stream) {
	for n := s.count(); n > 0 && s.err == nil; n-- {
		id, timeout := s.long(), s.int()
		if id == 0 || timeout <= 0 {
			s.fail("session %#x has the timeout %d: the file is damaged", uint64(id), timeout)
		}
		st.Sessions[id] = timeout
	}
}

// count reads the length of a list.
func (s *stream) count() int {
	n := s.int()
	if n < 0 {
		s.checkSize(int64(n))
	}
	return int(n)
}

// readACLs returns the ACLs of a snapshot by their ids.
func readACLs(s *stream) map[int64][]znode.ACL {
	acls := map[int64][]znode.ACL{openACLID: znode.OpenACL}
	for n := s.count(); n > 0 && s.err == nil; n-- {
		id, entries := s.long(), s.count()
		s.checkSize(int64(entries) * minACLEntry)
		list := []znode.ACL{}
		for ; entries > 0 && s.err == nil; entries-- {
			entry := znode.ACL{Perms: znode.Perm(s.int()), Scheme: s.text(), ID: s.text()}
			if entry.Scheme == "" {
				s.fail("an ACL has no scheme: the file is damaged")
			}
			list = append(list, entry)
		}
		if acls[id] != nil {
			s.fail("ACL %d is listed twice: the file is damaged", id)
		}
		acls[id] = slices.Clip(list)
	}
	return acls
}

// readNodes reads the znodes. Each follows its parent. The root is the first, and has the empty path.
func (st *State) readNodes(s *stream, acls map[int64][]znode.ACL) {
	for s.err == nil {
		path := s.text()
		switch {
		case len(st.Nodes) == 0 && path == "":
			path = "/"
		case len(st.Nodes) > 0 && path == endMark:
			return
		case znode.ValidatePath(path) != nil || st.parent(path) == nil:
			s.fail("the path %.100q is invalid or has no parent: the file is damaged", path)
		}
		n := &Node{Data: s.data()}
		r := jute.NewReader(s.read(nodeTail))
		n.ACL = acls[r.Long()] // missing if the ACL is newer than the list; the log then has it
		n.Czxid, n.Mzxid, n.Ctime, n.Mtime = r.Long(), r.Long(), r.Long(), r.Long()
		n.Version, n.Creates, n.Aversion = r.Int(), r.Int(), r.Int()
		n.Owner, n.Pzxid = r.Long(), r.Long()
		if path != ConfigPath { // its mzxid is the version of the configuration
			st.fuzzyZxid = max(st.fuzzyZxid, n.Czxid, n.Mzxid, n.Pzxid)
		}
		st.put(path, n)
	}
}

// text returns a copy of the next string, or "" for null.
func (s *stream) text() string { return string(s.buffer()) }

// data returns a copy of the next buffer. The stream has read before, so an empty buffer is not nil.
func (s *stream) data() []byte { return bytes.Clone(s.buffer()) }

// seal reads and compares the checksum of all bytes so far.
func (s *stream) seal() {
	want := s.sum.Sum32()
	if s.long() != int64(want) {
		s.fail("the checksum of the bytes before this offset does not match: the file is damaged")
	}
	if s.text() != endMark {
		s.fail("the mark after a checksum is wrong: the file is damaged")
	}
}

// readTrailers reads the optional parts after the first checksum: the digest of the tree (from ZooKeeper 3.6) and the
// last zxid (from 3.9). Each begins with a zxid and has a checksum of its own. A server can switch off each of them.
func (st *State) readTrailers(s *stream) {
	if head, _ := s.in.Peek(digestBytes + sealBytes); len(head) == digestBytes+sealBytes {
		st.readFuzzyZxid(s)
		s.read(digestBytes - 8)
		st.snapshotHasDigest = true
		s.seal()
	}
	if !s.atEnd() {
		st.readFuzzyZxid(s)
		s.seal()
	}
	if !s.atEnd() {
		s.failAt(s.offset, "the file continues after its last checksum")
	}
}

func (st *State) readFuzzyZxid(s *stream) {
	if zxid := s.long(); uint32(zxid) != 0 { // an epoch begins with the counter 0, which is no transaction
		st.fuzzyZxid = max(st.fuzzyZxid, zxid)
	}
}
