package quorum_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestSnapshot(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	put(t, m, "a", "needle in a database")
	var buf bytes.Buffer
	n, err := m.Snapshot(t.Context(), &buf)
	if err != nil || n != int64(buf.Len()) {
		t.Fatalf("Snapshot = %d, %v; it has written %d bytes", n, err, buf.Len())
	}
	body, sum := buf.Bytes()[:n-sha256.Size], buf.Bytes()[n-sha256.Size:]
	if want := sha256.Sum256(body); !bytes.Equal(sum, want[:]) {
		t.Errorf("trailer = %x; want %x", sum, want)
	}
	if len(body)%512 != 0 || !bytes.Contains(body, []byte("needle")) {
		t.Errorf("the snapshot has %d bytes; want whole pages that contain the written value", len(body))
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := m.Snapshot(ctx, &buf); !errors.Is(err, context.Canceled) {
		t.Errorf("Snapshot = %v; want the end of its context", err)
	}
	if free, err := m.FreeDisk(); err != nil || free == 0 {
		t.Errorf("FreeDisk = %d, %v", free, err)
	}
}

// saveSnapshot writes a snapshot of m to a new file and returns its path.
func saveSnapshot(t *testing.T, m *quorum.Member) string {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Snapshot(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

func TestLockedSnapshotIsNotReportedAsDamaged(t *testing.T) {
	t.Parallel()
	file := saveSnapshot(t, quorumtest.StartOne(t))
	other, err := bbolt.Open(file, 0o600, &bbolt.Options{NoFreelistSync: true}) // locks the file, but does not change it
	if err != nil {
		t.Fatal(err)
	}
	if _, err := quorum.OpenSnapshot(t.Context(), file); err == nil || errors.Is(err, quorum.ErrInvalidSnapshot) {
		t.Errorf("OpenSnapshot of a locked file = %v; want another error than ErrInvalidSnapshot", err)
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	s, err := quorum.OpenSnapshot(t.Context(), file)
	if err != nil {
		t.Fatalf("OpenSnapshot after the file was unlocked = %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// TestRestore saves a member's keys and restores them into a new member, twice.
func TestRestore(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	m := quorumtest.StartOne(t)
	put(t, m, "a", "1")
	put(t, m, "a", "2")
	put(t, m, "b", "3")
	put(t, m, "gone", "4")
	if _, err := m.Txn(ctx, quorum.Txn{Ops: []quorum.Op{{Key: "gone", Delete: true}}}); err != nil {
		t.Fatal(err)
	}
	file := saveSnapshot(t, m)
	at := m.Revision()

	s, err := quorum.OpenSnapshot(ctx, file)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	keys := map[string]string{}
	rev, err := s.History(ctx, func(_ int64, e quorum.Event) error {
		if keys[e.Key] = string(e.Value); e.Delete {
			delete(keys, e.Key)
		}
		return nil
	})
	if want := map[string]string{"a": "2", "b": "3"}; err != nil || rev != at || !maps.Equal(keys, want) {
		t.Errorf("the snapshot has %q at revision %d, %v; want %q at %d", keys, rev, err, want, at)
	}

	last, cluster, cfg := at, m.ClusterID(), quorumtest.Config(t, "restored")
	for bumps := range int64(2) {
		cfg.DataDir = filepath.Join(t.TempDir(), "data") // each restore is another cluster, also at the same addresses
		first, err := quorum.Restore(ctx, cfg, quorum.RestoreOptions{
			Snapshot: file, Bumps: bumps + 1, Ops: []quorum.Op{{Key: "b", Delete: true}, {Key: "c", Value: []byte("5")}},
		})
		if err != nil || first < last+quorum.RevisionBump/2 {
			t.Fatalf("Restore = %d, %v; want a revision far above %d", first, err, last)
		}
		if _, err := quorum.Restore(ctx, cfg, quorum.RestoreOptions{Snapshot: file}); !errors.Is(err, quorum.ErrDataDirUsed) {
			t.Errorf("Restore into a used data directory = %v; want ErrDataDirUsed", err)
		}
		r := quorumtest.Start(t, cfg)
		quorumtest.WaitReady(t, r)
		got, _, err := contents(ctx, r, "", 0)
		if err != nil || len(got) < 2 || r.Revision() < first || r.ClusterID() == m.ClusterID() || r.ClusterID() == cluster {
			t.Errorf("the restored member has %q at %d in cluster %x, %v", got, r.Revision(), r.ClusterID(), err)
		}
		cluster = r.ClusterID()
		if last = put(t, r, "d", "6"); last <= first {
			t.Errorf("a write after the restore has revision %d; want above %d", last, first)
		}
		w, err := r.Watch(ctx, at)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Next(ctx); !errors.Is(err, quorum.ErrGap) {
			t.Errorf("watching from before the restore = %v; want ErrGap", err)
		}
		w.Close()
		quorumtest.Close(t, r)
	}
	left, err := filepath.Glob(filepath.Join(filepath.Dir(file), ".*restore*"))
	if err != nil || len(left) != 0 {
		t.Errorf("temporary files are left: %q, %v", left, err)
	}
}

// endsOnceFilled is a context that ends as soon as dir contains a file.
type endsOnceFilled struct {
	context.Context
	dir string
}

func (c endsOnceFilled) Err() error {
	if entries, err := os.ReadDir(c.dir); err != nil || len(entries) > 0 {
		return context.Canceled
	}
	return nil
}

func TestRestoreIntoNewVolume(t *testing.T) {
	t.Parallel()
	file := saveSnapshot(t, quorumtest.StartOne(t))
	cfg := quorumtest.Config(t, "restored")
	cfg.DataDir = t.TempDir()
	lost := filepath.Join(cfg.DataDir, "lost+found")
	if err := os.Mkdir(lost, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := quorum.Restore(t.Context(), cfg, quorum.RestoreOptions{Snapshot: file}); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(lost); err != nil {
		t.Error(err)
	}
}

func TestRestoreRefusesASnapshotThatIsReplacedDuringItsWait(t *testing.T) {
	t.Parallel()
	m, cfg := quorumtest.StartOne(t), quorumtest.Config(t, "restored")
	file := saveSnapshot(t, m)
	put(t, m, "later", "1")
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	from := quorum.RestoreOptions{Snapshot: file, Wait: func() error { return os.Rename(saveSnapshot(t, m), file) }}
	if _, err := quorum.Restore(t.Context(), cfg, from); err == nil || !strings.Contains(err.Error(), "was replaced") {
		t.Errorf("Restore = %v; want an error about the file", err)
	}
	if _, err := os.Stat(cfg.DataDir); err == nil {
		t.Error("the data directory exists")
	}
}

// TestFailedRestoreKeepsTheDataDirectory ends a restore into an existing directory. The next restore needs the
// directory's owner.
func TestFailedRestoreKeepsTheDataDirectory(t *testing.T) {
	t.Parallel()
	file := saveSnapshot(t, quorumtest.StartOne(t))
	cfg := quorumtest.Config(t, "restored")
	cfg.DataDir = t.TempDir()
	ctx := endsOnceFilled{context.Background(), cfg.DataDir}
	if _, err := quorum.Restore(ctx, cfg, quorum.RestoreOptions{Snapshot: file}); !errors.Is(err, context.Canceled) {
		t.Errorf("Restore = %v; want the end of its context", err)
	}
	if entries, err := os.ReadDir(cfg.DataDir); err != nil || len(entries) > 0 {
		t.Errorf("after the failed restore, the data directory has %v, %v; want an empty directory", entries, err)
	}
}

func TestRestoreWarnsOfASplitBeforeItsWait(t *testing.T) {
	t.Parallel()
	ofOne, ofThree := saveSnapshot(t, quorumtest.StartOne(t)), saveSnapshot(t, quorumtest.StartThree(t)[0])
	listsItself := quorumtest.Config(t, "a")
	listsItself.InitialCluster = map[string]string{"a": listsItself.PeerURL}
	for _, tc := range []struct {
		name, file string
		cfg        quorum.Config
		want       bool
	}{
		{"three members become one", ofThree, quorumtest.Config(t, "a"), true},
		{"three members become a list of one", ofThree, listsItself, true},
		{"three members stay three", ofThree, quorumtest.Configs(t, 3)[0], false},
		{"one member stays alone", ofOne, quorumtest.Config(t, "a"), false},
	} {
		var log quorumtest.LogBuffer
		tc.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		warned := false
		_, err := quorum.Restore(t.Context(), tc.cfg, quorum.RestoreOptions{Snapshot: tc.file, Wait: func() error {
			warned = strings.Contains(log.String(), "--initial-cluster")
			return nil
		}})
		if err != nil || warned != tc.want {
			t.Errorf("%s: Restore = %v, with a warning: %t; want nil, %t", tc.name, err, warned, tc.want)
		}
	}
}
