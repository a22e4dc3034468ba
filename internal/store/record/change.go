package record

import (
	"encoding/binary"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Each entry of a change list starts with a head of four bytes, little-endian: the kind, the flags, and
// which fields follow. If the flag of Session or Time is not set, the field equals the previous entry's. Any other
// field whose flag is not set is zero. The head has a fixed size because every entry needs most of its bytes, and
// because the decoder can then reject a count of entries that is too high for its input.
const (
	changeKind       uint32 = 0xf // [znode.ChangeKind]
	changeSideEffect uint32 = 1 << 4
	changeLast       uint32 = 1 << 5
	changeExpired    uint32 = 1 << 6

	changeRequest = 7  // bit offset of a two-bit field: requestSame, …
	changeZxid    = 9  // bit offset of a two-bit field: zxidNone, …
	changePath    = 11 // bit offset of a two-bit field: pathNone, …
	changeOwner   = 13 // bit offset of a two-bit field: ownerNone, …
	twoBitMask    = 3

	changeSession  uint32 = 1 << 15 // differs from the previous entry's
	changeTime     uint32 = 1 << 16 // differs from the previous entry's
	changeNode     uint32 = 1 << 17
	changeTTL      uint32 = 1 << 18
	changeVersion  uint32 = 1 << 19
	changeAversion uint32 = 1 << 20
	changeLength   uint32 = 1 << 21
	changeStep     uint32 = 1 << 22
	changeACL      uint32 = 1 << 23 // not nil
	changeCode     uint32 = 1 << 24
	changeToken    uint32 = 1 << 25
	changeRecord   uint32 = 1 << 26
	changeRepeated uint32 = 1 << 27
	changeNote     uint32 = 1 << 28 // or the account, in the kinds that have one
	changeData     uint32 = 1 << 29 // not nil; not in format 1
	changeAttempts uint32 = 1 << 30 // in format 3 only
	changeMoved    uint32 = 0x80000000

	minChange = 4 // minimum size of an entry, in bytes
)

// Encodings of an entry's zxid.
const (
	zxidNone  = iota // zero
	zxidSame         // equal to the previous nonzero zxid in the list
	zxidNext         // one more than that zxid
	zxidDelta        // followed by the distance from that zxid
)

// Encodings of an entry's path.
const (
	pathNone = iota // empty
	pathSame        // equal to the previous entry's
	pathFull        // followed by the path
)

// Encodings of an entry's owner.
const (
	ownerNone    = iota // zero
	ownerSession        // the entry's session
	ownerOther          // followed by the owner
)

// append appends the next entry of a change list.
func (prev *changeContext) append(dst []byte, c *znode.Change) []byte {
	at := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	head := uint32(c.Kind) & changeKind
	if c.SideEffect {
		head |= changeSideEffect
	}
	if c.Last {
		head |= changeLast
	}
	if c.Expired {
		head |= changeExpired
	}
	mode, dst := prev.appendRequest(dst, c.Request)
	head |= mode << changeRequest
	if c.Session != prev.session {
		head |= changeSession
		dst = appendDelta(dst, int64(c.Session-prev.session))
		prev.session = c.Session
	}
	if c.Zxid != 0 {
		switch c.Zxid {
		case prev.zxid:
			head |= zxidSame << changeZxid
		case prev.zxid + 1:
			head |= zxidNext << changeZxid
		default:
			head |= zxidDelta << changeZxid
			dst = appendDelta(dst, c.Zxid-prev.zxid)
		}
		prev.zxid = c.Zxid
	}
	if c.Time != prev.time {
		head |= changeTime
		dst = appendDelta(dst, c.Time-prev.time)
		prev.time = c.Time
	}
	if c.Path != "" {
		if c.Path == prev.path {
			head |= pathSame << changePath
		} else {
			head |= pathFull << changePath
			dst = appendString(dst, c.Path)
		}
	}
	prev.path = c.Path
	switch c.Owner {
	case 0:
	case c.Session:
		head |= ownerSession << changeOwner
	default:
		head |= ownerOther << changeOwner
		dst = appendInt64(dst, int64(c.Owner))
	}
	f := fields{dst: dst, flags: head}
	f.changeFields(c)
	f.bytes(changeData, &c.Data)
	binary.LittleEndian.PutUint32(f.dst[at:], f.flags)
	return f.dst
}

// changeFields encodes or decodes the fields that do not depend on previous entries.
func (f *fields) changeFields(c *znode.Change) {
	f.nodeKind(changeNode, &c.Node)
	optInt64(f, changeTTL, &c.TTL)
	f.int32(changeVersion, &c.Version)
	f.int32(changeAversion, &c.Aversion)
	f.int32(changeLength, &c.Length)
	f.int32(changeStep, &c.Step)
	f.acl(changeACL, &c.ACL)
	optSigned32(f, changeCode, &c.Code)
	optInt64(f, changeToken, &c.Token)
	f.session(changeRecord, &c.Record)
	f.bool(changeRepeated, &c.Repeated)
	if c.Kind == znode.Created || c.Kind == znode.DataSet || c.Kind == znode.ACLSet {
		f.text(changeNote, &c.Account)
	} else {
		f.text(changeNote, &c.Note)
	}
	optInt64(f, changeMoved, &c.Moved)
	f.attempts(changeAttempts, &c.Attempts)
}
