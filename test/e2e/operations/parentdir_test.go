//go:build linux

package operations

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// The test is not parallel: a process that another test forks could keep the new script open for writing.
func TestDataDirectoryNeedsNoReadableParent(t *testing.T) {
	binary := clustertest.Binary(t)
	if os.Geteuid() == 0 { // root can read any directory
		skiptest.RequirePrograms(t, "setpriv")
		const rights = "-dac_override,-dac_read_search"
		script := fmt.Sprintf("#!/bin/sh\nexec setpriv --inh-caps %s --bounding-set %[1]s '%s' \"$@\"\n", rights, binary)
		binary = filepath.Join(t.TempDir(), "lockkeeper")
		if err := os.WriteFile(binary, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	parent, file := t.TempDir(), filepath.Join(t.TempDir(), "snapshot")
	restored := filepath.Join(parent, "restored")
	if err := errors.Join(os.Mkdir(filepath.Join(parent, "m1"), 0o700), os.Mkdir(restored, 0o700), os.Chmod(parent, 0o111)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Chmod(parent, 0o700) })
	c := clustertest.Start(t, 1, clustertest.Options{Binary: binary, DataDir: parent})
	c.MustRun(t, "snapshot", "save", file)
	if result := c.RunBinary(t, binary, "snapshot", "restore", file, "--wait=1ms", "--data-dir", restored); result.Code != 0 {
		t.Errorf("the restore fails: %s", result.Err)
	}
}
