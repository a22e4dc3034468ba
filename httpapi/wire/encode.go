package wire

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// AppendFrame appends f to b as an element of a batch, and returns b. A batch is the concatenation of its
// frames, which may have been encoded separately. Zero fields take no space. Protocol buffers require UTF-8:
// U+FFFD replaces invalid bytes in text. A name that is changed in this way would select another lock, so callers must
// reject names that are not UTF-8. AppendFrame does not keep f.
func AppendFrame(b []byte, f *Frame) []byte {
	return f.append(b, batchFrames)
}

// Each of the following functions appends one field, unless it is zero or empty. Most fields of a frame are, so the
// functions for the common types are short enough to be inlined.

func appendVarint(b []byte, number int, v uint64) []byte {
	if v == 0 {
		return b
	}
	return putVarint(b, number, v)
}

func appendText(b []byte, number int, s string) []byte {
	if s == "" {
		return b
	}
	return putText(b, number, s)
}

func appendBool(b []byte, number int, v bool) []byte {
	if !v {
		return b
	}
	return putVarint(b, number, 1)
}

func appendFixed64(b []byte, number int, v uint64) []byte {
	if v == 0 {
		return b
	}
	return binary.LittleEndian.AppendUint64(appendTag(b, number, typeFixed64), v)
}

func appendBytes(b []byte, number int, v []byte) []byte {
	if len(v) == 0 {
		return b
	}
	return append(appendLength(b, number, len(v)), v...)
}

// appendFixed64s uses the packed form, the default of proto3.
func appendFixed64s(b []byte, number int, list []uint64) []byte {
	if len(list) == 0 {
		return b
	}
	b = appendLength(b, number, 8*len(list))
	for _, v := range list {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return b
}

func appendTexts(b []byte, number int, list []string) []byte {
	for _, s := range list {
		b = putText(b, number, s)
	}
	return b
}

// appendMap sorts the map by key, so that equal frames have equal encodings.
func appendMap(b []byte, number int, m map[string]string) []byte {
	if len(m) == 0 {
		return b
	}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		pair, start := beginMessage(b, number)
		b = endMessage(appendText(appendText(pair, 1, key), 2, m[key]), start)
	}
	return b
}

func appendList[T any](b []byte, number int, list []T, appendElement func(*T, []byte, int) []byte) []byte {
	for i := range list {
		b = appendElement(&list[i], b, number)
	}
	return b
}

// beginMessage appends the start of an embedded message. It reserves one byte for the length, which is
// usually enough, and returns the index of the message's first byte.
func beginMessage(b []byte, number int) ([]byte, int) {
	b = appendTag(b, number, typeBytes)
	b = append(b, 0)
	return b, len(b)
}

// endMessage writes the length of the embedded message that begins at start. If the length needs more than
// one byte, it moves the message.
func endMessage(b []byte, start int) []byte {
	n := len(b) - start
	if n < 0x80 {
		b[start-1] = byte(n)
		return b
	}
	var length [binary.MaxVarintLen64]byte
	more := binary.PutUvarint(length[:], uint64(n)) - 1
	b = append(b, length[:more]...) // only makes room
	copy(b[start+more:], b[start:start+n])
	copy(b[start-1:], length[:more+1])
	return b
}

func appendTag(b []byte, number, wireType int) []byte {
	return binary.AppendUvarint(b, uint64(number)<<3|uint64(wireType))
}

func putVarint(b []byte, number int, v uint64) []byte {
	return binary.AppendUvarint(appendTag(b, number, typeVarint), v)
}

func appendLength(b []byte, number, n int) []byte {
	return binary.AppendUvarint(appendTag(b, number, typeBytes), uint64(n))
}

func putText(b []byte, number int, s string) []byte {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, string(utf8.RuneError))
	}
	return append(appendLength(b, number, len(s)), s...)
}
