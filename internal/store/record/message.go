package record

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// A MessageKind selects the part of a [Message] that is sent. The zero MessageKind is invalid.
type MessageKind uint8

// Kinds of messages.
const (
	HelloKind   MessageKind = iota + 1 // the member's first message
	WelcomeKind                        // the leader's first message
	ForwardKind                        // from the member
	ConfirmKind                        // from the leader
)

// A Message is sent over the forwarding stream between a member and the leader. Only the part that Kind
// selects is encoded.
type Message struct {
	Kind    MessageKind
	Hello   Hello
	Welcome Welcome
	Forward Forward
	Confirm Confirm
}

// A Hello opens a forwarding stream.
type Hello struct {
	Member      uint64
	Incarnation uint64 // unique to one run of the member
}

// A Welcome answers a Hello: from then on, the leader accepts messages over the stream. The leader first
// waits until it can evaluate requests, and until its tree shows every batch that it has proposed with
// requests of the member. Then each earlier request of the member is either in the log or lost.
type Welcome struct {
	Epoch    uint64 // the stream belongs to this epoch
	Revision int64  // of the leader's tree; the member sends nothing until its own tree has reached this revision
}

// A Forward contains requests, a round of keepalives, or both. The leader records the keepalives first, and
// then evaluates the requests in order.
type Forward struct {
	Requests  []znode.Request
	KeepAlive KeepAliveRound
}

// A KeepAliveRound lists the sessions that a member has heard from since the previous round. Their
// order has no meaning, but ascending order takes the least space.
type KeepAliveRound struct {
	Round    uint64 // 0: no round
	Sessions []znode.SessionID
}

// A Confirm confirms the keepalives of a round, except those of the sessions in Dropped. These are closing or
// unknown to the leader.
type Confirm struct {
	Round   uint64
	Dropped []znode.SessionID
}

// AppendMessage appends a message: a version byte, a kind byte, and the selected part. A message with
// an invalid kind cannot be decoded.
func AppendMessage(dst []byte, m *Message) []byte {
	dst = append(dst, Version, byte(m.Kind))
	switch m.Kind {
	case HelloKind:
		dst = appendFixed64(dst, m.Hello.Member)
		dst = appendInt64(dst, int64(m.Hello.Incarnation))
	case WelcomeKind:
		dst = appendInt64(dst, int64(m.Welcome.Epoch))
		dst = appendInt64(dst, m.Welcome.Revision)
	case ForwardKind:
		dst = appendInt64(dst, int64(m.Forward.KeepAlive.Round))
		dst = appendSessionIDs(dst, m.Forward.KeepAlive.Sessions)
		dst = appendRequests(dst, m.Forward.Requests)
	case ConfirmKind:
		dst = appendInt64(dst, int64(m.Confirm.Round))
		dst = appendSessionIDs(dst, m.Confirm.Dropped)
	}
	return dst
}

// DecodeMessage decodes a message. The data of its requests aliases b. Their strings share one copy of b,
// and each string keeps the whole copy in memory. So callers should not keep the strings for long.
func DecodeMessage(b []byte) (Message, error) {
	r := newReader("message", b)
	m := Message{Kind: MessageKind(r.byte())}
	switch m.Kind {
	case HelloKind:
		m.Hello = Hello{Member: r.fixed64(), Incarnation: r.uvarint()}
	case WelcomeKind:
		m.Welcome = Welcome{Epoch: r.uvarint(), Revision: r.int64()}
	case ForwardKind:
		m.Forward.KeepAlive = KeepAliveRound{Round: r.uvarint(), Sessions: r.sessionIDs()}
		m.Forward.Requests = r.requests()
	case ConfirmKind:
		m.Confirm = Confirm{Round: r.uvarint(), Dropped: r.sessionIDs()}
	default:
		r.fail("unknown kind")
	}
	return finished(&r, m)
}

// appendSessionIDs appends a list of session ids, each as the distance from the previous one.
func appendSessionIDs(dst []byte, ids []znode.SessionID) []byte {
	dst = appendCount(dst, len(ids))
	var last znode.SessionID
	for _, id := range ids {
		dst = appendDelta(dst, int64(id-last))
		last = id
	}
	return dst
}

// sessionIDs reads a list of session ids. It returns nil for an empty list.
func (r *reader) sessionIDs() []znode.SessionID {
	n := r.count(1)
	if n == 0 {
		return nil
	}
	ids := make([]znode.SessionID, n)
	var last znode.SessionID
	for i := range ids {
		last += znode.SessionID(r.delta())
		ids[i] = last
	}
	return ids
}
