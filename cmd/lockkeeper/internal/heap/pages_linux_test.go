package heap

import (
	"bytes"
	"os"
	"runtime"
	"testing"
	"testing/fstest"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestReservedBytesTakeNoMemoryThatWasUsedBefore(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	runtime.KeepAlive(bytes.Repeat([]byte{1}, 2*MemberFloor))
	runtime.GC()
	b := wholePages(Reserve(fstest.MapFS{}, MemberFloor), os.Getpagesize())
	pages := make([]byte, len(b)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		t.Fatal(errno)
	}
	if resident := len(pages) - bytes.Count(pages, []byte{0}); resident > len(pages)/4 {
		t.Errorf("%d of %d reserved pages are in memory", resident, len(pages))
	}
}

// The kernel would clear the neighbours of a partial page.
func TestOnlyWholePagesAreDropped(t *testing.T) {
	const size = 64 << 10
	aligned := wholePages(make([]byte, 16*size), size)
	got := wholePages(aligned[1:3*size+1], size)
	if uintptr(unsafe.Pointer(&got[0]))%size != 0 || &got[0] != &aligned[size] || len(got) != 2*size {
		t.Errorf("got %d bytes at %p; want %d at %p", len(got), got, 2*size, aligned[size:])
	}
}
