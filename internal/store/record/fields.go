package record

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// fields encodes or decodes the optional fields of a record, in both directions with the same description. A field
// has a flag; without it, the field has its default value and takes no bytes.
type fields struct {
	decode *reader // nil: encode
	dst    []byte  // the encoded fields
	flags  uint32
}

// has reports whether an optional field is present. When encoding, has first sets the flag if needed is true.
func (f *fields) has(flag uint32, needed bool) bool {
	if f.decode == nil && needed {
		f.flags |= flag
	}
	return f.flags&flag != 0
}

func (f *fields) bool(flag uint32, v *bool) {
	if set := f.has(flag, *v); f.decode != nil {
		*v = set // not when encoding: other goroutines may read the record
	}
}

// optInt64 is for a number that is rarely negative.
func optInt64[T ~int64](f *fields, flag uint32, v *T) {
	switch {
	case !f.has(flag, *v != 0):
	case f.decode == nil:
		f.dst = appendInt64(f.dst, int64(*v))
	default:
		*v = T(f.decode.int64())
		f.decode.requireCanonical(*v != 0)
	}
}

func (f *fields) int32(flag uint32, v *int32) {
	switch {
	case !f.has(flag, *v != 0):
	case f.decode == nil:
		f.dst = appendInt32(f.dst, *v)
	default:
		*v = f.decode.int32()
		f.decode.requireCanonical(*v != 0)
	}
}

// optSigned32 is for a number that is often negative.
func optSigned32[T ~int32](f *fields, flag uint32, v *T) {
	switch {
	case !f.has(flag, *v != 0):
	case f.decode == nil:
		f.dst = appendDelta(f.dst, int64(*v))
	default:
		*v = T(f.decode.delta32())
		f.decode.requireCanonical(*v != 0)
	}
}

// difference is for a number that is often equal to another field, base, and then omitted.
func (f *fields) difference(flag uint32, v *int64, base int64) {
	switch {
	case f.decode == nil && f.has(flag, *v != base):
		f.dst = appendDelta(f.dst, *v-base)
	case f.decode != nil:
		if *v = base; f.has(flag, false) {
			*v += f.decode.delta()
			f.decode.requireCanonical(*v != base)
		}
	}
}

// text is for a string. The decoded string should be short-lived: see [reader.sharedString].
func (f *fields) text(flag uint32, v *string) {
	switch {
	case !f.has(flag, *v != ""):
	case f.decode == nil:
		f.dst = appendString(f.dst, *v)
	default:
		*v = f.decode.sharedString()
		f.decode.requireCanonical(*v != "")
	}
}

// bytes is for data that can be nil or empty. The decoded slice aliases the input.
func (f *fields) bytes(flag uint32, v *[]byte) {
	switch {
	case !f.has(flag, *v != nil):
	case f.decode == nil:
		f.dst = appendBytes(f.dst, *v)
	default:
		*v = f.decode.bytes()
	}
}

func (f *fields) acl(flag uint32, v *[]znode.ACL) {
	switch {
	case !f.has(flag, *v != nil):
	case f.decode == nil:
		f.dst = appendACL(f.dst, *v)
	default:
		*v = f.decode.acl()
		f.decode.requireCanonical(*v != nil)
	}
}

func (f *fields) nodeKind(flag uint32, v *znode.Kind) {
	switch {
	case !f.has(flag, *v != znode.Persistent):
	case f.decode == nil:
		f.dst = append(f.dst, byte(*v))
	default:
		*v = f.decode.nodeKind()
	}
}

func (f *fields) session(flag uint32, v *znode.Session) {
	switch {
	case !f.has(flag, !isZero(v)):
	case f.decode == nil:
		f.dst = appendSession(f.dst, v)
	default:
		*v = f.decode.session()
		f.decode.requireCanonical(!isZero(v))
	}
}
