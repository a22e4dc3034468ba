package znode

import (
	"fmt"
	"testing"
)

// BenchmarkLockCycle evaluates and applies the requests of an uncontended lock: create and delete a
// queue entry. A batch has 50 requests.
func BenchmarkLockCycle(b *testing.B) {
	const batch = 50
	r := newReplica()
	r.evaluate(&Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: 1}}}})
	for i := range batch {
		r.evaluate(&Request{Ops: []Op{container(fmt.Sprintf("/lock-%d", i))}})
	}
	r.commit(b)
	acquire := make([]*Request, batch)
	for i := range acquire {
		op := ephemeral(fmt.Sprintf("/lock-%d/_c_0123456789abcdef-lock-", i))
		op.Sequential = true
		acquire[i] = &Request{ID: RequestID{1, 1, 1}, Session: 1, Ops: []Op{op}}
	}
	release := &Request{ID: RequestID{1, 1, 2}, Session: 1, Ops: []Op{remove("")}}
	flush := func() {
		changes := r.batch.Changes()
		for i := range changes {
			e := r.tree.Apply(&changes[i])
			if e.Err != nil {
				b.Fatal(e.Err)
			}
		}
		r.batch.Reset()
	}
	var made []string
	b.ReportAllocs()
	for b.Loop() {
		made = made[:0]
		for _, req := range acquire {
			r.evaluate(req)
		}
		for _, c := range r.batch.Changes() {
			made = append(made, c.Path)
		}
		flush()
		for _, path := range made {
			release.Ops[0].Path = path
			r.evaluate(release)
		}
		flush()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(2*batch), "ns/request")
}
