package server

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

func TestRestoreWaitsForTheLongestZooKeeperTimeout(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	native := snapshotWithSession(t, m, lease.Options{TTL: time.Hour})
	mixed := snapshotWithSession(t, m, lease.Options{TTL: 10 * time.Minute, Protocol: znode.ZooKeeper.Name()})
	for _, tc := range []struct {
		name, file string
		wait       *time.Duration
		want       time.Duration
		err        error // the test cancels a restore that waits
	}{
		{"other sessions do not raise the default", native, nil, time.Minute, context.Canceled},
		{"a ZooKeeper session raises the default", mixed, nil, 10 * time.Minute, context.Canceled},
		{"an equal wait is accepted", mixed, new(10 * time.Minute), 10 * time.Minute, context.Canceled},
		{"a shorter wait is refused", mixed, new(9 * time.Minute), 0, ErrRestoreWait},
		{"0 skips the wait", mixed, new(time.Duration), 0, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			cfg := DefaultConfig()
			cfg.Name, cfg.DataDir = "a", t.TempDir()
			var got time.Duration
			_, err := RestoreSnapshotAfter(ctx, cfg, tc.file, 0, tc.wait, func(w RestoreWait) {
				got = w.TTL
				cancel()
			})
			if got != tc.want || !errors.Is(err, tc.err) {
				t.Errorf("the restore waits %v, and returns %v; want %v and %v", got, err, tc.want, tc.err)
			}
		})
	}
}

// snapshotWithSession opens one more session at m, and returns the path of a new snapshot.
func snapshotWithSession(t *testing.T, m *membertest.Member, o lease.Options) string {
	t.Helper()
	if _, err := m.Sessions.Open(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	var content bytes.Buffer
	if _, err := m.Quorum.Snapshot(t.Context(), &content); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "snapshot")
	if err := os.WriteFile(file, content.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
