package record

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// Each request starts with a byte of flags. A request's owner is its client connection; see [znode.Owner].
const (
	requestID        byte = 1 << iota // the id's member, incarnation and number follow; otherwise it is the previous id with the next number
	requestSession                    // the session follows; otherwise it is that of the previous request
	requestOwner                      // the owner's generation follows; the owner's member is that of the request id
	requestFullOwner                  // the owner's member and generation follow
	requestAuth                       // credentials follow
	requestUnused    byte = 0xe0
)

const (
	minRequest    = 2 // bytes: flags, number of operations
	minCredential = 2 // two empty strings
)

// appendRequests appends a list of requests. Each is encoded relative to the previous one.
func appendRequests(dst []byte, list []znode.Request) []byte {
	dst = appendCount(dst, len(list))
	var last znode.Request
	for i := range list {
		dst = appendRequest(dst, &list[i], &last)
		last.ID, last.Session = list[i].ID, list[i].Session
	}
	return dst
}

func appendRequest(dst []byte, q, last *znode.Request) []byte {
	at := len(dst)
	dst = append(dst, 0)
	var flags byte
	if q.ID != nextRequestID(last.ID) {
		flags |= requestID
		dst = appendFixed64(dst, q.ID.Member)
		dst = appendInt64(dst, int64(q.ID.Incarnation))
		dst = appendInt64(dst, int64(q.ID.Number))
	}
	if q.Session != last.Session {
		flags |= requestSession
		dst = appendDelta(dst, int64(q.Session-last.Session))
	}
	switch {
	case q.Owner == znode.Owner{}:
	case q.Owner.Member == q.ID.Member:
		flags |= requestOwner
		dst = appendInt64(dst, q.Owner.Generation)
	default:
		flags |= requestFullOwner
		dst = appendOwner(dst, q.Owner)
	}
	if len(q.Auth) > 0 {
		flags |= requestAuth
		dst = appendCount(dst, len(q.Auth))
		for i := range q.Auth {
			dst = appendString(dst, q.Auth[i].Scheme)
			dst = appendString(dst, q.Auth[i].ID)
		}
	}
	dst = appendCount(dst, len(q.Ops))
	for i := range q.Ops {
		dst = appendOp(dst, &q.Ops[i])
	}
	dst[at] = flags
	return dst
}

// nextRequestID returns the id of the next request of the same member.
func nextRequestID(id znode.RequestID) znode.RequestID {
	id.Number++
	return id
}

// requests reads a list of requests. It returns nil for an empty list.
func (r *reader) requests() []znode.Request {
	n := r.count(minRequest)
	if n == 0 {
		return nil
	}
	list := make([]znode.Request, n)
	var last znode.Request
	r.readList(n, minRequest, func(i int) {
		r.request(&list[i], &last)
		last.ID, last.Session = list[i].ID, list[i].Session
	})
	return list
}

func (r *reader) request(q, last *znode.Request) {
	flags := r.byte()
	if flags&requestUnused != 0 {
		r.fail("unknown flags")
		return
	}
	q.ID = nextRequestID(last.ID)
	if flags&requestID != 0 {
		q.ID = znode.RequestID{Member: r.fixed64(), Incarnation: r.uvarint(), Number: r.uvarint()}
		r.requireCanonical(q.ID != nextRequestID(last.ID))
	}
	q.Session = last.Session
	if flags&requestSession != 0 {
		q.Session += znode.SessionID(r.delta())
		r.requireCanonical(q.Session != last.Session)
	}
	switch flags & (requestOwner | requestFullOwner) {
	case 0:
	case requestOwner:
		q.Owner = znode.Owner{Member: q.ID.Member, Generation: r.int64()}
		r.requireCanonical(q.Owner != znode.Owner{})
	case requestFullOwner:
		q.Owner = r.owner()
		r.requireCanonical(q.Owner != znode.Owner{} && q.Owner.Member != q.ID.Member)
	default:
		r.fail("unknown flags")
	}
	if flags&requestAuth != 0 {
		q.Auth = make([]znode.Credential, r.count(minCredential))
		r.requireCanonical(len(q.Auth) > 0)
		r.readList(len(q.Auth), minCredential, func(i int) {
			q.Auth[i] = znode.Credential{Scheme: r.sharedString(), ID: r.sharedString()}
		})
	}
	if n := r.count(minOp); n > 0 {
		q.Ops = make([]znode.Op, n)
		r.readList(n, minOp, func(i int) { r.op(&q.Ops[i]) })
	}
}
