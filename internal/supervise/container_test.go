//go:build linux

package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

// runContainer is the process that TestContainerIsClearedWhenTheGuardIsKilled starts. It runs twice with the
// same arguments: as pid 1, and as its worker, which kills its own guard. It returns 0 if no other process is
// left after that.
func runContainer(dir string) int {
	if os.Getenv(InitVariable) == "" {
		status, err := Init(context.Background())
		if err != nil {
			fmt.Println(err)
			return 1
		}
		return status.ExitStatus()
	}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	g, err := Start("guard")
	if err == nil {
		err = g.Run(shellCommandWithStrays(startDaemon("")+ignoresTerm, dir))
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for _, file := range []string{"daemon", "outer", "inner"} {
		for {
			if text, err := os.ReadFile(filepath.Join(dir, file)); err == nil && len(text) > 0 {
				break
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				fmt.Println("timeout: no content in", file)
				return 1
			}
		}
	}
	_ = g.cmd.Process.Kill()
	go func() { // ends with the guard
		for range g.Reports() {
		}
	}()
	err = g.Close(ctx)
	if left := unix.Kill(-1, 0); err != nil || !errors.Is(left, unix.ESRCH) {
		fmt.Printf("Close = %v; kill(-1, 0) = %v, want no such process\n", err, left)
		return 1
	}
	return 0
}

// The command has left processes behind. Without its guard, Close kills everything in the container.
func TestContainerIsClearedWhenTheGuardIsKilled(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		skiptest.Skip(t, "pid namespaces: only root can make them")
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `mount --make-rprivate / && mount -t proc proc /proc && exec "$@"`, "sh", os.Args[0], "container", t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
