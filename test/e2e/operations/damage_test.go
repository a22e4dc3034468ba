//go:build linux

package operations

import (
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// Paths below a data directory. A pattern means the last file that matches it.
const (
	database     = "member/snap/db"
	lastLog      = "member/wal/*.wal"
	lastSnapshot = "member/snap/*.snap"
	checksum     = "member/db.checksum" // does not apply after a crash
)

// TestDamagedFilesHarmOnlyTheirMember damages the files of a stopped member. It must then have the right data, or exit
// with one message that has the directory and the remedy. The other two serve all the time.
func TestDamagedFilesHarmOnlyTheirMember(t *testing.T) {
	t.Parallel()
	s := startDamageScene(t)
	dir := s.victim.DataDir
	stopAndCopy := func() string {
		s.victim.Stop(t)
		return copyOf(t, dir)
	}
	beforeSnapshot := stopAndCopy()
	s.mustServe(t, "a restart")
	clustertest.Eventually(t, clustertest.WaitTimeout, "etcd takes its first snapshot, after 1000 entries", func() bool {
		s.write(t, 50, 1)
		snapshots, _ := fs.Glob(os.DirFS(dir), lastSnapshot)
		return len(snapshots) > 0
	})
	afterSnapshot := stopAndCopy()
	s.mustServe(t, "a restart")
	s.write(t, 150, 60<<10) // a log file has 8 MiB
	s.checkHolds(t, s.victim, "the large writes")
	sound := stopAndCopy()
	logs, _ := fs.Glob(os.DirFS(dir), lastLog)
	if len(logs) < 2 {
		t.Fatalf("the log has the files %q; want at least two", logs)
	}
	firstLog := logs[0]

	const behind, ahead, unreadable = "the database is missing or older", "the log is incomplete or older", "which may be damaged"
	for _, row := range []struct {
		name    string
		file    string
		change  change
		refusal string // empty: the member serves; these rows are last, because they outdate the sound copy
	}{
		{"a missing database", database, os.RemoveAll, behind},
		{"an empty database", database, cutTo(0), behind},
		{"a database with one page", database, cutTo(4096), "database: "},
		{"a truncated database", database, cutTo(64 << 10), "the file must have at least"},
		{"a database without its first pages", database, overwrite(0, 16<<10), "database: "},
		{"a database with only its first pages", database, overwrite(8<<10, 1<<30), "wrong header"},
		{"a wrong name in the list of members", database, replace(`"name":"m1"`, `"name":"m5"`), "list of members"},
		{"a malformed member", database, replace("peerURLs", "peerURLr"), "malformed member"},
		{"a database from before the last snapshot", database, from(dir, beforeSnapshot), behind},
		{"a missing member/snap", "member/snap", os.RemoveAll, behind},
		{"a missing member/wal", "member/wal", os.RemoveAll, "the log in member/wal is missing"},
		{"a missing first log file", firstLog, os.Remove, "log: "},
		{"an empty first log file", firstLog, cutTo(0), "log: "},
		{"a truncated first log file", firstLog, cutTo(2 << 20), ahead},
		{"a damaged first log file", firstLog, overwrite(1000, 100), unreadable},
		{"a missing last log file", lastLog, os.Remove, ahead},
		{"an empty last log file", lastLog, cutTo(0), ahead},
		{"a truncated last log file", lastLog, cutTo(1000), ahead},
		{"a damaged last log file", lastLog, overwrite(1000, 100), unreadable},
		{"an older log", "member/wal", from(dir, afterSnapshot), ahead},
		{"an empty founding record", "member/founding.json", cutTo(0), "founding.json is damaged"},
		{"a damaged founding record", "member/founding.json", overwrite(0, 10), "founding.json is damaged"},

		{"a database from after the last snapshot", database, from(dir, afterSnapshot), ""},
		{"a damaged *.snap", lastSnapshot, overwrite(0, 100), ""},
		{"an empty *.snap", lastSnapshot, cutTo(0), ""},
		{"a missing *.snap", lastSnapshot, os.Remove, ""},
		{"a damaged checksum", checksum, replace("checksum ", "checksum 1"), ""},
		{"a missing checksum", checksum, os.Remove, ""},
		{"a missing founding record", "member/founding.json", os.Remove, ""},
		{"a missing LOCK", "LOCK", os.Remove, ""},
	} {
		s.alter(t, row.file, row.change)
		if row.refusal == "" {
			s.mustServe(t, row.name)
			s.victim.Stop(t)
			continue
		}
		if got := s.start(t, row.name); !strings.Contains(got, row.refusal) {
			t.Fatalf("after %s, the member refuses with %q; want %q", row.name, got, row.refusal)
		}
		s.alter(t, ".", from(dir, sound)) // the member has not reached the others, so it has forgotten nothing
	}

	// Only a leader knows that these files are old. After an election, the member catches up instead.
	for name, path := range map[string]string{"an older directory": ".", "an older log after a crash": "member/wal"} {
		s.mustServe(t, "a restart")
		older := stopAndCopy()
		s.mustServe(t, "a restart")
		s.write(t, 1, 1)
		s.checkHolds(t, s.victim, "a write")
		s.victim.Stop(t)
		s.alter(t, checksum, os.Remove)
		s.alter(t, path, from(dir, older))
		refusal := s.start(t, name)
		t.Logf("after %s: %s", name, refusal)
		if refusal != "" {
			if again := s.start(t, name+" and a refusal"); again == "" {
				t.Errorf("after %s, the member serves at its second start", name)
			}
			s.replaceVictim(t)
		}
		s.victim.Stop(t)
	}
}

// TestOnlyMemberRefusesAnOlderLog replaces the log of a single member after a crash. Etcd would skip new entries.
func TestOnlyMemberRefusesAnOlderLog(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	s := &damageScene{Cluster: c, victim: c.Members[0]}
	s.victim.Stop(t)
	older := copyOf(t, s.victim.DataDir)
	s.mustServe(t, "a restart")
	s.victim.Kill(t)
	s.alter(t, "member/wal", from(s.victim.DataDir, older))
	if got := s.start(t, "an older log"); !strings.Contains(got, "the log is incomplete or older") {
		t.Errorf("the member refuses with %q; want that the log is older", got)
	}
}
