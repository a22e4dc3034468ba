package quorum_test

import (
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"google.golang.org/protobuf/proto"

	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestFounderStartsAfterAnInterruptedFirstStart(t *testing.T) {
	t.Parallel()
	quorumtest.Close(t, quorumtest.StartOne(t)) // the first start sets etcd's size of log files, which wal.Create reads
	for _, founders := range []int{1, 3} {
		configs := quorumtest.Configs(t, founders)
		metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(1)), ClusterID: new(uint64(2))})
		if err != nil {
			t.Fatal(err)
		}
		log, err := wal.Create(nil, filepath.Join(configs[0].DataDir, "member", "wal"), metadata) // etcd's first step
		if err != nil {
			t.Fatal(err)
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		members := quorumtest.StartAll(t, configs...)
		quorumtest.WaitReady(t, members...)
		put(t, members[0], "a", "1")
	}
}

func TestStartRemovesTemporaryFilesAndKeepsTheData(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	put(t, m, "a", "1")
	revision := m.Revision()
	quorumtest.Close(t, m)
	names := []string{"member/snap/db.tmp.123", "member/snap/tmp123", "fsync-123.probe", ".restore-123"}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(cfg.DataDir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m = quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(cfg.DataDir, name)); err == nil {
			t.Errorf("%s still exists", name)
		}
	}
	if m.Revision() != revision {
		t.Errorf("revision = %d; want %d", m.Revision(), revision)
	}
}
