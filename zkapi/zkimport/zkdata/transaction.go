package zkdata

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// The snapshot may already show the effects of a transaction, and of later ones. So no transaction fails here. A create
// replaces the whole znode, because the log has all its later changes. Other changes set absolute values, and a
// parent's counters only grow. After the last transaction, each znode has the state that it had in ZooKeeper.

// The digest that follows a transaction since ZooKeeper 3.6.
const (
	txnDigestBytes = 12
	digestVersion  = 2
)

// A header has the fields that all changes of a transaction share.
type header struct {
	session, zxid, time int64
	hasDigest           bool // set only for a multi; otherwise the digest follows the change
}

// apply applies a transaction. It keeps no reference to txn.
func (st *State) apply(txn []byte) error {
	r := jute.NewReader(txn)
	h := header{session: r.Long()}
	r.Int() // the client's number for the request
	h.zxid, h.time = r.Long(), r.Long()
	var err error
	op := jute.Op(r.Int())
	switch op {
	case jute.OpCreateSession:
		timeout := r.Int()
		if h.session == 0 || timeout <= 0 {
			return fmt.Errorf("session %#x has the timeout %d", uint64(h.session), timeout)
		}
		st.Sessions[h.session] = timeout
	case jute.OpCloseSession:
		st.applyClose(h, &r)
	case jute.OpMulti:
		err = st.applyMulti(h, &r)
	default:
		err = st.applyChange(h, op, txn, &r)
	}
	if err = errors.Join(err, r.Err()); err != nil {
		return err
	}
	if op != jute.OpError || h.zxid != st.Zxid+1 { // an error has no digest, but the one before it remains valid
		st.digest = nil
	}
	st.Zxid, st.Time = h.zxid, h.time
	if r.Len() == txnDigestBytes && r.Int() == digestVersion {
		st.digest = new(uint64(r.Long()))
	}
	return nil
}

// applyClose closes a session. The list of its ephemerals is optional. It matters for those that the snapshot lacks
// already, because their parents may be older.
func (st *State) applyClose(h header, r *jute.Reader) {
	list := *r
	if paths := list.Texts(); list.Err() == nil && (list.Len() == 0 || list.Len() == txnDigestBytes) {
		*r = list
		for _, path := range paths {
			if znode.ValidatePath(path) == nil && path != "/" {
				st.remove(path, h.zxid)
			}
		}
	}
	st.closeSession(h.session, h.zxid)
}

// applyMulti applies all changes of a multi, or none if one of them is an error.
func (st *State) applyMulti(h header, r *jute.Reader) error {
	count := r.Int()
	changes, failed := *r, false
	for i := int32(0); i < count && r.Err() == nil; i++ {
		failed = jute.Op(r.Int()) == jute.OpError || failed
		r.Buffer()
	}
	if failed || r.Err() != nil {
		return nil // the caller reports r.Err
	}
	h.hasDigest = r.Len() == txnDigestBytes
	for range count {
		op, body := jute.Op(changes.Int()), changes.Buffer()
		change := jute.NewReader(body)
		if err := errors.Join(st.applyChange(h, op, body, &change), change.Err()); err != nil {
			return err
		}
	}
	return nil
}

// applyChange applies the change of one znode. r reads the end of body.
func (st *State) applyChange(h header, op jute.Op, body []byte, r *jute.Reader) error {
	if op == jute.OpError {
		r.Int()
		return nil
	}
	path := string(r.Buffer())
	n, needsParent := st.Nodes[path], false
	if n == nil {
		n = &Node{} // the znode was deleted before the snapshot reached it
	}
	switch op {
	case jute.OpCreate, jute.OpCreate2, jute.OpCreateContainer, jute.OpCreateTTL:
		needsParent = true
		st.create(h, op, path, body, r)
	case jute.OpDelete, jute.OpDeleteContainer:
		needsParent = true
		st.remove(path, h.zxid)
	case jute.OpSetData, jute.OpReconfig:
		n.Data, n.Version, n.Mzxid, n.Mtime = bytes.Clone(r.Buffer()), r.Int(), h.zxid, h.time
	case jute.OpSetACL:
		n.ACL, n.Aversion = st.acl(body, r), r.Int()
	case jute.OpCheck:
		r.Int()
	default:
		return fmt.Errorf("its type (%v) is unknown: a later version of ZooKeeper may have written it", op)
	}
	if znode.ValidatePath(path) != nil || needsParent && path == "/" {
		return fmt.Errorf("the path %.100q is invalid", path)
	}
	return nil
}

func (st *State) create(h header, op jute.Op, path string, body []byte, r *jute.Reader) {
	n := &Node{Data: bytes.Clone(r.Buffer()), ACL: st.acl(body, r), Czxid: h.zxid, Mzxid: h.zxid, Pzxid: h.zxid, Ctime: h.time, Mtime: h.time}
	if op == jute.OpCreateContainer {
		n.Owner = containerOwner
	} else if op != jute.OpCreateTTL && r.Bool() {
		n.Owner = h.session
	}
	creates := int32(nextCount)
	if op != jute.OpCreate || r.Len() > 0 { // ZooKeeper before 3.4 logs no counter
		creates = r.Int()
	}
	if op == jute.OpCreateTTL {
		n.Owner = ttlOwner | r.Long()&znode.MaxTTL
	}
	if parent := st.parent(path); parent != nil {
		st.countCreate(parent, creates, h.zxid, h.hasDigest || r.Len() == txnDigestBytes)
	}
	st.put(path, n)
}

// nextCount stands for the parent's counter plus one.
const nextCount = -1

// countCreate raises the counter of a parent to creates. At the end of its range, the counter wraps up to ZooKeeper 3.5.
// From 3.6, which also logs digests, it stays there.
func (st *State) countCreate(parent *Node, creates int32, zxid int64, hasDigest bool) {
	if creates == nextCount {
		creates = parent.Creates + 1
	}
	switch isLater := creates-parent.Creates > 0; { // also across the end of the range
	case isLater && hasDigest && creates < parent.Creates:
		st.counterIsStuck = true
	case isLater:
		parent.Creates, parent.Pzxid = creates, zxid
	}
}

// acl reads an ACL. Equal ACLs share their memory. r reads the end of body.
func (st *State) acl(body []byte, r *jute.Reader) []znode.ACL {
	encoded := body[len(body)-r.Len():]
	if r.ACL() == nil {
		return znode.OpenACL
	}
	encoded = encoded[:len(encoded)-r.Len()]
	list, known := st.acls[string(encoded)]
	if !known {
		copied := jute.NewReader(bytes.Clone(encoded)) // the texts of the result refer to it
		list = copied.ACL()
		st.acls[string(encoded)] = list
	}
	return list
}
