package quorum_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func logFiles(t *testing.T, cfg quorum.Config) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(cfg.DataDir, "member", "wal", "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// fillLogFiles starts a member, and writes three log files with too few entries for a raft snapshot.
func fillLogFiles(t *testing.T) (*quorum.Member, quorum.Config) {
	t.Helper()
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	for range 20 {
		put(t, m, "large", strings.Repeat("x", 1<<20))
	}
	if files := logFiles(t, cfg); len(files) != 3 {
		t.Fatalf("20 MiB are in the log files %v; want three", files)
	}
	return m, cfg
}

// checkRestart starts a closed member, which must have the given revision.
func checkRestart(t *testing.T, cfg quorum.Config, revision int64) {
	t.Helper()
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if got := m.Revision(); got != revision {
		t.Errorf("revision after the restart = %d; want %d", got, revision)
	}
}

func TestLogFilesBeforeASnapshotAreRemoved(t *testing.T) { // not parallel: it keeps the processors busy
	m, cfg := fillLogFiles(t)
	var last int64
	for range 1100 { // enough for a snapshot
		last = put(t, m, "small", "1")
	}
	quorumtest.Eventually(t, "one log file remains", func() bool { return len(logFiles(t, cfg)) == 1 })
	quorumtest.Close(t, m)
	checkRestart(t, cfg, last)
}

func TestLogFilesSinceASnapshotAreKept(t *testing.T) { // not parallel: it keeps the processors busy
	for _, test := range []struct {
		name string
		stop func(*quorum.Member)
	}{
		{"while etcd runs", func(*quorum.Member) {}},
		{"after etcd has stopped by itself, which unlocks them", quorum.StopEtcd},
	} {
		t.Run(test.name, func(t *testing.T) {
			m, cfg := fillLogFiles(t)
			files, last := logFiles(t, cfg), put(t, m, "small", "1")
			test.stop(m)
			if err := quorum.PurgeWAL(m); err != nil {
				t.Fatal(err)
			}
			if got := logFiles(t, cfg); !slices.Equal(got, files) {
				t.Fatalf("log files = %v; want %v", got, files)
			}
			quorumtest.Close(t, m)
			checkRestart(t, cfg, last)
		})
	}
}

func TestMemberStartsAgainAndAgainAfterATornWrite(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	last := put(t, m, "a", "1")
	quorumtest.Close(t, m)
	quorumtest.TearLog(t, cfg.DataDir)
	for range 3 {
		m = quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, m)
		if got := m.Revision(); got != last {
			t.Errorf("revision = %d; want %d", got, last)
		}
		if _, err := os.Stat(logFiles(t, cfg)[0] + ".broken"); err == nil {
			t.Error("the copy of the repaired file still exists")
		}
		quorumtest.Close(t, m)
	}
}

func TestStrayFilesInTheDataDirectoryAreHarmless(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	last := put(t, m, "a", "1")
	quorumtest.Close(t, m)
	log := filepath.Base(logFiles(t, cfg)[0])
	for _, dir := range []string{".", "member", "member/wal", "member/snap"} {
		for _, name := range []string{".DS_Store", "._" + log, log + ".bak", "copy.wal", "db.bak", "old.snap", "old.snap.db"} {
			if err := os.WriteFile(filepath.Join(cfg.DataDir, dir, name), []byte("stray"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Mkdir(filepath.Join(cfg.DataDir, dir, "lost+found"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	files := logFiles(t, cfg)
	m = quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if err := quorum.PurgeWAL(m); err != nil {
		t.Fatal(err)
	}
	if got := logFiles(t, cfg); !slices.Equal(got, files) {
		t.Errorf("files *.wal = %v; want %v", got, files)
	}
	quorumtest.Close(t, m)
	checkRestart(t, cfg, last)
}
