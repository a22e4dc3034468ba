package jute

import (
	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// An Operation is an operation on one znode, either a request or a part of a multi. Op determines which
// fields are used; the others are zero. The comments name the operations that use a field.
type Operation struct {
	Op      Op
	Flags   int32 // all creates: one of the constants FlagPersistent to FlagSequentialWithTTL
	Version int32 // delete, setData, setACL, check: the version that the znode must have; -1: any
	Watch   bool  // exists, getData, getChildren, getChildren2
	Path    string
	Data    []byte      // all creates, setData: the znode's data; auth: the credentials; sasl: the token; nil is encoded as null
	ACL     []znode.ACL // all creates, setACL
	TTL     int64       // createTTL: in milliseconds
}

// A Request is any request except the connect request. Op determines which fields are used; the others are
// zero.
type Request struct {
	Xid int32 // the client's number for the request, which the reply repeats
	Operation

	Mode   int32  // addWatch: 0 persistent, 1 recursive; removeWatches, checkWatches: a type as in watch.ModeOf
	Scheme string // auth

	Since   int64       // setWatches: the last zxid that the client has seen
	Watches watch.Lists // setWatches

	Joining, Leaving, Members string // reconfig
	Config                    int64  // reconfig: the version that the configuration must have; -1: any

	Ops []Operation // multi, multiRead
}

// DecodeHeader decodes a frame's header into q, and returns the rest of the frame. It sets all other fields
// to zero, but reuses the memory of q.Ops.
func (q *Request) DecodeHeader(frame []byte) (body []byte, err error) {
	r := NewReader(frame)
	*q = Request{Xid: r.Int(), Operation: Operation{Op: Op(r.Int())}, Ops: q.Ops[:0]}
	return r.buf, r.Err()
}

// DecodeBody decodes the body of a request of type q.Op. Like ZooKeeper, it ignores extra bytes at the end.
// It returns [ErrMalformed] if the body cannot be decoded, or if a multi contains an operation that is not
// allowed there. It accepts unknown types, and those without a body.
func (q *Request) DecodeBody(body []byte) error {
	r := NewReader(body)
	switch q.Op {
	case OpMulti, OpMultiRead:
		return q.decodeMulti(&r)
	case OpSetWatches, OpSetWatches2:
		q.Since = r.Long()
		q.Watches.Data, q.Watches.Exist, q.Watches.Children = r.Texts(), r.Texts(), r.Texts()
		if q.Op == OpSetWatches2 {
			q.Watches.Persistent, q.Watches.Recursive = r.Texts(), r.Texts()
		}
	case OpReconfig:
		q.Joining, q.Leaving, q.Members, q.Config = r.Text(), r.Text(), r.Text(), r.Long()
	case OpAuth:
		r.Int() // the type of the credentials, which is always 0
		q.Scheme, q.Data = r.Text(), r.Buffer()
	case OpSASL:
		q.Data = r.Buffer()
	case OpCheckWatches, OpRemoveWatches, OpAddWatch:
		q.Path, q.Mode = r.Text(), r.Int()
	default:
		q.Operation.decode(&r)
	}
	return r.Err()
}

func (o *Operation) decode(r *Reader) {
	switch o.Op {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL:
		o.Path, o.Data, o.ACL, o.Flags = r.Text(), r.Buffer(), r.ACL(), r.Int()
		if o.Op == OpCreateTTL {
			o.TTL = r.Long()
		}
	case OpDelete, OpCheck:
		o.Path, o.Version = r.Text(), r.Int()
	case OpExists, OpGetData, OpGetChildren, OpGetChildren2:
		o.Path, o.Watch = r.Text(), r.Bool()
	case OpSetData:
		o.Path, o.Data, o.Version = r.Text(), r.Buffer(), r.Int()
	case OpSetACL:
		o.Path, o.ACL, o.Version = r.Text(), r.ACL(), r.Int()
	case OpGetACL, OpSync, OpGetEphemerals, OpGetAllChildrenNumber, OpDeleteContainer:
		o.Path = r.Text()
	}
}

// decodeMulti decodes the operations of a multi. See appendMultiHeader for the header of each.
func (q *Request) decodeMulti(r *Reader) error {
	for {
		op, done := Op(r.Int()), r.Bool()
		r.Int()
		switch {
		case r.failed:
			return ErrMalformed
		case done:
			return nil
		case !allowedInMulti(q.Op, op):
			return ErrMalformed
		}
		part := Operation{Op: op}
		part.decode(r)
		if r.failed {
			return ErrMalformed
		}
		q.Ops = append(q.Ops, part)
	}
}

func allowedInMulti(multi, op Op) bool {
	switch op {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL, OpDelete, OpSetData, OpCheck:
		return multi == OpMulti
	case OpGetData, OpGetChildren:
		return multi == OpMultiRead
	}
	return false
}

// Append appends the request as a frame. It does not check the request.
func (q *Request) Append(dst []byte) []byte {
	dst, at := BeginFrame(dst)
	dst = AppendInt(dst, q.Xid)
	dst = AppendInt(dst, int32(q.Op))
	return EndFrame(q.appendBody(dst), at)
}

func (q *Request) appendBody(dst []byte) []byte {
	switch q.Op {
	case OpMulti, OpMultiRead:
		for i := range q.Ops {
			dst = appendMultiHeader(dst, q.Ops[i].Op, false, -1)
			dst = q.Ops[i].append(dst)
		}
		return appendMultiHeader(dst, OpError, true, -1) // the end of the operations
	case OpSetWatches, OpSetWatches2:
		dst = AppendLong(dst, q.Since)
		dst = AppendTexts(dst, q.Watches.Data)
		dst = AppendTexts(dst, q.Watches.Exist)
		dst = AppendTexts(dst, q.Watches.Children)
		if q.Op == OpSetWatches2 {
			dst = AppendTexts(dst, q.Watches.Persistent)
			dst = AppendTexts(dst, q.Watches.Recursive)
		}
	case OpReconfig:
		dst = AppendText(dst, q.Joining)
		dst = AppendText(dst, q.Leaving)
		dst = AppendText(dst, q.Members)
		dst = AppendLong(dst, q.Config)
	case OpAuth:
		dst = AppendInt(dst, 0)
		dst = AppendText(dst, q.Scheme)
		dst = AppendBuffer(dst, q.Data)
	case OpSASL:
		dst = AppendBuffer(dst, q.Data)
	case OpCheckWatches, OpRemoveWatches, OpAddWatch:
		dst = AppendText(dst, q.Path)
		dst = AppendInt(dst, q.Mode)
	default:
		dst = q.Operation.append(dst)
	}
	return dst
}

func (o *Operation) append(dst []byte) []byte {
	switch o.Op {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL:
		dst = AppendText(dst, o.Path)
		dst = AppendBuffer(dst, o.Data)
		dst = AppendACL(dst, o.ACL)
		dst = AppendInt(dst, o.Flags)
		if o.Op == OpCreateTTL {
			dst = AppendLong(dst, o.TTL)
		}
	case OpDelete, OpCheck:
		dst = AppendText(dst, o.Path)
		dst = AppendInt(dst, o.Version)
	case OpExists, OpGetData, OpGetChildren, OpGetChildren2:
		dst = AppendText(dst, o.Path)
		dst = AppendBool(dst, o.Watch)
	case OpSetData:
		dst = AppendText(dst, o.Path)
		dst = AppendBuffer(dst, o.Data)
		dst = AppendInt(dst, o.Version)
	case OpSetACL:
		dst = AppendText(dst, o.Path)
		dst = AppendACL(dst, o.ACL)
		dst = AppendInt(dst, o.Version)
	case OpGetACL, OpSync, OpGetEphemerals, OpGetAllChildrenNumber, OpDeleteContainer:
		dst = AppendText(dst, o.Path)
	}
	return dst
}

// appendMultiHeader appends the header that precedes each operation or result of a multi. code is the result's
// error code, and -1 for an operation. If done is set, nothing follows the header: it ends the list.
func appendMultiHeader(dst []byte, op Op, done bool, code int32) []byte {
	dst = AppendInt(dst, int32(op))
	dst = AppendBool(dst, done)
	return AppendInt(dst, code)
}
