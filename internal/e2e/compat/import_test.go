//go:build linux

package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestReleaseRefusesImportedSessions gives each release of an earlier storage format a snapshot and a restored data
// directory with sessions from Apache ZooKeeper. Such a release would not know their passwords.
func TestReleaseRefusesImportedSessions(t *testing.T) {
	forReleases(t, earlierFormats, func(t *testing.T, r *buildtest.Version) {
		old := clustertest.NewMember(t, "old")
		c, file := clustertest.NewCluster(old), filepath.Join(t.TempDir(), "imported")
		c.MustRun(t, "import", "zookeeper", "../../zkimport/zkdata/testdata/3.9-gz", "--out", file)
		restore := []string{"snapshot", "restore", file, "--name", old.Name, "--data-dir", old.DataDir, "--peer-listen", old.Peer}
		if result := c.RunBinary(t, r.Binary, restore...); result.Code != 1 || !strings.Contains(result.Err, "version") {
			t.Fatalf("the release's restore = %+v; want it to refuse the format", result)
		}
		c.MustRun(t, restore...)
		old.SetBinary(r.Binary)
		old.Restart(t)
		checkExit(t, old, "version")
	})
}
