package record

import (
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// decode reads the next entry of a change list.
func (prev *changeContext) decode(r *reader, c *znode.Change) {
	head := r.fixed32()
	c.Kind = znode.ChangeKind(head & changeKind)
	if c.Kind < znode.Created || c.Kind > znode.FenceDeleted || c.Kind > znode.KindSet && prev.format < Format3 {
		r.fail("unknown kind of change")
		return
	}
	if head&changeAttempts != 0 && prev.format < Format3 {
		r.fail("unknown flags")
		return
	}
	c.SideEffect, c.Last, c.Expired = head&changeSideEffect != 0, head&changeLast != 0, head&changeExpired != 0
	c.Request = prev.decodeRequest(r, head>>changeRequest&twoBitMask)
	if head&changeSession != 0 {
		delta := r.delta()
		r.requireCanonical(delta != 0)
		prev.session += znode.SessionID(delta)
	}
	c.Session = prev.session
	c.Zxid = prev.decodeZxid(r, head>>changeZxid&twoBitMask)
	if head&changeTime != 0 {
		delta := r.delta()
		r.requireCanonical(delta != 0)
		prev.time += delta
	}
	c.Time = prev.time
	c.Path = prev.decodePath(r, head>>changePath&twoBitMask, c.Kind)
	switch head >> changeOwner & twoBitMask {
	case ownerNone:
	case ownerSession:
		c.Owner = c.Session
		r.requireCanonical(c.Owner != 0)
	case ownerOther:
		c.Owner = znode.SessionID(r.int64())
		r.requireCanonical(c.Owner != 0 && c.Owner != c.Session)
	default:
		r.fail("unknown flags")
	}
	f := fields{decode: r, flags: head}
	f.changeFields(c)
	if head&changeData != 0 {
		if prev.format < Format2 {
			r.fail("unknown flags")
		}
		c.Data = append([]byte{}, r.bytes()...) // a copy, because the tree keeps it longer than the batch
	}
}

func (prev *changeContext) decodeZxid(r *reader, mode uint32) int64 {
	if mode == zxidNone {
		return 0
	}
	switch mode {
	case zxidNext:
		prev.zxid++
	case zxidDelta:
		delta := r.delta()
		r.requireCanonical(delta != 0 && delta != 1)
		prev.zxid += delta
	}
	r.requireCanonical(prev.zxid != 0)
	return prev.zxid
}

func (prev *changeContext) decodePath(r *reader, mode uint32, kind znode.ChangeKind) string {
	last := prev.path
	kept := kind == znode.Created || kind == znode.FenceRaised // the tree keeps these paths
	switch mode {
	case pathNone:
		prev.path = ""
	case pathSame:
		r.requireCanonical(last != "")
		if kept && prev.pathShared {
			prev.path, prev.pathShared = strings.Clone(last), false
		}
	case pathFull:
		if kept {
			prev.path = r.string()
		} else {
			prev.path = r.sharedString()
		}
		prev.pathShared = !kept
		r.requireCanonical(prev.path != "" && prev.path != last)
	default:
		r.fail("unknown flags")
	}
	return prev.path
}
