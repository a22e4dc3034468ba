package store

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The database lacks batch 2. The other members have the same database, which would let a load skip a change that does not fit.
func TestBatchOrderFailsTheApplyLoopAndTheLoad(t *testing.T) {
	t.Parallel()
	members := quorumtest.StartThree(t)
	s := newStoreWithoutLoops(t, quorumtest.WaitLeader(t, members[:]...))
	watch, err := s.loadTree(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	ops := []quorum.Op{{Key: record.MarkerKey, Value: record.AppendMarker(nil, record.Marker{})}}
	for _, number := range []uint64{1, 3} {
		batch := record.Batch{Format: record.NewestFormat, Epoch: 1, Number: number}
		ops = append(ops, quorum.Op{Key: record.BatchKey, Value: record.AppendBatch(nil, &batch)})
	}
	for _, op := range ops {
		quorumtest.Eventually(t, "the write is committed", func() bool {
			_, err := s.q.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{op}})
			return err == nil
		})
	}
	const want = "a batch of the log is missing"
	if _, err := s.loadTree(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("loadTree = %v; want %q", err, want)
	}
	if err := s.applyUntilError(watch); !errors.Is(err, errTreeDiffers) || !strings.Contains(err.Error(), want) {
		t.Errorf("applyUntilError = %v; want errTreeDiffers with %q", err, want)
	}
}
