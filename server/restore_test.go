package server

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport"
)

func TestRestoreOutlastsTheSnapshotsClients(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	usual := snapshotWithSession(t, m, lease.Options{TTL: 65 * time.Second})
	if _, err := m.Locks.Acquire(t.Context(), lock.Request{Name: "a", TTL: time.Minute, LockDelay: 30 * time.Second}, 0); err != nil {
		t.Fatal(err)
	}
	delayed := snapshotWithSession(t, m, lease.Options{TTL: time.Minute})
	mixed := snapshotWithSession(t, m, lease.Options{TTL: 10 * time.Minute, Protocol: znode.ZooKeeper.Name()})
	long := snapshotWithSession(t, m, lease.Options{TTL: time.Hour})
	waits := map[string]time.Duration{usual: 65 * time.Second, delayed: 90 * time.Second, mixed: 10 * time.Minute, long: time.Hour}
	for file, want := range waits {
		info, err := VerifySnapshot(t.Context(), file)
		if err != nil || info.WaitMS != want.Milliseconds() || info.NeedsWait != (file == delayed || file == long) {
			t.Errorf("VerifySnapshot = %+v, %v; want a wait of %v", info, err, want)
		}
	}
	for _, tc := range []struct {
		name, file string
		wait       *time.Duration
		want       time.Duration
		err        error // the test cancels a restore that waits
	}{
		{"the default covers a minute and its grace", usual, nil, 65 * time.Second, context.Canceled},
		{"a longer TTL refuses the default", long, nil, 0, ErrRestoreWait},
		{"so does a lock-delay", delayed, nil, 0, ErrRestoreWait},
		{"an operator who has stopped that client gives less", long, new(10 * time.Minute), 10 * time.Minute, context.Canceled},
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

func TestImportHasNoDefaultWait(t *testing.T) {
	t.Parallel()
	sources := []zkimport.Source{{DataDir: "../zkapi/zkimport/zkdata/testdata/3.8-plain"}}
	im, err := zkimport.Load(t.Context(), sources, zkimport.Options{MaxRecordBytes: zkimport.DefaultMaxRecordBytes})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "snapshot")
	if err := im.Write(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name string
		wait *time.Duration
		want time.Duration
		err  error // the test cancels a restore that waits
	}{
		{name: "the default is refused", err: ErrRestoreWait},
		{name: "0 skips the wait", wait: new(time.Duration)},
		{name: "a given wait is used", wait: new(time.Minute), want: time.Minute, err: context.Canceled},
		{name: "it must outlast the sessions", wait: new(time.Second), err: ErrRestoreWait},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			cfg := DefaultConfig()
			cfg.Name, cfg.DataDir = "a", t.TempDir()
			var got time.Duration
			info, err := RestoreSnapshotAfter(ctx, cfg, file, 0, tc.wait, func(w RestoreWait) {
				got = w.TTL
				cancel()
			})
			if got != tc.want || !errors.Is(err, tc.err) {
				t.Errorf("the restore waits %v, and returns %v; want %v and %v", got, err, tc.want, tc.err)
			}
			if !info.NeedsWait || info.WaitMS != defaultRestoreWait.Milliseconds() {
				t.Errorf("the summary is %+v; want it to ask for the default wait", info)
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
