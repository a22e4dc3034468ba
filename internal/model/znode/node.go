package znode

import "unique"

// A Kind says when the leader deletes a znode by itself.
type Kind uint8

// The kinds of znodes.
const (
	Persistent Kind = iota // never
	Ephemeral              // when its session ends
	Container              // after its last child is deleted
	TTL                    // when it has no children, and its data have not changed for its time to live
)

// MaxTTL is the longest time to live of a [TTL] znode, in milliseconds.
const MaxTTL = 0xff_ffff_ffff

// String returns the kind's name in lower case.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "unknown"
}

var kindNames = [...]string{Persistent: "persistent", Ephemeral: "ephemeral", Container: "container", TTL: "ttl"}

// A Stat is the metadata that ZooKeeper's clients get for a znode. Times are in milliseconds since
// 1970.
type Stat struct {
	Czxid, Mzxid   int64 // zxids of its creation and of the last change of its data
	Ctime, Mtime   int64
	Version        int32 // of the data
	Cversion       int32 // of the list of children
	Aversion       int32 // of the ACL
	EphemeralOwner int64 // the znode's session; 0 unless it is ephemeral
	DataLength     int32
	NumChildren    int32
	Pzxid          int64 // zxid of the last child created or deleted; Czxid before the first
}

// cversion returns how many creates and deletes of children a znode has had. creates is the number of
// children ever created, and children the number of those that exist.
func cversion(creates int64, children int32) int32 {
	return int32(2*creates - int64(children))
}

// A Node is one znode of a [Tree]. Read it only while the tree does not change, and do not modify
// anything that its methods return. A deleted Node keeps its last state.
type Node struct {
	path            string
	data            []byte
	acl             []ACL
	attempts        []Attempt
	account         unique.Handle[string] // see Account
	parent          *Node
	children        *orderedSet[*Node] // nil before the first child
	exclusiveIndex  *orderedSet[*Node] // exclusive queue entries; see addToQueue
	queueIndex      *orderedSet[*Node] // all queue entries, if the children are many; see updateQueueIndex
	queueKey                           // position among the siblings
	ttl             int64              // in milliseconds; see TTL
	owner           SessionID
	czxid           int64
	mzxid           int64
	ctime           int64
	mtime           int64
	pzxid           int64
	creates         int64 // children ever created
	version         int32
	aversion        int32
	queueLen        int32 // queue entries among the children
	numShared       int32 // shared entries in the queue
	numNative       int32 // native entries in the queue; see isNative
	numParticipants int32 // see NumParticipants
	// dataLength is for Stat. It can differ from len(data) while a batch in record.Format1 is applied. That format
	// stores only the last data that a batch gives a znode, so data may already be that of a later change.
	dataLength int32
	kind       Kind
	unordered  bool // the czxids of the queue's entries may not be in the queue's order
}

// Path returns the znode's full path.
func (n *Node) Path() string { return n.path }

// Name returns the last component of the path. It is empty for "/".
func (n *Node) Name() string {
	_, name := Split(n.path)
	return name
}

// Data returns the znode's data. Nil is ZooKeeper's null, which differs from empty data.
func (n *Node) Data() []byte { return n.data }

// PublicData is [Node.Data], or nil unless the ACL lets everyone read. Lists, events, errors and log lines use it, because
// they reach clients for which no ACL was checked.
func (n *Node) PublicData() []byte {
	if !Permits(n.acl, nil, PermRead) {
		return nil
	}
	return n.data
}

// ACL returns the access control list.
func (n *Node) ACL() []ACL { return n.acl }

// Kind returns the znode's kind.
func (n *Node) Kind() Kind { return n.kind }

// TTL returns the time to live of a [TTL] znode, or the lock-delay of an [Ephemeral] queue entry (see
// [Op.LockDelay]), in milliseconds. For a [Container], it is not a duration: it is ClientContainerTTL if a client
// created the container explicitly, and 0 if it was created as a missing parent.
func (n *Node) TTL() int64 { return n.ttl }

// Owner returns the session of an [Ephemeral] znode. It is 0 for other kinds.
func (n *Node) Owner() SessionID { return n.owner }

// Czxid returns the zxid that created the znode. For a queue entry, it is the fencing token. A reader that has
// replaced a writer in an [OpDowngrade] has the writer's czxid.
func (n *Node) Czxid() int64 { return n.czxid }

// NumChildren returns the number of children.
func (n *Node) NumChildren() int {
	if n.children == nil {
		return 0
	}
	return n.children.len()
}

// Stat returns the znode's metadata.
func (n *Node) Stat() Stat {
	children := int32(n.NumChildren())
	return Stat{
		Czxid: n.czxid, Mzxid: n.mzxid, Ctime: n.ctime, Mtime: n.mtime,
		Version: n.version, Cversion: cversion(n.creates, children), Aversion: n.aversion,
		EphemeralOwner: int64(n.owner), DataLength: n.dataLength, NumChildren: children, Pzxid: n.pzxid,
	}
}

// Content returns the value of the znode's own key in etcd.
func (n *Node) Content() Content {
	return Content{
		Data: n.data, ACL: n.acl, Kind: n.kind, TTL: n.ttl, Owner: n.owner,
		Czxid: n.czxid, Mzxid: n.mzxid, Ctime: n.ctime, Mtime: n.mtime,
		Version: n.version, Aversion: n.aversion, Attempts: n.attempts, Account: n.Account(),
	}
}

// Counters returns the value of the znode's child-counter key in etcd. There is no key if Creates is 0.
func (n *Node) Counters() Counters { return Counters{Creates: n.creates, Pzxid: n.pzxid} }

// setContent sets the fields that the znode's own key contains. The caller must set dataLength.
func (n *Node) setContent(c *Content) {
	n.data, n.acl, n.kind, n.ttl, n.owner = c.Data, shareOpenACL(c.ACL), c.Kind, c.TTL, c.Owner
	n.czxid, n.mzxid, n.ctime, n.mtime = c.Czxid, c.Mzxid, c.Ctime, c.Mtime
	n.version, n.aversion, n.attempts = c.Version, c.Aversion, c.Attempts
	n.chargeTo(c.Account)
}
