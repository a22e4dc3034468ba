package record

import (
	"encoding/binary"
	"math"
)

// A reader reads fields from a value. After the first error all its methods return zero, so decoders
// check for errors only at the end and in loops.
type reader struct {
	record   string // kind of value, for errors
	b        []byte
	pos      int    // index of the next byte in b
	reserved int    // minimum number of bytes that later entries of the enclosing lists need
	copied   string // b as a string; set by the first call of sharedString
	err      *CorruptError
}

// newReader starts to read v. It checks the version byte. record names the kind of value for errors.
func newReader(record string, v []byte) reader {
	r := reader{record: record, b: v}
	if version := r.byte(); r.err == nil && version != Version {
		r.fail("unknown version")
	}
	return r
}

// newFormatReader is newReader for values that begin with the storage format.
func newFormatReader(record string, v []byte) (r reader, format Format) {
	r = reader{record: record, b: v}
	if format = Format(r.byte()); r.err == nil && (format < Format1 || format > NewestFormat) {
		r.fail("unknown storage format")
	}
	return r, format
}

// finished returns the decoded value v, or the first error of r. Remaining bytes are an error.
func finished[T any](r *reader, v T) (zero T, err error) {
	if r.remaining() > 0 {
		r.fail("trailing bytes")
	}
	if r.err != nil {
		return zero, r.err
	}
	return v, nil
}

// fail records the first error and skips the remaining input.
func (r *reader) fail(problem string) {
	if r.err == nil {
		r.err = &CorruptError{Record: r.record, Problem: problem}
	}
	r.pos = len(r.b)
}

func (r *reader) truncated() { r.fail("truncated") }

func (r *reader) remaining() int { return len(r.b) - r.pos }

func (r *reader) byte() byte {
	if r.pos >= len(r.b) {
		r.truncated()
		return 0
	}
	r.pos++
	return r.b[r.pos-1]
}

// bool reads a byte that is 0 or 1.
func (r *reader) bool() bool {
	b := r.byte()
	if b > 1 {
		r.fail("neither true nor false")
	}
	return b == 1
}

// fixed reads n bytes. It returns zeros after an error.
func (r *reader) fixed(n int) []byte {
	if r.remaining() < n {
		r.truncated()
		return make([]byte, n)
	}
	r.pos += n
	return r.b[r.pos-n : r.pos]
}

func (r *reader) fixed16() uint16 { return binary.LittleEndian.Uint16(r.fixed(2)) }
func (r *reader) fixed32() uint32 { return binary.LittleEndian.Uint32(r.fixed(4)) }
func (r *reader) fixed64() uint64 { return binary.LittleEndian.Uint64(r.fixed(8)) }

// uvarint reads a varint, which has 7 bits of the number in each byte, the lowest first. It rejects encodings that
// are longer than necessary.
func (r *reader) uvarint() uint64 {
	if r.pos < len(r.b) && r.b[r.pos] < 0x80 {
		r.pos++
		return uint64(r.b[r.pos-1])
	}
	v, n := binary.Uvarint(r.b[r.pos:])
	switch {
	case n == 0:
		r.truncated()
		return 0
	case n < 0:
		r.fail("number exceeds 64 bits")
		return 0
	case r.b[r.pos+n-1] == 0:
		r.fail("number has more bytes than necessary")
		return 0
	}
	r.pos += n
	return v
}

// int64 reads the varint of a number's 64 bits. A negative number takes ten bytes.
func (r *reader) int64() int64 { return int64(r.uvarint()) }

// int32 reads the varint of a number's 32 bits. A negative number takes five bytes.
func (r *reader) int32() int32 {
	v := r.uvarint()
	if v > math.MaxUint32 {
		r.fail("number exceeds 32 bits")
		return 0
	}
	return int32(uint32(v))
}

// delta reads a zigzag varint, which is short for small negative numbers, too: 0, -1, 1, -2 become 0, 1, 2, 3.
func (r *reader) delta() int64 {
	v := r.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// delta32 reads a zigzag varint of a 32-bit number.
func (r *reader) delta32() int32 {
	v := r.delta()
	if v != int64(int32(v)) {
		r.fail("number exceeds 32 bits")
		return 0
	}
	return int32(v)
}

// count reads the length of a list whose entries have at least size bytes each.
func (r *reader) count(size int) int { return r.checkLen(r.uvarint(), size) }

// checkLen rejects a length that exceeds the remaining input, before memory is allocated for the list.
// Bytes that the enclosing lists still need are not available to this list. Otherwise nested lists could each count the
// same bytes, and their allocations would add up.
func (r *reader) checkLen(n uint64, size int) int {
	if n > uint64(max(r.remaining()-r.reserved, 0)/size) {
		r.truncated()
		return 0
	}
	return int(n)
}

// readList calls read for each of n list entries, which have at least size bytes each. Lists within
// an entry cannot use the bytes that the later entries need; see checkLen. readList stops at the first error.
func (r *reader) readList(n, size int, read func(i int)) {
	outer := r.reserved
	for i := range n {
		r.reserved = outer + (n-1-i)*size
		read(i)
		if r.err != nil {
			return
		}
	}
}

// bytes reads a byte slice, which aliases the input. It returns nil only after an error.
func (r *reader) bytes() []byte {
	n := r.count(1)
	if r.err != nil {
		return nil
	}
	r.pos += n
	return r.b[r.pos-n : r.pos : r.pos]
}

// string reads a string and returns a separate copy.
func (r *reader) string() string { return string(r.bytes()) }

// sharedString reads a string that is part of one copy of the whole input. The string keeps that copy
// in memory, so it should be short-lived.
func (r *reader) sharedString() string {
	n := len(r.bytes())
	if n == 0 {
		return ""
	}
	if r.copied == "" {
		r.copied = string(r.b)
	}
	return r.copied[r.pos-n : r.pos]
}

// requireCanonical fails the reader unless canonical is true. Callers pass false if the field just read could have been
// omitted or encoded in fewer bytes. The Append functions write no such fields, so each value has only one encoding.
func (r *reader) requireCanonical(canonical bool) {
	if !canonical {
		r.fail("optional field has its default value")
	}
}

// appendInt64 appends the varint of a number's 64 bits. Negative numbers take ten bytes: use appendDelta if they are
// common. [reader.int64] reads it, and [reader.uvarint] reads it as a uint64.
func appendInt64(dst []byte, v int64) []byte { return binary.AppendUvarint(dst, uint64(v)) }

// appendInt32 appends the varint of a number's 32 bits. [reader.int32] reads it.
func appendInt32(dst []byte, v int32) []byte { return binary.AppendUvarint(dst, uint64(uint32(v))) }

// appendDelta appends a zigzag varint. [reader.delta] reads it.
func appendDelta(dst []byte, v int64) []byte { return binary.AppendVarint(dst, v) }

// appendCount appends the length of a list. [reader.count] reads it.
func appendCount(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

// appendFixed64 appends a random id, for which a varint would be longer. [reader.fixed64] reads it.
func appendFixed64(dst []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(dst, v) }

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendBytes(dst, b []byte) []byte {
	return append(appendCount(dst, len(b)), b...)
}

func appendString(dst []byte, s string) []byte {
	return append(appendCount(dst, len(s)), s...)
}
