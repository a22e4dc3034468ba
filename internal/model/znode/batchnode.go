package znode

import "slices"

// A batchNode is a znode with the batch's changes so far. In etcd, a znode has its own key, for its [Content], and
// may have a counters key; see [Counters].
type batchNode struct {
	Content
	path            string
	creates         int64 // children ever created
	pzxid           int64
	children        int32
	queueLen        int32  // queue entries among the children
	numShared       int32  // shared entries in the queue
	numNative       int32  // native entries in the queue; see isNative
	numParticipants int32  // see [Node.NumParticipants]
	savedBy         uint64 // requestCount of the last request that saved the znode for undo
	relatedDeleteAt int64  // zxid of the request in which removeRelated deleted the znode
	exists          bool
	created         bool // this batch created it
	queueKey             // position among the siblings
}

func (n *batchNode) dataLength() int32 { return int32(len(n.Data)) }

// A batchSession is a session with the batch's changes so far.
type batchSession struct {
	id      SessionID
	record  *Session // nil if the session does not exist
	savedBy uint64
	created orderedSet[*batchNode] // ephemerals that this batch has created and that still exist
}

// These types hold znodes, sessions and fences as they were before the current request, if it may have
// to be undone. The savedBy fields ensure one copy for each request.
type (
	undoNode struct {
		node  *batchNode
		saved batchNode
	}
	undoSession struct {
		session *batchSession
		record  *Session
	}
	undoFence struct {
		name  string
		token int64
		known bool // this batch had changed the fence before
	}
)

func byBatchPath(a, b *batchNode) bool { return a.path < b.path }

// find returns the znode at path, or nil. On the first call for a path, it copies the znode from the
// previous batch or from the tree.
func (b *Batch) find(path string) *batchNode {
	n, ok := b.nodes[path]
	if !ok && b.previous != nil {
		if found, known := b.previous.nodes[path]; known {
			n, ok = b.copyFromPrevious(found), true
		}
	}
	if ok {
		if !n.exists {
			return nil
		}
		return n
	}
	found, ok := b.tree.nodes[path]
	if !ok {
		return nil
	}
	n = b.newNode(found.path)
	n.Content = found.Content()
	n.exists = true
	n.creates, n.pzxid = found.creates, found.pzxid
	n.children, n.queueLen, n.numShared, n.queueKey = int32(found.NumChildren()), found.queueLen, found.numShared, found.queueKey
	n.numNative, n.numParticipants = found.numNative, found.numParticipants
	return n
}

// copyFromPrevious copies a znode from the previous batch, even if that batch has deleted it.
func (b *Batch) copyFromPrevious(found *batchNode) *batchNode {
	n := b.newNode(found.path)
	n.queueKey = found.queueKey
	if !found.exists {
		return n
	}
	n.Content = found.Content
	n.exists = true
	n.creates, n.pzxid = found.creates, found.pzxid
	n.children, n.queueLen, n.numShared, n.numParticipants = found.children, found.queueLen, found.numShared, found.numParticipants
	n.numNative = found.numNative
	return n
}

// nodeFor returns the batchNode for a znode that is about to be created at path.
func (b *Batch) nodeFor(path string) *batchNode {
	if n, ok := b.nodes[path]; ok {
		return n
	}
	return b.newNode(path)
}

func (n *batchNode) name() string {
	_, name := Split(n.path)
	return name
}

func (b *Batch) newNode(path string) *batchNode {
	i := len(b.nodeList)
	b.nodeList = slices.Grow(b.nodeList, 1)[:i+1]
	if b.nodeList[i] == nil { // otherwise it is left from an earlier batch
		b.nodeList[i] = new(batchNode)
	}
	n := b.nodeList[i]
	*n = batchNode{path: path}
	b.nodes[path] = n
	return n
}

// session returns the session as the batch leaves it. Its record is nil if there is no such session.
func (b *Batch) session(id SessionID) *batchSession {
	if s, ok := b.sessions[id]; ok {
		return s
	}
	s := &batchSession{id: id, created: orderedSet[*batchNode]{less: byBatchPath}}
	s.record, _ = b.Session(id)
	b.sessions[id] = s
	return s
}

// saveForUndo must be called before a znode is changed.
func (b *Batch) saveForUndo(n *batchNode) {
	if b.needsUndo && n.savedBy != b.requestCount {
		n.savedBy = b.requestCount
		b.undoNodes = append(b.undoNodes, undoNode{n, *n})
	}
}

// saveSessionForUndo must be called before a session's record is changed.
func (b *Batch) saveSessionForUndo(s *batchSession) {
	if b.needsUndo && s.savedBy != b.requestCount {
		s.savedBy = b.requestCount
		b.undoSessions = append(b.undoSessions, undoSession{s, s.record})
	}
}

// undo reverts everything that the current request has done.
func (b *Batch) undo() {
	for i := range b.undoNodes {
		u := &b.undoNodes[i]
		b.removeEphemeral(u.node)
		b.trackUsage(u.node, -1)
		*u.node = u.saved
		b.trackUsage(u.node, 1)
		b.addEphemeral(u.node)
	}
	for _, u := range b.undoSessions {
		b.uses.replaceSession(u.session.record, u.record)
		u.session.record = u.record
	}
	for i := len(b.undoFences) - 1; i >= 0; i-- {
		if u := b.undoFences[i]; u.known {
			b.fences[u.name] = u.token
		} else {
			delete(b.fences, u.name)
		}
	}
	clear(b.newEntries)
	clear(b.changes[b.firstChange:])
	b.changes = b.changes[:b.firstChange]
	b.size, b.growth = b.firstSize, b.firstGrowth
}
