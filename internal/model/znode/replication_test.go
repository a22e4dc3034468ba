package znode

import (
	"bytes"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// A member that applies the changes and one that loads the keys must have the same tree.
func TestKeysAndChangesGiveTheSameTree(t *testing.T) {
	rapid.Check(t, keysAndChangesAgree)
}

// FuzzKeysAndChanges checks the same property with the fuzzer's bytes.
func FuzzKeysAndChanges(f *testing.F) {
	f.Add([]byte("a seed"))
	f.Add(bytes.Repeat([]byte{0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 89, 144, 233}, 40))
	f.Add(bytes.Repeat([]byte{255, 0, 7}, 300))
	f.Fuzz(rapid.MakeFuzz(keysAndChangesAgree))
}

func keysAndChangesAgree(t *rapid.T) {
	r := newReplica()
	r.batch.EnforceQuota = rapid.Bool().Draw(t, "enforce")
	for id := range SessionID(rapid.IntRange(0, 3).Draw(t, "sessions")) {
		r.evaluate(&Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: id + 1, Owner: Owner{Member: 1}}}}})
	}
	for range rapid.IntRange(1, 8).Draw(t, "batches") {
		for range rapid.IntRange(1, 12).Draw(t, "requests") {
			if rapid.IntRange(0, 12).Draw(t, "expire") == 0 {
				id := SessionID(rapid.IntRange(1, 4).Draw(t, "overdue"))
				if r.batch.Expire(id, r.zxid+1, r.now) {
					r.zxid++
				}
				continue
			}
			r.evaluateAndCheck(t, drawRequest(t))
			r.grantDue()
		}
		r.grantDue()
		batchQueues := r.batchQueues()
		r.commit(t)
		r.compare(t)
		if diff := cmp.Diff(queuesByRule(r.tree), batchQueues); diff != "" {
			t.Fatalf("queues in the tree (-) and in the batch (+) differ:\n%s", diff)
		}
	}
}

// evaluateAndCheck evaluates a request and checks the form of its changes.
func (r *replica) evaluateAndCheck(t rapid.TB, req *Request) {
	t.Helper()
	before := len(r.batch.Changes())
	r.batch.Full = req.ID.Number%16 == 15
	code := r.evaluate(req)
	entries := r.batch.Changes()[before:]
	if len(entries) == 0 || !entries[len(entries)-1].Last {
		t.Fatalf("Evaluate(%+v) left no last change: %+v", req, entries)
	}
	if code != OK {
		if len(entries) != 1 || entries[0].Kind != Rejected || entries[0].Code != code || entries[0].Zxid != 0 {
			t.Fatalf("Evaluate(%+v) = %v with changes %+v; want one rejection", req, code, entries)
		}
		return
	}
	answers := 0
	for _, e := range entries {
		if e.Kind == Rejected {
			t.Fatalf("Evaluate(%+v) = OK with a rejection", req)
		}
		if !e.SideEffect {
			answers++
		}
	}
	if answers != max(1, len(req.Ops)) {
		t.Fatalf("Evaluate(%+v): %d results for %d operations", req, answers, len(req.Ops))
	}
}

// An appliedChange has everything that a client or watcher could see at one change.
type appliedChange struct {
	Change    Change
	Result    Result
	NodeACL   []ACL // decides who may see the events of the change
	ParentACL []ACL
}

// commitStepwise commits the batch like commit, and records each change as it is applied.
func (r *replica) commitStepwise(t rapid.TB) []appliedChange {
	t.Helper()
	changes := slices.Clone(r.batch.Changes())
	r.writeKeysAndReset(t)
	var applied []appliedChange
	for i := range changes {
		c := &changes[i]
		e := r.tree.Apply(c)
		if e.Err != nil {
			t.Fatalf("Apply(%+v) = %v", c, e.Err)
		}
		m := appliedChange{Change: *c, Result: e.Result}
		m.Change.ACL = nil // only set if the keys do not have it
		if e.Node != nil {
			m.NodeACL = slices.Clone(e.Node.ACL())
		}
		if e.Parent != nil {
			m.ParentACL = slices.Clone(e.Parent.ACL())
		}
		applied = append(applied, m)
	}
	return applied
}

// The test evaluates the same requests in one batch and in a batch each. Results, Stats and the current
// ACLs at each step must be the same, although the keys of a batch have only the final values.
func TestBatchingDoesNotChangeResults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		one, many := newReplica(), newReplica()
		var requests []*Request
		for id := range SessionID(rapid.IntRange(1, 3).Draw(t, "sessions")) {
			requests = append(requests, &Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: id + 1, Owner: Owner{Member: 1}}}}})
		}
		for range rapid.IntRange(1, 30).Draw(t, "requests") {
			requests = append(requests, drawRequest(t))
		}
		var apart []appliedChange
		for _, req := range requests {
			a, b := one.evaluate(req), many.evaluate(req)
			if a != b {
				t.Fatalf("%+v: %v in a common batch, %v in its own", req, a, b)
			}
			one.grantDue()
			many.grantDue()
			apart = append(apart, many.commitStepwise(t)...)
		}
		together := one.commitStepwise(t)
		if diff := cmp.Diff(apart, together); diff != "" {
			t.Fatalf("a batch for each request (-) and one batch (+) differ:\n%s", diff)
		}
		if diff := cmp.Diff(stateOf(many.tree, many.now), stateOf(one.tree, one.now)); diff != "" {
			t.Fatalf("trees differ:\n%s", diff)
		}
	})
}

// The test evaluates the same batches on a tree that shows the previous batch, and on one that may not show
// it yet. Codes, change lists and keys must be the same.
func TestUnappliedPreviousBatchDoesNotChangeResults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plain := newReplica()
		pipelined := &pipelinedReplica{replica: newReplica()}
		pipelined.previous = NewBatch(pipelined.tree)
		enforce := rapid.Bool().Draw(t, "enforce")
		plain.batch.EnforceQuota, pipelined.batch.EnforceQuota, pipelined.previous.EnforceQuota = enforce, enforce, enforce
		limit := rapid.SampledFrom([]int64{0, 0, 500, 1000}).Draw(t, "limit")
		plain.batch.MaxBytes, pipelined.batch.MaxBytes, pipelined.previous.MaxBytes = limit, limit, limit
		for range rapid.IntRange(1, 10).Draw(t, "batches") {
			for range rapid.IntRange(1, 8).Draw(t, "requests") {
				if rapid.IntRange(0, 3).Draw(t, "show") == 0 {
					pipelined.applyPrevious(t)
				}
				switch rapid.IntRange(0, 8).Draw(t, "action") {
				case 0:
					id := SessionID(rapid.IntRange(1, 3).Draw(t, "overdue"))
					want, got := plain.batch.Expire(id, plain.zxid+1, plain.now), pipelined.batch.Expire(id, pipelined.zxid+1, pipelined.now)
					if got != want {
						t.Fatalf("Expire(%d): %v with the previous batch applied, %v without", id, want, got)
					}
					if want {
						plain.zxid++
						pipelined.zxid++
					}
				case 1:
					id := SessionID(rapid.IntRange(1, 3).Draw(t, "session"))
					open := &Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: id, Owner: Owner{Member: 1}}}}}
					if want, got := plain.evaluate(open), pipelined.evaluate(open); got != want {
						t.Fatalf("open of %d: %v with the previous batch applied, %v without", id, want, got)
					}
				default:
					req := drawRequest(t)
					if want, got := plain.evaluate(req), pipelined.evaluate(req); got != want {
						t.Fatalf("%+v: %v with the previous batch applied, %v without", req, want, got)
					}
				}
				if rapid.IntRange(0, 3).Draw(t, "grant") > 0 { // otherwise along with the next request
					if want, got := plain.grantDue(), pipelined.grantDue(); got != want {
						t.Fatalf("%d grants with the previous batch applied, %d without", want, got)
					}
				}
			}
			if want, got := plain.grantDue(), pipelined.grantDue(); got != want {
				t.Fatalf("%d grants with the previous batch applied, %d without", want, got)
			}
			want := append([]Change(nil), plain.batch.Changes()...)
			plain.commit(t)
			if diff := cmp.Diff(want, pipelined.commitLater(t)); diff != "" {
				t.Fatalf("change lists with the previous batch applied (-) and without (+):\n%s", diff)
			}
			if diff := cmp.Diff(plain.nodes, pipelined.nodes); diff != "" {
				t.Fatalf("keys of znodes with the previous batch applied (-) and without (+):\n%s", diff)
			}
		}
		pipelined.applyPrevious(t)
		pipelined.compare(t)
		if diff := cmp.Diff(stateOf(plain.tree, plain.now), stateOf(pipelined.tree, pipelined.now)); diff != "" {
			t.Fatalf("trees with the previous batch applied (-) and without (+):\n%s", diff)
		}
	})
}
