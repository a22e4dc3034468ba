//go:build linux

package clustertest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

// MountSmallDisk mounts a file system in memory, and unmounts it when the test ends. The size is a number of
// bytes with the suffix k, m or g. It returns the path of the file system.
func MountSmallDisk(tb testing.TB, size string) string {
	tb.Helper()
	dir := tb.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=700,size="+size); err != nil {
		skiptest.Skip(tb, "cannot mount a small file system: %v", err)
	}
	unmountAtEnd(tb, dir)
	return dir
}

// MountImage creates a file with an ext4 file system, mounts it at the directory dir, which it creates, and
// unmounts it when the test ends. Unlike a file system in memory, it can be frozen: see [SlowDisk]. The size is
// as for [MountSmallDisk].
func MountImage(tb testing.TB, dir, size string) {
	tb.Helper()
	skiptest.RequirePrograms(tb, "mkfs.ext4", "mount")
	image := filepath.Join(tb.TempDir(), "disk.img")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		tb.Fatal(err)
	}
	for _, command := range [][]string{{"mkfs.ext4", "-q", "-F", image, size}, {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.CommandContext(tb.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			skiptest.Skip(tb, "cannot mount a file system from a file: %v: %v: %s", command, err, out)
		}
	}
	unmountAtEnd(tb, dir)
	if err := os.Remove(filepath.Join(dir, "lost+found")); err != nil { // a new member needs an empty directory
		tb.Fatal(err)
	}
}

func unmountAtEnd(tb testing.TB, dir string) {
	tb.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			tb.Errorf("unmount %s: %v", dir, err)
		}
	})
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

// The requests of ioctl(2) that freeze and thaw a file system.
const (
	fiFreeze = 0xC0045877
	fiThaw   = 0xC0045878
)

// SlowDisk freezes a file system from [MountImage] again and again, so that each fsync takes up to the time
// stall, until the returned function is called.
func SlowDisk(tb testing.TB, dir string, stall time.Duration) (stop func()) {
	tb.Helper()
	f, err := os.Open(dir)
	if err != nil {
		tb.Fatal(err)
	}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		defer f.Close()
		for {
			if err := unix.IoctlSetInt(int(f.Fd()), fiFreeze, 0); err != nil {
				tb.Errorf("freeze %s: %v", dir, err)
				return
			}
			time.Sleep(stall)
			if err := unix.IoctlSetInt(int(f.Fd()), fiThaw, 0); err != nil {
				tb.Errorf("thaw %s: %v", dir, err)
				return
			}
			select {
			case <-done:
				return
			case <-time.After(stall / 10):
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
	tb.Cleanup(stop) // a frozen disk could not be unmounted
	return stop
}
