package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/metrics"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ownCPU returns the CPU time that this process has used so far, in user and kernel mode.
func ownCPU() time.Duration {
	var u unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// waitIdle waits until this process uses less than 5% of a core, for 30 seconds at most.
func waitIdle(ctx context.Context) error {
	const look, most = 500 * time.Millisecond, 60
	tick := time.NewTicker(look)
	defer tick.Stop()
	before := ownCPU()
	for range most {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		used := ownCPU() - before
		if before += used; used < look/20 {
			return nil
		}
	}
	return nil
}

// ownUsage returns the usage of this process.
func ownUsage() processUsage {
	u := processUsage{CPU: int64(ownCPU())}
	u.Resident, u.Mapped = ownMemory()
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	u.Heap = int64(heap[0].Value.Uint64())
	return u
}

// residentBytes returns the resident memory of this process, including mapped files. It is 0 if the system
// does not report it.
func residentBytes() int64 {
	all, _ := ownMemory()
	return all
}

// ownMemory returns the resident memory of this process in bytes, and how much of it is mapped files.
func ownMemory() (all, mapped int64) {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, 0
	}
	part := strings.Fields(string(text))
	if len(part) < 3 {
		return 0, 0
	}
	pages, _ := strconv.ParseInt(part[1], 10, 64)
	shared, _ := strconv.ParseInt(part[2], 10, 64)
	return pages * int64(os.Getpagesize()), shared * int64(os.Getpagesize())
}

// processMemory returns the resident memory of a process in MiB, and how much of it belongs to no file.
func processMemory(pid int) (all, anonymous float64, err error) {
	text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		kib, _ := strconv.ParseFloat(f[1], 64)
		switch f[0] {
		case "VmRSS:":
			all = kib / 1024
		case "RssAnon:":
			anonymous = kib / 1024
		}
	}
	if all == 0 {
		return 0, 0, fmt.Errorf("/proc/%d/status has no VmRSS", pid)
	}
	return all, anonymous, nil
}

// peakMemory returns the most resident memory that an ended process has had, in bytes. Linux reports at least the peak
// of this process, so run the scenario without others.
func peakMemory(cmd *exec.Cmd) int64 {
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		return usage.Maxrss << 10
	}
	return 0
}

// diskUsage returns the bytes that the files below dir occupy on disk.
func diskUsage(dir string) (size int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted by etcd in the meantime
		}
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return nil
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			size += st.Blocks * 512
		}
		return nil
	})
	return size, err
}
