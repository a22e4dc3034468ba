package zkdata

import (
	"compress/gzip"
	"errors"
	"io"

	"github.com/golang/snappy"
)

// The first bytes of compressed snapshots.
const (
	gzipMagic   = "\x1f\x8b"
	snappyMagic = "\x82SNAPPY\x00"
)

// decompress returns a stream of the decompressed content of file, or file itself if it is not compressed.
func decompress(file *stream) *stream {
	head, _ := file.in.Peek(len(snappyMagic)) // the first read reports the error again
	var content io.Reader
	switch {
	case string(head) == snappyMagic:
		file.read(len(snappyMagic) + 8) // two version numbers follow
		content = &snappyReader{file: file}
	case len(head) >= len(gzipMagic) && string(head[:len(gzipMagic)]) == gzipMagic:
		var err error
		if content, err = gzip.NewReader(file.in); err != nil {
			file.failRead(err)
			return file
		}
	default:
		return file
	}
	s := newStream(content, file.limit)
	s.decompressed = true
	return s
}

// maxSnappyRatio is more than the most that snappy can shrink a block.
const maxSnappyRatio = 32

var errSnappyBlock = errors.New("a snappy block is damaged")

// A snappyReader reads the format of the library snappy-java: blocks that each have a length.
type snappyReader struct {
	file  *stream
	block []byte
	rest  []byte // the part of block that was not read yet
}

func (r *snappyReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.file.atEnd() && r.file.err == nil {
			return 0, io.EOF
		}
		packed := r.file.buffer()
		if r.file.err != nil {
			return 0, r.file.err
		}
		size, err := snappy.DecodedLen(packed)
		if err != nil || size > min(r.file.limit, maxSnappyRatio*len(packed)) {
			return 0, errSnappyBlock
		}
		if r.block, err = snappy.Decode(r.block[:cap(r.block)], packed); err != nil {
			return 0, errSnappyBlock
		}
		r.rest = r.block
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
