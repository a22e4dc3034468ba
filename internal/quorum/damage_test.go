package quorum_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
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

func TestOnlyVoterDoesNotStartWithFilesThatDisagree(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "a")
	run := func(value string) (saved string) {
		m := quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
		put(t, m, "a", value)
		quorumtest.Close(t, m)
		saved = t.TempDir()
		if err := os.CopyFS(saved, os.DirFS(cfg.DataDir)); err != nil {
			t.Fatal(err)
		}
		return saved
	}
	older, newer := run("1"), run("2")
	for want, damage := range map[string]func(dir string) error{
		"the log in member/wal is missing": func(dir string) error { return os.RemoveAll(filepath.Join(dir, "wal")) },
		"older than the database": func(dir string) error {
			log := filepath.Join(dir, "wal")
			return errors.Join(os.RemoveAll(log), os.Rename(filepath.Join(older, "member", "wal"), log))
		},
		"have changed since the member stopped": func(dir string) error {
			file := filepath.Join(dir, "snap", "db")
			db, err := os.ReadFile(file)
			return errors.Join(err, os.WriteFile(file, bytes.ReplaceAll(db, []byte(`"name":"a"`), []byte(`"name":"b"`)), 0o600))
		},
	} {
		cfg.DataDir = t.TempDir()
		if err := errors.Join(os.CopyFS(cfg.DataDir, os.DirFS(newer)), damage(filepath.Join(cfg.DataDir, "member"))); err != nil {
			t.Fatal(err)
		}
		m, err := quorum.Start(t.Context(), cfg)
		if err == nil {
			quorumtest.Close(t, m)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Start = %v; want an error with %q", err, want)
		}
	}
}
