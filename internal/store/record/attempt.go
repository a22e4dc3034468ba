package record

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// extendedVersion replaces [Version] in the value of a znode that has attempts, or of a session that has ended
// requests. These follow the other fields. Only storage format 3 has such values.
const extendedVersion = 2

// Each attempt starts with a byte of flags. A field without its flag is zero.
const (
	attemptID = 1 << iota
	attemptKey
	attemptNumber
	attemptTicket    // true
	attemptReentrant // true
	attemptUnused    = 0xe0

	minAttempt = 1 // minimum size of an attempt, in bytes
	keyBytes   = 8 // size of a request's key
)

// newExtendedReader is newReader for values that can have the extendedVersion.
func newExtendedReader(record string, v []byte) (r reader, extended bool) {
	if len(v) > 0 && v[0] == extendedVersion {
		return reader{record: record, b: v, pos: 1}, true
	}
	return newReader(record, v), false
}

// versionFor returns the first byte of a value.
func versionFor(extended bool) byte {
	if extended {
		return extendedVersion
	}
	return Version
}

func appendAttempt(dst []byte, a *znode.Attempt) []byte {
	at := len(dst)
	f := fields{dst: append(dst, 0)}
	f.attemptFields(a)
	f.dst[at] = byte(f.flags)
	return f.dst
}

func (r *reader) attempt(a *znode.Attempt) {
	f := fields{decode: r, flags: uint32(r.byte())}
	if f.flags&attemptUnused != 0 {
		r.fail("unknown flags")
	}
	f.attemptFields(a)
}

func (f *fields) attemptFields(a *znode.Attempt) {
	f.fixed64(attemptID, &a.ID)
	f.fixed64(attemptKey, &a.Key)
	f.int32(attemptNumber, &a.Number)
	f.bool(attemptTicket, &a.Ticket)
	f.bool(attemptReentrant, &a.Reentrant)
}

// fixed64 is for a random number.
func (f *fields) fixed64(flag uint32, v *uint64) {
	switch {
	case !f.has(flag, *v != 0):
	case f.decode == nil:
		f.dst = appendFixed64(f.dst, *v)
	default:
		*v = f.decode.fixed64()
		f.decode.requireCanonical(*v != 0)
	}
}

func (f *fields) attempt(flag uint32, v *znode.Attempt) {
	switch {
	case !f.has(flag, *v != znode.Attempt{}):
	case f.decode == nil:
		f.dst = appendAttempt(f.dst, v)
	default:
		f.decode.attempt(v)
		f.decode.requireCanonical(*v != znode.Attempt{})
	}
}

func (f *fields) attempts(flag uint32, v *[]znode.Attempt) {
	switch {
	case !f.has(flag, len(*v) > 0):
	case f.decode == nil:
		f.dst = appendAttempts(f.dst, *v)
	default:
		*v = f.decode.attempts()
	}
}

// appendAttempts appends a list that is not empty.
func appendAttempts(dst []byte, list []znode.Attempt) []byte {
	dst = appendCount(dst, len(list))
	for i := range list {
		dst = appendAttempt(dst, &list[i])
	}
	return dst
}

func (r *reader) attempts() []znode.Attempt {
	list := make([]znode.Attempt, r.count(minAttempt))
	r.requireCanonical(len(list) > 0)
	r.readList(len(list), minAttempt, func(i int) { r.attempt(&list[i]) })
	return list
}

// appendKeys appends the keys of a session's ended requests. The list is not empty.
func appendKeys(dst []byte, keys []uint64) []byte {
	dst = appendCount(dst, len(keys))
	for _, key := range keys {
		dst = appendFixed64(dst, key)
	}
	return dst
}

func (r *reader) keys() []uint64 {
	keys := make([]uint64, r.count(keyBytes))
	r.requireCanonical(len(keys) > 0)
	r.readList(len(keys), keyBytes, func(i int) { keys[i] = r.fixed64() })
	return keys
}
