package record

import (
	"encoding/binary"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Each operation starts with its kind and two bytes of flags, little-endian. A field without its flag
// is zero. A comment beside a flag gives the field's values that set the flag. For a bool ("true"), the
// flag is the whole encoding. For each other flag, the field's value follows.
const (
	opPath       = 1 << iota
	opData       // not nil
	opACL        // not nil
	opNode       // not Persistent
	opSequential // true
	opTTL
	opParents // true
	opProtected
	opVersion
	opCzxid
	opOwn // true
	opSession
	opNote
	opKazooAlias // true
	opShared     // true; Shared for OpCheckFree, TreatDirectoryAsMissing for other kinds
	opLockDelay

	// opExtended is the highest bit of the byte that holds the kind. It means that a third byte of flags, with its
	// fields, follows the other fields.
	opExtended byte = 0x80

	opPermits   = 1 << 0 // count, limit, and a byte that is 1 for Try
	opSuccessor = 1 << 1
	opAttempt   = 1 << 2 // this flag and the next two only in storage format 3
	opLimit     = 1 << 3
	opTimeUp    = 1 << 4 // true
	opUnused    = 0xe0

	minOp = 3 // minimum size of an operation, in bytes
)

func appendOp(dst []byte, op *znode.Op) []byte {
	at := len(dst)
	f := fields{dst: append(dst, byte(op.Kind), 0, 0)}
	f.opFields(op)
	binary.LittleEndian.PutUint16(f.dst[at+1:], uint16(f.flags))
	if op.Permits == (znode.SemaphoreOp{}) && op.Successor == 0 && op.Attempt == (znode.Attempt{}) && op.Limit == 0 && !op.TimeUp {
		return f.dst
	}
	f.dst[at] |= opExtended
	at = len(f.dst)
	f = fields{dst: append(f.dst, 0)}
	f.extendedFields(op)
	f.dst[at] = byte(f.flags)
	return f.dst
}

func (r *reader) op(op *znode.Op) {
	kind := r.byte()
	op.Kind = znode.OpKind(kind &^ opExtended)
	if op.Kind < znode.OpCreate || op.Kind > znode.OpDeleteFence {
		r.fail("unknown kind of operation")
		return
	}
	f := fields{decode: r, flags: uint32(r.fixed16())}
	f.opFields(op)
	if kind&opExtended == 0 {
		return
	}
	f.flags = uint32(r.byte())
	r.requireCanonical(f.flags != 0)
	if f.flags&opUnused != 0 {
		r.fail("unknown flags")
		return
	}
	f.extendedFields(op)
}

func (f *fields) opFields(op *znode.Op) {
	f.text(opPath, &op.Path)
	f.bytes(opData, &op.Data)
	f.acl(opACL, &op.ACL)
	f.nodeKind(opNode, &op.Node)
	f.bool(opSequential, &op.Sequential)
	optInt64(f, opTTL, &op.TTL)
	f.bool(opParents, &op.Parents)
	f.text(opProtected, &op.Protected)
	optSigned32(f, opVersion, &op.Version) // mostly -1
	optInt64(f, opCzxid, &op.Czxid)
	f.bool(opOwn, &op.Own)
	f.session(opSession, &op.Session)
	f.text(opNote, &op.Note)
	f.bool(opKazooAlias, &op.KazooAlias)
	if op.Kind == znode.OpCheckFree {
		f.bool(opShared, &op.Shared)
	} else {
		f.bool(opShared, &op.TreatDirectoryAsMissing)
	}
	optInt64(f, opLockDelay, &op.LockDelay)
}

func (f *fields) extendedFields(op *znode.Op) {
	switch {
	case !f.has(opPermits, op.Permits != znode.SemaphoreOp{}):
	case f.decode == nil:
		f.dst = appendInt32(appendInt32(f.dst, op.Permits.Count), op.Permits.Limit)
		f.dst = appendBool(f.dst, op.Permits.Try)
	default:
		op.Permits = znode.SemaphoreOp{Count: f.decode.int32(), Limit: f.decode.int32(), Try: f.decode.bool()}
		f.decode.requireCanonical(op.Permits != znode.SemaphoreOp{})
	}
	optInt64(f, opSuccessor, &op.Successor)
	f.attempt(opAttempt, &op.Attempt)
	f.int32(opLimit, &op.Limit)
	f.bool(opTimeUp, &op.TimeUp)
}
