package jute

import (
	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Reply is the reply to a [Request], or an event that a client has decoded. A server encodes events with
// [AppendEvent]. Op, the type of the request, determines which fields the body has. A reply with an error
// Code has no body, except for sasl.
type Reply struct {
	Xid  int32
	Zxid int64
	Code znode.Code
	Op   Op // not encoded, except in the results of a multi

	Path     string             // all creates, sync
	Data     []byte             // getData, reconfig, sasl; nil is encoded as a null buffer
	Stat     znode.Stat         // exists, getData, getACL, getChildren2, setData, setACL, reconfig, create2, createContainer, createTTL
	ACL      []znode.ACL        // getACL
	Children []string           // getChildren, getChildren2, getEphemerals
	Count    int32              // getAllChildrenNumber
	Who      []znode.Credential // whoAmI
	Results  []Reply            // multi, multiRead: the Op, Code and body of each operation

	Event watch.EventType // set if Xid is XidEvent, together with Path and State
	State int32           // always 3, SyncConnected
}

// stateSyncConnected is the only state that a server sends in events.
const stateSyncConnected = 3

// Append appends the reply as a frame. It does not support events.
func (p *Reply) Append(dst []byte) []byte {
	dst, at := BeginFrame(dst)
	dst = AppendInt(dst, p.Xid)
	dst = AppendLong(dst, p.Zxid)
	dst = AppendInt(dst, int32(p.Code))
	if p.Code == znode.OK || p.Op == OpSASL {
		dst = p.appendBody(dst)
	}
	return EndFrame(dst, at)
}

func (p *Reply) appendBody(dst []byte) []byte {
	switch p.Op {
	case OpCreate, OpSync:
		dst = AppendText(dst, p.Path)
	case OpCreate2, OpCreateContainer, OpCreateTTL:
		dst = AppendText(dst, p.Path)
		dst = AppendStat(dst, &p.Stat)
	case OpExists, OpSetData, OpSetACL:
		dst = AppendStat(dst, &p.Stat)
	case OpGetData, OpReconfig:
		dst = AppendBuffer(dst, p.Data)
		dst = AppendStat(dst, &p.Stat)
	case OpGetACL:
		dst = AppendACL(dst, p.ACL)
		dst = AppendStat(dst, &p.Stat)
	case OpGetChildren, OpGetEphemerals:
		dst = appendNames(dst, p.Children)
	case OpGetChildren2:
		dst = appendNames(dst, p.Children)
		dst = AppendStat(dst, &p.Stat)
	case OpGetAllChildrenNumber:
		dst = AppendInt(dst, p.Count)
	case OpAddWatch:
		dst = AppendInt(dst, 0) // an error code; always 0, because a reply with an error has no body
	case OpWhoAmI:
		dst = AppendInt(dst, int32(len(p.Who)))
		for _, w := range p.Who {
			dst = AppendText(dst, w.Scheme)
			dst = AppendText(dst, w.ID)
		}
	case OpSASL:
		dst = AppendBuffer(dst, p.Data)
	case OpMulti, OpMultiRead:
		for i := range p.Results {
			dst = p.Results[i].appendResult(dst)
		}
		dst = appendMultiHeader(dst, OpError, true, -1) // the end of the results
	}
	return dst
}

// appendNames appends a vector of strings. Nil is encoded as an empty vector.
func appendNames(dst []byte, names []string) []byte {
	if names == nil {
		return AppendInt(dst, 0)
	}
	return AppendTexts(dst, names)
}

// appendResult appends a result of a multi. The result of a createContainer or createTTL has the type
// create2. An error has its code twice: in the header and in the body.
func (p *Reply) appendResult(dst []byte) []byte {
	if p.Op == OpError {
		dst = appendMultiHeader(dst, OpError, false, int32(p.Code))
		return AppendInt(dst, int32(p.Code))
	}
	op := p.Op
	if op == OpCreateContainer || op == OpCreateTTL {
		op = OpCreate2
	}
	return p.appendBody(appendMultiHeader(dst, op, false, 0))
}

// AppendEvent appends an event as a frame.
func AppendEvent(dst []byte, e watch.Event) []byte {
	dst, at := BeginFrame(dst)
	dst = AppendInt(dst, XidEvent)
	dst = AppendLong(dst, e.Zxid)
	dst = AppendInt(dst, 0)
	dst = AppendInt(dst, int32(e.Type))
	dst = AppendInt(dst, stateSyncConnected)
	return EndFrame(AppendText(dst, e.Path), at)
}

// DecodeHeader decodes a frame's header into p, and returns the rest of the frame.
func (p *Reply) DecodeHeader(frame []byte) (body []byte, err error) {
	r := NewReader(frame)
	*p = Reply{Xid: r.Int(), Zxid: r.Long(), Code: znode.Code(r.Int())}
	return r.buf, r.Err()
}

// DecodeBody decodes the body of a reply to a request of type op, or of an event if p.Xid is [XidEvent]. It
// returns [ErrMalformed] if the body is truncated or too long.
func (p *Reply) DecodeBody(op Op, body []byte) error {
	p.Op = op
	r := NewReader(body)
	switch {
	case p.Xid == XidEvent:
		p.Event, p.State, p.Path = watch.EventType(r.Int()), r.Int(), r.Text()
	case p.Code == znode.OK || op == OpSASL:
		p.decodeBody(&r)
	}
	if r.failed || r.Len() > 0 {
		return ErrMalformed
	}
	return nil
}

func (p *Reply) decodeBody(r *Reader) {
	switch p.Op {
	case OpCreate, OpSync:
		p.Path = r.Text()
	case OpCreate2, OpCreateContainer, OpCreateTTL:
		p.Path, p.Stat = r.Text(), r.Stat()
	case OpExists, OpSetData, OpSetACL:
		p.Stat = r.Stat()
	case OpGetData, OpReconfig:
		p.Data, p.Stat = r.Buffer(), r.Stat()
	case OpGetACL:
		p.ACL, p.Stat = r.ACL(), r.Stat()
	case OpGetChildren, OpGetEphemerals:
		p.Children = r.Texts()
	case OpGetChildren2:
		p.Children, p.Stat = r.Texts(), r.Stat()
	case OpGetAllChildrenNumber, OpAddWatch:
		p.Count = r.Int() // for addWatch not a count, but an error code, which is always 0
	case OpWhoAmI:
		n, _ := r.count(8) // two strings, each with a length of four bytes
		for range n {
			p.Who = append(p.Who, znode.Credential{Scheme: r.Text(), ID: r.Text()})
		}
	case OpSASL:
		p.Data = r.Buffer()
	case OpMulti, OpMultiRead:
		for {
			part := Reply{Op: Op(r.Int())}
			done := r.Bool()
			part.Code = znode.Code(r.Int())
			if r.failed || done {
				return
			}
			if part.Op == OpError {
				part.Code = znode.Code(r.Int())
			} else {
				part.decodeBody(r)
			}
			p.Results = append(p.Results, part)
		}
	}
}
