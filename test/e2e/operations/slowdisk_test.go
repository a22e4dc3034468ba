//go:build linux

package operations

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// TestSlowDiskGivesANotice limits the writes of one member to its disk. This member must report it, and no other. Only
// "make soak" runs it, because many machines cannot limit writes.
func TestSlowDiskGivesANotice(t *testing.T) {
	if os.Getenv(steadyLoadVariable) == "" {
		t.Skip("only make soak runs this test")
	}
	t.Parallel()
	dir := t.TempDir()
	clustertest.MountImage(t, filepath.Join(dir, "m1"), "400M")
	for _, name := range []string{"m2", "m3"} { // in memory, because the disk of this machine may be slow, too
		if err := os.Symlink(clustertest.MountSmallDisk(t, "400m"), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	c := clustertest.Start(t, 3, clustertest.Options{DataDir: dir, Flags: []string{"--min-free-disk", "10MiB"}})
	slow := c.Members[0]
	if c.WaitLeader(t) == slow { // it would delay all requests
		c.MustRun(t, "member", "move-leader", c.Members[1].Name)
	}
	limitWrites(t, slow, 20)
	startLoad(t, c, c.Endpoints()[1:])
	clustertest.Eventually(t, clustertest.WaitTimeout, "there is a notice about the disk of "+slow.Name, func() bool {
		found := false
		for _, n := range c.Notices(t, c.Members[1]) {
			if n.Kind != "disk_slow" {
				continue
			}
			if n.Member != slow.Name {
				t.Fatalf("there is a notice about another disk: %+v", n)
			}
			found = true
		}
		return found
	})
}

// limitWrites limits how often the member's process writes to the disk of its data directory, until the test ends. The
// disk must belong to this member alone.
func limitWrites(t *testing.T, m *clustertest.Member, perSecond int) {
	t.Helper()
	const parent, limit = "/sys/fs/cgroup/blkio", "blkio.throttle.write_iops_device"
	if _, err := os.Stat(filepath.Join(parent, limit)); err != nil {
		skiptest.Skip(t, "cannot limit the writes to a disk without the cgroup controller blkio: %v", err)
	}
	group, err := os.MkdirTemp(parent, "lockkeeper-test-")
	if err != nil {
		skiptest.Skip(t, "cannot create a cgroup: %v", err)
	}
	t.Cleanup(func() {
		m.Kill(t)
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.WaitTimeout)
		defer cancel()
		// The kernel may need a moment to remove the process from the cgroup.
		if !clustertest.Poll(ctx, func() bool { err = os.Remove(group); return err == nil }) {
			t.Error(err)
		}
	})
	var disk syscall.Stat_t
	if err := syscall.Stat(m.DataDir, &disk); err != nil {
		t.Fatal(err)
	}
	device := fmt.Sprintf("%d:%d", unix.Major(disk.Dev), unix.Minor(disk.Dev))
	err = errors.Join(
		os.WriteFile(filepath.Join(group, limit), fmt.Appendf(nil, "%s %d", device, perSecond), 0),
		os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(strconv.Itoa(m.PID())), 0),
	)
	if err != nil {
		t.Fatal(err)
	}
}
