package damage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// The layout of a bbolt file.
const (
	pageHeaderBytes   = 16 // id (8 bytes), type (2), number of elements (2), number of further pages (4)
	elementBytes      = 16 // branch: offset (4), key size (4), child (8); leaf: flags, offset, key size, value size (4 each)
	bucketHeaderBytes = 16 // root page (8), sequence (8); the only page of a small bucket follows, and its root is 0

	branchPage = 1
	leafPage   = 2
	bucketFlag = 1
)

// CheckPages returns an error unless the pages below root form a valid bbolt database without nested buckets. size is
// the number of bytes that the database uses in file.
//
// Bbolt trusts the numbers in a page, also in its own check. A wrong one makes it read outside its mapping of the
// file, loop without end, or hide keys. CheckPages does not notice a page that looks empty, or an outdated page in
// place of the right one.
func CheckPages(file io.ReaderAt, size int64, pageSize int, root uint64) error {
	if _, err := file.ReadAt(make([]byte, 1), size-1); err != nil {
		return fmt.Errorf("the file must have at least %d bytes: %w", size, err)
	}
	f := &pageFile{file: file, pageSize: int64(pageSize), seen: make([]bool, size/int64(pageSize))}
	return (&tree{pageFile: f, leafFlags: bucketFlag}).checkPage(root)
}

// A pageFile returns each page of a file at most once.
type pageFile struct {
	file     io.ReaderAt
	pageSize int64
	seen     []bool // by page id
}

// read returns a page with its further pages.
func (f *pageFile) read(id uint64) ([]byte, error) {
	if id >= uint64(len(f.seen)) {
		return nil, fmt.Errorf("page %d is outside the file", id)
	}
	page := make([]byte, f.pageSize)
	if _, err := f.file.ReadAt(page, int64(id)*f.pageSize); err != nil {
		return nil, err
	}
	further := uint64(binary.NativeEndian.Uint32(page[12:]))
	if binary.NativeEndian.Uint64(page) != id || id+further >= uint64(len(f.seen)) {
		return nil, fmt.Errorf("page %d has a wrong header", id)
	}
	for i := id; i <= id+further; i++ {
		if f.seen[i] {
			return nil, fmt.Errorf("page %d is used twice", i)
		}
		f.seen[i] = true
	}
	page = append(page, make([]byte, int64(further)*f.pageSize)...)
	_, err := f.file.ReadAt(page[f.pageSize:], int64(id+1)*f.pageSize)
	return page, err
}

// A tree checks the pages of one bucket, or of the list of buckets, in the order of their keys.
type tree struct {
	*pageFile
	leafFlags uint32 // that each element of a leaf must have
	lastKey   []byte
	inLeaf    bool // lastKey is from a leaf; the key of a branch may be repeated in its child
}

func (t *tree) checkPage(id uint64) error {
	page, err := t.read(id)
	if err != nil {
		return err
	}
	return t.checkElements(id, page)
}

// checkElements checks a page and its children. Bbolt writes the keys and values behind the elements, without gaps.
func (t *tree) checkElements(id uint64, page []byte) error {
	kind, count := binary.NativeEndian.Uint16(page[8:]), uint64(binary.NativeEndian.Uint16(page[10:]))
	next := pageHeaderBytes + count*elementBytes // offset of the next key
	if kind != leafPage && (kind != branchPage || count == 0) || next > uint64(len(page)) {
		return fmt.Errorf("page %d has a wrong header", id)
	}
	for i := range count {
		at := pageHeaderBytes + i*elementBytes
		field := func(n uint64) uint64 { return uint64(binary.NativeEndian.Uint32(page[at+4*n:])) }
		flags, offset, keySize, valueSize := t.leafFlags, field(0), field(1), uint64(0)
		if kind == leafPage {
			flags, offset, keySize, valueSize = uint32(field(0)), field(1), field(2), field(3)
		}
		if flags != t.leafFlags || at+offset != next || keySize == 0 || next+keySize+valueSize > uint64(len(page)) {
			return fmt.Errorf("element %d of page %d has a wrong header", i, id)
		}
		key, value := page[next:][:keySize], page[next+keySize:][:valueSize]
		next += keySize + valueSize
		if order := bytes.Compare(key, t.lastKey); order < 0 || order == 0 && t.inLeaf {
			return fmt.Errorf("key %d of page %d is out of order", i, id)
		}
		t.lastKey, t.inLeaf = key, kind == leafPage
		var err error
		switch {
		case kind == branchPage:
			err = t.checkPage(binary.NativeEndian.Uint64(page[at+8:]))
		case flags == bucketFlag:
			err = t.checkBucket(id, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkBucket checks the bucket that a value in page id describes.
func (t *tree) checkBucket(id uint64, value []byte) error {
	bucket := &tree{pageFile: t.pageFile}
	switch {
	case len(value) == bucketHeaderBytes:
		return bucket.checkPage(binary.NativeEndian.Uint64(value))
	case len(value) < bucketHeaderBytes+pageHeaderBytes || binary.NativeEndian.Uint64(value) != 0:
		return fmt.Errorf("a bucket in page %d has a wrong header", id)
	}
	page := value[bucketHeaderBytes:]
	if empty := binary.NativeEndian.Uint16(page[10:]) == 0; empty && len(page) > pageHeaderBytes {
		return fmt.Errorf("a bucket in page %d has lost its keys", id)
	}
	return bucket.checkElements(id, page)
}
