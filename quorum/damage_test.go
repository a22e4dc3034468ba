package quorum_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
)

// A crash can leave a follower's database ahead of its log. Such a member must start any number of times before it
// reaches a leader.
func TestMemberWhoseDatabaseIsAheadStartsAgainWithoutAQuorum(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	dir, older := filepath.Join(configs[0].DataDir, "member"), filepath.Join(t.TempDir(), "wal")
	run := func(value string) {
		members := quorumtest.StartAll(t, configs...)
		quorumtest.WaitReady(t, members...)
		put(t, members[0], "a", value)
		for _, m := range members {
			quorumtest.Close(t, m)
		}
	}
	run("1")
	if err := os.CopyFS(older, os.DirFS(filepath.Join(dir, "wal"))); err != nil {
		t.Fatal(err)
	}
	run("2")
	for _, name := range []string{"wal", "db.checksum"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(filepath.Join(dir, "wal"), os.DirFS(older)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		quorumtest.Close(t, quorumtest.Start(t, configs[0]))
	}
}
