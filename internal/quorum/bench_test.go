package quorum_test

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// fill puts n keys in transactions of 1,000.
func fill(tb testing.TB, m *quorum.Member, n int, value string) {
	tb.Helper()
	for start := 0; start < n; start += 1000 {
		var ops []quorum.Op
		for i := start; i < min(start+1000, n); i++ {
			ops = append(ops, quorum.Op{Key: fmt.Sprintf("k%08d", i), Value: []byte(value)})
		}
		if _, err := m.Txn(tb.Context(), quorum.Txn{Ops: ops}); err != nil {
			tb.Fatal(err)
		}
	}
}

// BenchmarkTxnWatch puts batches of 100 keys and waits until the watch has returned each.
func BenchmarkTxnWatch(b *testing.B) {
	m := quorumtest.StartOne(b)
	w, err := m.Watch(b.Context(), 0)
	if err != nil {
		b.Fatal(err)
	}
	defer w.Close()
	ops := make([]quorum.Op, 100)
	for i := range ops {
		ops[i] = quorum.Op{Key: fmt.Sprintf("n/%d", i), Value: make([]byte, 200)}
	}
	for b.Loop() {
		if _, err := m.Txn(b.Context(), quorum.Txn{Ops: ops}); err != nil {
			b.Fatal(err)
		}
		if r, err := w.Next(b.Context()); err != nil || len(r.Events) != len(ops) {
			b.Fatalf("Next = %d events, %v; want %d", len(r.Events), err, len(ops))
		}
	}
	b.ReportMetric(float64(len(ops)*b.N)/b.Elapsed().Seconds(), "events/s")
}

// BenchmarkWatchCatchUp reads 200,000 old events from 200 revisions.
func BenchmarkWatchCatchUp(b *testing.B) {
	m := quorumtest.StartOne(b)
	first := m.Revision() + 1
	for range 100 {
		fill(b, m, 2000, "some value")
	}
	last := m.Revision()
	for b.Loop() {
		w, err := m.Watch(b.Context(), first)
		if err != nil {
			b.Fatal(err)
		}
		var batch []quorum.Revision
		for done := false; !done; {
			if batch, err = w.NextBatch(b.Context(), batch); err != nil {
				b.Fatal(err)
			}
			done = batch[len(batch)-1].Number == last
		}
		w.Close()
	}
	b.ReportMetric(200_000*float64(b.N)/b.Elapsed().Seconds(), "events/s")
}
