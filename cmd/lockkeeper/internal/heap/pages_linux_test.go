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
	runtime.KeepAlive(bytes.Repeat([]byte{1}, 2*floor))
	runtime.GC()
	reserved := Reserve(fstest.MapFS{})
	pages := make([]byte, floor/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&reserved[0])), floor, uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		t.Fatal(errno)
	}
	if resident := len(pages) - bytes.Count(pages, []byte{0}); resident > len(pages)/4 {
		t.Errorf("%d of %d reserved pages are in memory", resident, len(pages))
	}
}
