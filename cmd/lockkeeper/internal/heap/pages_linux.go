package heap

import "golang.org/x/sys/unix"

// dropPages returns the memory of zero bytes to the kernel. Go writes to all bytes of an allocation if it has used a part
// of them before.
func dropPages(zeros []byte) {
	_ = unix.Madvise(zeros, unix.MADV_DONTNEED) // after a failure, they only take memory
}
