package heap

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// dropPages returns the pages of b, which must contain only zeros, to the kernel. Go writes to all of an allocation that
// overlaps memory which it has used before.
func dropPages(b []byte) {
	_ = unix.Madvise(wholePages(b, os.Getpagesize()), unix.MADV_DONTNEED) // after a failure, they only take memory
}

// wholePages returns the part of a large slice that consists of whole pages. Go aligns to only 8 KiB.
func wholePages(b []byte, size int) []byte {
	b = b[-uintptr(unsafe.Pointer(&b[0]))%uintptr(size):]
	return b[:len(b)/size*size]
}
