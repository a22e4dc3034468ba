//go:build linux

package clustertest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// MountSmallDisk mounts a file system in memory, and unmounts it when the test ends. The size is a number of
// bytes with the suffix k, m or g. It returns the path of the file system.
func MountSmallDisk(tb testing.TB, size string) string {
	tb.Helper()
	dir := tb.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=700,size="+size); err != nil {
		skiptest.Skip(tb, "cannot mount a small file system: %v", err)
	}
	tb.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			tb.Errorf("unmount %s: %v", dir, err)
		}
	})
	return dir
}

// FillDisk writes a file that leaves at most the given number of free bytes on its disk.
func FillDisk(tb testing.TB, path string, free uint64) {
	tb.Helper()
	tooMany := func() int64 { // how many bytes are free beyond that
		var s syscall.Statfs_t
		if err := syscall.Statfs(filepath.Dir(path), &s); err != nil {
			tb.Fatal(err)
		}
		return int64(s.Bavail*uint64(s.Bsize)) - int64(free)
	}
	f, err := os.Create(path)
	if err != nil {
		tb.Fatal(err)
	}
	defer f.Close()
	// The member writes at the same time, so less space may be left than expected. Then write smaller pieces.
	for size, next := tooMany(), int64(0); size > 0; {
		switch err := syscall.Fallocate(int(f.Fd()), 0, next, size); {
		case err == nil:
			next += size
			size = tooMany()
		case errors.Is(err, syscall.ENOSPC):
			size /= 2
		default:
			tb.Fatal(err)
		}
	}
}

// memberAddress matches the addresses of members. They get no flips, so that no member connects to a stranger.
var memberAddress = regexp.MustCompile(`(\d+\.){3}\d+:\d+`)

// FlipBit flips one bit in a stopped member's database or, less often, in its log, and describes it. Most of these
// files is unused, so it chooses a byte that is not zero, or is near one.
func FlipBit(tb testing.TB, random *rand.Rand, dir string) string {
	tb.Helper()
	path := filepath.Join(dir, "member", "snap", "db")
	if logs, _ := filepath.Glob(filepath.Join(dir, "member", "wal", "*.wal")); random.IntN(5) == 0 {
		path = logs[random.IntN(len(logs))]
	}
	data, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	used := memberAddress.ReplaceAllFunc(data, func(a []byte) []byte { return make([]byte, len(a)) })
	at := random.IntN(len(data))
	for used[at] == 0 {
		at = random.IntN(len(data))
	}
	if near := min(at+random.IntN(4), len(data)-1); used[near] == data[near] {
		at = near
	}
	bit := random.IntN(8)
	data[at] ^= 1 << bit
	if err := os.WriteFile(path, data, 0o600); err != nil {
		tb.Fatal(err)
	}
	return fmt.Sprintf("a flip of bit %d of byte %d in %s", bit, at, filepath.Base(path))
}
