package zkdata

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
)

// An Error reports a damaged, truncated or foreign file.
type Error struct {
	Offset       int64 // of the first byte of the wrong value or record
	Decompressed bool  // Offset counts the bytes after decompression
	Problem      string
}

// Error returns the offset and the problem.
func (e *Error) Error() string {
	if e.Decompressed {
		return fmt.Sprintf("offset %d after decompression: %s", e.Offset, e.Problem)
	}
	return fmt.Sprintf("offset %d: %s", e.Offset, e.Problem)
}

// chunkBytes is the size of a stream's buffer, and the most memory that it allocates for bytes that it has not read yet.
const chunkBytes = 64 << 10

// A stream decodes the values of a file. After the first error, all values are zero.
type stream struct {
	in           *bufio.Reader
	limit        int         // of the size of a value
	sum          hash.Hash32 // of all bytes so far; nil: none is needed
	decompressed bool

	offset int64 // of the next byte
	start  int64 // offset of the last value
	buf    []byte
	err    error
}

func newStream(r io.Reader, limit int) *stream {
	return &stream{in: bufio.NewReaderSize(r, chunkBytes), limit: limit}
}

func (s *stream) failAt(offset int64, format string, args ...any) {
	if s.err == nil {
		s.err = &Error{Offset: offset, Decompressed: s.decompressed, Problem: fmt.Sprintf(format, args...)}
	}
}

// fail reports a problem of the last value.
func (s *stream) fail(format string, args ...any) { s.failAt(s.start, format, args...) }

// read returns the next n bytes, which are valid until the next call. After an error, it returns nil.
func (s *stream) read(n int) []byte {
	s.start, s.buf = s.offset, s.buf[:0]
	for len(s.buf) < n && s.err == nil {
		have := len(s.buf)
		more := min(n-have, chunkBytes)
		s.buf = slices.Grow(s.buf, more)[:have+more]
		got, err := io.ReadFull(s.in, s.buf[have:])
		s.offset += int64(got)
		if err != nil {
			s.failRead(err)
		}
	}
	if s.err != nil {
		return nil
	}
	if s.sum != nil {
		_, _ = s.sum.Write(s.buf) // never fails
	}
	return s.buf
}

func (s *stream) failRead(err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		s.fail("the file is truncated: it ends at offset %d", s.offset)
	}
	s.failAt(s.offset, "%v", err)
}

// atEnd reports whether the file has no more bytes, or an error has occurred.
func (s *stream) atEnd() bool {
	_, err := s.in.Peek(1)
	if err != nil && !errors.Is(err, io.EOF) {
		s.failRead(err)
	}
	return err != nil || s.err != nil
}

func (s *stream) int() int32 {
	if b := s.read(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (s *stream) long() int64 {
	if b := s.read(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// checkSize rejects the size of a value or a list unless it is between 0 and the limit.
func (s *stream) checkSize(n int64) {
	switch {
	case n < 0:
		s.fail("the length %d is negative: the file is damaged", n)
	case n > int64(s.limit):
		s.fail("the length %d is above %d: the file is damaged, or needs a larger --max-record-bytes", n, s.limit)
	}
}

// buffer returns a value that has a length, or nil for null. It is valid until the next call.
func (s *stream) buffer() []byte {
	n := s.int()
	if n == -1 {
		return nil
	}
	s.checkSize(int64(n))
	start := s.start
	b := s.read(int(n))
	s.start = start
	return b
}

// The first bytes of snapshots and logs.
const (
	snapshotMagic = "ZKSN"
	logMagic      = "ZKLG"
	fileVersion   = 2
)

// header reads the header of a file. kind is "snapshot" or "log".
func (s *stream) header(magic, kind string) {
	if b := s.read(len(magic)); string(b) != magic {
		s.fail("this is not a %s of ZooKeeper 3: it begins with %q instead of %q", kind, b, magic)
	}
	if version := s.int(); version != fileVersion {
		s.fail("the file has format %d; only format %d is known", version, fileVersion)
	}
	s.long() // the id of the database, a constant
}

// skipZeros reads zeros, and reports whether it has reached the end of the file.
func (s *stream) skipZeros() bool {
	var zeros [4096]byte
	for !s.atEnd() {
		b, _ := s.in.Peek(min(s.in.Buffered(), len(zeros))) // buffered bytes cause no error
		if string(b) != string(zeros[:len(b)]) {
			return false
		}
		_, _ = s.in.Discard(len(b))
		s.offset += int64(len(b))
	}
	return true
}
