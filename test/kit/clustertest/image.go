//go:build linux

package clustertest

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A Disk is an ext4 file system in a file. Unlike a file system in memory, it can be frozen and lose its power.
type Disk struct{ image, dir string }

// MountImage creates a disk, and mounts it at the directory dir, which it creates. The disk is thawed and unmounted
// when the test ends, even if its process is killed. The size is as for [MountSmallDisk].
func MountImage(tb testing.TB, dir, size string) *Disk {
	tb.Helper()
	skiptest.RequirePrograms(tb, "mkfs.ext4", "mount", "mountpoint", "fsfreeze")
	d := &Disk{image: filepath.Join(tb.TempDir(), "disk.img"), dir: dir}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		tb.Fatal(err)
	}
	d.unmountAtEnd(tb)
	for _, command := range [][]string{{"mkfs.ext4", "-q", "-F", d.image, size}, d.mountCommand()} {
		if out, err := exec.CommandContext(tb.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			skiptest.Skip(tb, "cannot mount a file system from a file: %v: %v: %s", command, err, out)
		}
	}
	if err := os.Remove(filepath.Join(dir, "lost+found")); err != nil { // a new member needs an empty directory
		tb.Fatal(err)
	}
	return d
}

// mountCommand mounts the disk so that the kernel rarely commits its journal without an fsync.
func (d *Disk) mountCommand() []string {
	return []string{"mount", "-o", "loop,commit=600", d.image, d.dir}
}

// unmountScript waits for the end of its input, and then thaws and unmounts a directory.
const unmountScript = `read -r _; if mountpoint -q "$1"; then fsfreeze --unfreeze "$1"; umount --lazy "$1"; fi`

// unmountAtEnd starts a process that outlives the test's process, whose cleanups do not run after a signal or timeout.
func (d *Disk) unmountAtEnd(tb testing.TB) {
	tb.Helper()
	cmd := exec.CommandContext(context.Background(), "sh", "-c", unmountScript, "sh", d.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not reach it
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		input.Close()
		if err := cmd.Wait(); err != nil {
			tb.Errorf("unmount %s: %v", d.dir, err)
		}
	})
}

// CutPower kills the paused member that uses the disk, and discards the writes that have not reached the image. It
// fails the test if a file that was not synced survives that.
func (d *Disk) CutPower(tb testing.TB, paused *Member) {
	tb.Helper()
	run := func(command ...string) {
		tb.Helper()
		if out, err := exec.CommandContext(tb.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			tb.Fatalf("%v: %v: %s", command, err, out)
		}
	}
	paused.WaitPaused(tb)
	control := filepath.Join(d.dir, "not-synced")
	if err := os.WriteFile(control, []byte("lost"), 0o600); err != nil {
		tb.Fatal(err)
	}
	run("cp", "--sparse=always", d.image, d.image+".copy")
	paused.Kill(tb)
	run("umount", "--lazy", d.dir)
	run("mv", d.image+".copy", d.image)
	run(d.mountCommand()...)
	if text, _ := os.ReadFile(control); string(text) == "lost" { // usually, the file is missing
		tb.Fatalf("%s has survived the power cut, although it was not synced", control)
	}
	_ = os.Remove(control)
}

// The requests of ioctl(2) that freeze and thaw a file system.
const (
	fiFreeze = 0xC0045877
	fiThaw   = 0xC0045878
)

// FreezeDisk blocks all writes to the directory of [MountImage], until the returned function is called or the test
// ends.
func FreezeDisk(tb testing.TB, dir string) (thaw func()) {
	tb.Helper()
	thaw = freeze(tb, dir)
	tb.Cleanup(thaw) // before the members are killed: a process cannot end while it waits for the disk
	return thaw
}

func freeze(tb testing.TB, dir string) (thaw func()) {
	tb.Helper()
	f, err := os.Open(dir)
	if err != nil {
		tb.Error(err)
		return func() {}
	}
	var own, parent unix.Stat_t
	if unix.Fstat(int(f.Fd()), &own) != nil || unix.Stat(filepath.Dir(dir), &parent) != nil || own.Dev == parent.Dev {
		_ = f.Close()
		tb.Errorf("no disk is mounted at %s", dir) // the request would freeze the machine's own file system
		return func() {}
	}
	if err := unix.IoctlSetInt(int(f.Fd()), fiFreeze, 0); err != nil {
		tb.Errorf("freeze %s: %v", dir, err)
	}
	return sync.OnceFunc(func() {
		if err := errors.Join(unix.IoctlSetInt(int(f.Fd()), fiThaw, 0), f.Close()); err != nil {
			tb.Errorf("thaw %s: %v", dir, err)
		}
	})
}

// SlowDisk freezes the directory of [MountImage] again and again, so that each fsync takes up to the time
// stall, until the returned function is called.
func SlowDisk(tb testing.TB, dir string, stall time.Duration) (stop func()) {
	tb.Helper()
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for !tb.Failed() {
			thaw := freeze(tb, dir)
			Sleep(tb, stall)
			thaw()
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
	tb.Cleanup(stop)
	return stop
}
