package sidecar

import (
	"bytes"
	"os"
	"runtime/debug"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// ReleaseMemory frees memory that a sidecar does not need. The executable is large because it also contains
// the server, and starting it loads pages that are never used again. If the process needs such a page later, the
// kernel reads it from the file. Call ReleaseMemory once, when the process starts.
func ReleaseMemory() {
	debug.FreeOSMemory()
	exe, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return
	}
	mappings, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}
	var start, end uint64
	fromFile := false // the mapping has pages of the program's file, and is not writable
	for line := range bytes.Lines(mappings) {
		f := strings.Fields(string(line))
		if from, to, ok := strings.Cut(f[0], "-"); ok { // address perms offset dev inode path
			var err1, err2 error
			start, err1 = strconv.ParseUint(from, 16, 64)
			end, err2 = strconv.ParseUint(to, 16, 64)
			fromFile = err1 == nil && err2 == nil && len(f) == 6 && f[5] == exe && !strings.ContainsRune(f[1], 'w')
		}
		// Pages that were written are anonymous. The kernel cannot read them from the file again.
		if fromFile && f[0] == "Anonymous:" && f[1] == "0" {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, uintptr(start), uintptr(end-start), unix.MADV_DONTNEED)
		}
	}
}
