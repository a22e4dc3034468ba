package quorum_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMissingPermissionIsNoDamage(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "a")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	put(t, m, "a", "1")
	quorumtest.Close(t, m)
	const logFile = "member/wal/0000000000000000-0000000000000000.wal"
	for _, name := range []string{"member", "member/wal", logFile, "member/snap", "member/snap/db"} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(cfg.DataDir, name)
			runtime.LockOSThread() // the thread gives up root's right to read all files, and ends with this goroutine
			var none [2]unix.CapUserData
			header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
			if err := errors.Join(unix.Capset(&header, &none[0]), os.Chmod(path, 0)); err != nil {
				t.Fatal(err)
			}
			defer os.Chmod(path, 0o700)
			_, err := quorum.Start(t.Context(), cfg)
			if !errors.Is(err, fs.ErrPermission) {
				t.Fatalf("Start = %v; want a missing permission", err)
			}
			if text := err.Error(); !strings.Contains(text, path) || !strings.Contains(text, "chown") || strings.Contains(text, "member remove") {
				t.Errorf("Start = %v; want the path, and no other remedy than the permission", err)
			}
		})
	}
	quorumtest.WaitReady(t, quorumtest.Start(t, cfg))
}
