package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// describeMachine returns the hardware and software that the figures depend on. It returns an error if dir is
// in memory: an fsync costs nothing there, so systems that need few of them would lose their advantage.
func describeMachine(dir string) (string, error) {
	fs := fileSystem(dir)
	if fs == "tmpfs" || fs == "ramfs" {
		return "", fmt.Errorf("-dir is on %s; use a directory on a real disk", fs)
	}
	fsync, err := fsyncTime(dir)
	if err != nil {
		return "", err
	}
	var name unix.Utsname
	kernel := "unknown kernel"
	if unix.Uname(&name) == nil {
		kernel = unix.ByteSliceToString(name.Sysname[:]) + " " + unix.ByteSliceToString(name.Release[:])
	}
	return fmt.Sprintf("%d cores (%s), %s, %s, %s, fsync of 4 KiB %s (median), load %s",
		runtime.GOMAXPROCS(0), cpuModel(), kernel, runtime.Version(), fs, formatDuration(fsync), loadAverage()), nil
}

// cpuModel returns the processor's name on Linux, otherwise the architecture.
func cpuModel() string {
	for key, value := range keyValues("/proc/cpuinfo", ":") {
		if key == "model name" {
			return value
		}
	}
	return runtime.GOARCH
}

// keyValues iterates over the lines of a file, each of which is a key and a value. A missing file has no
// lines.
func keyValues(path, separator string) func(yield func(key, value string) bool) {
	return func(yield func(key, value string) bool) {
		f, err := os.Open(path)
		if err != nil {
			return
		}
		defer f.Close()
		for lines := bufio.NewScanner(f); lines.Scan(); {
			key, value, _ := strings.Cut(lines.Text(), separator)
			if !yield(strings.TrimSpace(key), strings.TrimSpace(value)) {
				return
			}
		}
	}
}

// loadAverage returns the load average of the last minute. It shows whether other programs disturb the run.
func loadAverage() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	first, _, _ := strings.Cut(string(text), " ")
	return first
}

// fileSystem returns the type of the file system that contains dir.
func fileSystem(dir string) string {
	best, kind := "", "unknown file system"
	f, err := os.Open("/proc/self/mounts")
	if err != nil {
		return kind
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		part := strings.Fields(lines.Text())
		if len(part) < 3 || len(part[1]) < len(best) {
			continue
		}
		if rel, err := filepath.Rel(part[1], dir); err == nil && rel != ".." && !strings.HasPrefix(rel, "../") {
			best, kind = part[1], part[2]
		}
	}
	return kind
}

// fsyncTime returns the median time of a hundred 4 KiB writes with fdatasync in dir.
func fsyncTime(dir string) (median time.Duration, err error) {
	f, err := os.CreateTemp(dir, "fsync-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	took := make([]time.Duration, 100)
	block := make([]byte, 4096)
	for i := range took {
		start := time.Now()
		if _, err := f.Write(block); err != nil {
			return 0, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return 0, err
		}
		took[i] = time.Since(start)
	}
	slices.Sort(took)
	return took[len(took)/2], nil
}
