package wire

import (
	"encoding/binary"
	"errors"
)

// Reasons for a [FormatError].
var (
	// ErrTruncated is returned if the bytes end within a field.
	ErrTruncated = errors.New("the message ends within a field")
	// ErrMalformed is returned for a number of more than 64 bits, an invalid field number, and unsupported wire
	// types, such as groups.
	ErrMalformed = errors.New("malformed protocol buffer field")
	// ErrNotUTF8 is returned for text that is not UTF-8.
	ErrNotUTF8 = errors.New("text is not UTF-8")
	// ErrTooMany is returned if a list or a map has more elements than this package accepts.
	ErrTooMany = errors.New("too many elements")
)

// The wire types of protocol buffers.
const (
	typeVarint  = 0
	typeFixed64 = 1
	typeBytes   = 2
	typeFixed32 = 5
)

// batchFrames is the field number of Batch.frames in stream.proto. Each WebSocket message is one Batch.
const batchFrames = 1

// maxField is the highest field number of protocol buffers.
const maxField = 1<<29 - 1

// A reader consumes the fields of a message from b. After its first error it returns only zero values.
type reader struct {
	b   []byte
	err error
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.b = nil
}

// tag reads the number and the wire type that precede each field's value.
func (r *reader) tag() (field, wireType int) {
	v := r.varint()
	if r.err == nil && (v>>3 == 0 || v>>3 > maxField) {
		r.fail(ErrMalformed)
	}
	if r.err != nil {
		return 0, 0
	}
	return int(v >> 3), int(v & 7)
}

func (r *reader) varint() uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 {
		v := r.b[0]
		r.b = r.b[1:]
		return uint64(v)
	}
	v, n := binary.Uvarint(r.b)
	switch {
	case n > 0:
		r.b = r.b[n:]
		return v
	case n == 0 && len(r.b) < binary.MaxVarintLen64:
		r.fail(ErrTruncated)
	default: // more than 64 bits
		r.fail(ErrMalformed)
	}
	return 0
}

// bytes reads n bytes. The result shares the memory of r.b.
func (r *reader) bytes(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.fail(ErrTruncated)
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

// value reads a field's value: a number for typeVarint, and bytes for the other wire types.
func (r *reader) value(wireType int) (number uint64, data []byte) {
	switch wireType {
	case typeVarint:
		return r.varint(), nil
	case typeFixed64:
		return 0, r.bytes(8)
	case typeFixed32:
		return 0, r.bytes(4)
	case typeBytes:
		return 0, r.bytes(r.varint())
	}
	r.fail(ErrMalformed)
	return 0, nil
}
