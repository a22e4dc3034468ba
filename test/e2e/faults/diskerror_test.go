//go:build linux

package faults

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// The files in a data directory.
const (
	logFile      = "member/wal/0000000000000000-0000000000000000.wal"
	databaseFile = "member/snap/db"
	snapshotDir  = "member/snap"
)

// failCalls returns a command that makes the system calls on one of m's files fail with errno. It lacks the process.
func failCalls(m *clustertest.Member, file, calls, errno string) []string {
	return []string{
		"strace", "-f", "-qq", "-o", os.DevNull, "-P", filepath.Join(m.DataDir, file),
		"-e", "trace=" + calls, "-e", "inject=" + calls + ":error=" + errno,
	}
}

// failWhileRunning returns a fault that makes system calls of a running member fail, until it exits.
func failWhileRunning(file, calls, errno string) func(*testing.T, *clustertest.Member) (repair func()) {
	return func(t *testing.T, m *clustertest.Member) func() {
		command := append(failCalls(m, file, calls, errno), "-p", strconv.Itoa(m.PID()))
		strace := exec.CommandContext(t.Context(), command[0], command[1:]...)
		strace.Stderr = os.Stderr
		if err := strace.Start(); err != nil {
			t.Fatal(err)
		}
		return func() { _ = strace.Wait() }
	}
}

// protectSnapshotDir makes the directory of m's snapshot files read-only. The open database stays writable.
func protectSnapshotDir(t *testing.T, m *clustertest.Member) (repair func()) {
	dir := filepath.Join(m.DataDir, snapshotDir)
	if err := syscall.Mount(dir, dir, "", syscall.MS_BIND, ""); err != nil {
		skiptest.Skip(t, "cannot mount a directory: %v", err)
	}
	repair = func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) } // the second call fails
	t.Cleanup(repair)
	if err := syscall.Mount("", dir, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	return repair
}

// expectDiskExit waits until m exits, and checks its exit code and its last message.
func expectDiskExit(t *testing.T, m *clustertest.Member, reason string) {
	t.Helper()
	err := m.WaitExit(t)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 {
		t.Fatalf("%s ended with %v; want exit code 1", m.Name, err)
	}
	log := strings.TrimSpace(m.Log(t))
	last := log[strings.LastIndex(log, "\n")+1:]
	for _, want := range []string{"the disk of --data-dir " + m.DataDir, reason, "start the member again"} {
		if !strings.Contains(last, want) {
			t.Errorf("the last line lacks %q: %s", want, last)
		}
	}
}

// TestDiskErrorEndsOnlyItsMember breaks one kind of file after the other, each at the current leader.
func TestDiskErrorEndsOnlyItsMember(t *testing.T) {
	skiptest.RequirePrograms(t, "strace")
	runParallel(t, heavyLoad)
	c := clustertest.Start(t, 3, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	held, err := client.Acquire(t.Context(), "held", clustertest.Acquire{TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		fault  func(*testing.T, *clustertest.Member) (repair func())
		reason string
	}{
		{failWhileRunning(logFile, "fdatasync", "EIO"), "failed to save Raft hard state and entries: input/output error"},
		{failWhileRunning(databaseFile, "pwrite64", "EROFS"), "read-only file system"},
		{protectSnapshotDir, "failed to save snapshot"},
	} {
		leader := c.WaitLeader(t)
		repair := tt.fault(t, leader)
		clustertest.EventuallyEvery(t, time.Microsecond, clustertest.WaitTimeout, "the leader exits", func() bool {
			if _, err := client.OpenSession(t.Context(), time.Hour); err != nil {
				t.Logf("a write during the fault: %v", err)
			}
			return leader.Ended()
		})
		expectDiskExit(t, leader, tt.reason)
		c.WaitLeader(t, leader)
		repair()
		leader.Restart(t)
		c.WaitReady(t)
	}
	if q, err := client.Queue(t.Context(), "held"); err != nil || q.Holder == nil || q.Holder.Token != held.Token {
		t.Errorf("the queue is %+v, %v; want the holder %v", q, err, held)
	}
}

func TestDiskErrorAtTheStartEndsTheMember(t *testing.T) {
	skiptest.RequirePrograms(t, "strace")
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	m.Kill(t)
	for _, tt := range []struct{ file, calls, errno, reason string }{
		{databaseFile, "fdatasync", "EIO", "input/output error"},
		{databaseFile, "openat", "EROFS", "read-only file system"},
		{logFile, "fdatasync", "EIO", "input/output error"},
		{"member", "fsync", "EIO", "input/output error"},
	} {
		script := filepath.Join(t.TempDir(), "lockkeeper")
		command := append(failCalls(m, tt.file, tt.calls, tt.errno), "-D", clustertest.Binary(t)) // -D: the member keeps the process
		if err := os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' \"$@\"\n", strings.Join(command, "' '")), 0o700); err != nil {
			t.Fatal(err)
		}
		m.SetBinary(script)
		m.Restart(t)
		expectDiskExit(t, m, tt.reason)
	}
	m.SetBinary(clustertest.Binary(t))
	m.Restart(t)
	c.WaitReady(t)
}
