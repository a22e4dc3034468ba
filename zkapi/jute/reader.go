package jute

import (
	"encoding/binary"
	"unsafe"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Reader decodes values from the front of a frame. After the first error, all values are zero, and Err
// returns the error. The zero Reader is at the end of an empty frame. It is not safe for concurrent use.
type Reader struct {
	buf    []byte
	failed bool
}

// NewReader returns a Reader of frame. The frame must not be changed while decoded values are in use.
func NewReader(frame []byte) Reader { return Reader{buf: frame} }

// Err returns [ErrMalformed] if a value could not be decoded.
func (r *Reader) Err() error {
	if r.failed {
		return ErrMalformed
	}
	return nil
}

// Len returns the number of bytes left.
func (r *Reader) Len() int { return len(r.buf) }

func (r *Reader) take(n int) []byte {
	if r.failed || n > len(r.buf) {
		r.failed, r.buf = true, nil
		return nil
	}
	b := r.buf[:n:n]
	r.buf = r.buf[n:]
	return b
}

// Int decodes an int of four bytes.
func (r *Reader) Int() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

// Long decodes a long of eight bytes.
func (r *Reader) Long() int64 {
	if b := r.take(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// Bool decodes a boolean of one byte: false is 0.
func (r *Reader) Bool() bool {
	b := r.take(1)
	return b != nil && b[0] != 0
}

// Buffer decodes a length and as many bytes. It returns nil for null, which has the length -1, and a
// non-nil slice for an empty buffer.
func (r *Reader) Buffer() []byte {
	n, null := r.count(1)
	switch {
	case null:
		return nil
	case n == 0:
		return []byte{}
	}
	return r.take(n)
}

// Text decodes a string. It returns "" for null, and does not check that the string is UTF-8.
func (r *Reader) Text() string {
	b := r.Buffer()
	return unsafe.String(unsafe.SliceData(b), len(b)) // valid because frames do not change; see the package comment
}

// count decodes the length of a vector whose elements have at least size bytes each. The length -1 means
// null. After an error, null is true, too.
func (r *Reader) count(size int) (n int, null bool) {
	c := r.Int()
	if c < -1 || int64(c)*int64(size) > int64(len(r.buf)) {
		r.failed, r.buf = true, nil
	}
	if r.failed || c == -1 {
		return 0, true
	}
	return int(c), false
}

// Texts decodes a vector of strings. It returns nil for null, and a non-nil slice for an empty vector.
func (r *Reader) Texts() []string {
	n, null := r.count(4)
	if null {
		return nil
	}
	list := make([]string, n)
	for i := range list {
		list[i] = r.Text()
	}
	return list
}

// ACL decodes an access control list. It returns nil for null, and a non-nil slice for an empty list.
func (r *Reader) ACL() []znode.ACL {
	n, null := r.count(12) // a number and two strings, with four bytes each at least
	if null {
		return nil
	}
	list := make([]znode.ACL, n)
	for i := range list {
		list[i] = znode.ACL{Perms: znode.Perm(r.Int()), Scheme: r.Text(), ID: r.Text()}
	}
	return list
}

// Stat decodes a Stat of 68 bytes.
func (r *Reader) Stat() znode.Stat {
	return znode.Stat{
		Czxid: r.Long(), Mzxid: r.Long(), Ctime: r.Long(), Mtime: r.Long(),
		Version: r.Int(), Cversion: r.Int(), Aversion: r.Int(), EphemeralOwner: r.Long(),
		DataLength: r.Int(), NumChildren: r.Int(), Pzxid: r.Long(),
	}
}
