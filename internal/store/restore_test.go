package store

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
)

func TestRestoreRaisesTheEpoch(t *testing.T) {
	for _, tc := range []struct {
		epoch uint64
		times int64
		want  uint64 // 0: an error
	}{{0, 1, 1024}, {7, 1, 1031}, {7, 3, 3079}, {7, 0, 0}, {replication.MaxEpoch - 100, 1, 0}, {7, 5000, 0}} {
		var loader replication.Loader
		if err := loader.Add(5, quorum.Event{Key: record.RegistrationKey(1), Value: record.AppendRegistration(nil, record.Registration{})}); err != nil {
			t.Fatal(err)
		}
		r, err := loader.Finish(5)
		if err != nil {
			t.Fatal(err)
		}
		s := &SnapshotSummary{Epoch: tc.epoch, replica: r}
		ops, epoch, err := s.RestoreOps(tc.times)
		if tc.want == 0 {
			if err == nil {
				t.Errorf("epoch %d, %d times = %d; want an error", tc.epoch, tc.times, epoch)
			}
			continue
		}
		if err != nil || epoch != tc.want || len(ops) != 4 || !ops[3].Delete {
			t.Errorf("epoch %d, %d times = %d, %v, %v; want %d", tc.epoch, tc.times, epoch, ops, err, tc.want)
			continue
		}
		if g, err := record.DecodeGuard(ops[2].Value); err != nil || g.Format != record.Format3 || g.Epoch != epoch || g.Zxid != int64(epoch)<<32 {
			t.Errorf("guard = %+v, %v; want epoch %d", g, err, epoch)
		}
	}
}
