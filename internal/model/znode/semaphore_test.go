package znode

import (
	"fmt"
	"slices"
	"testing"
)

// permits returns the operation that acquires n permits of /s.
func permits(id string, n, limit int32) Op {
	return Op{
		Kind: OpAcquirePermits, Path: "/s", Data: []byte("d"), ACL: OpenACL, Protected: id,
		Permits: SemaphoreOp{Count: n, Limit: limit},
	}
}

func tryPermits(id string, n, limit int32) Op {
	op := permits(id, n, limit)
	op.Permits.Try = true
	return op
}

func releasePermits(id string) Op {
	return Op{Kind: OpReleasePermits, Path: "/s", Protected: id, Version: -1}
}

func setLimit(n int32) Op {
	return Op{Kind: OpSetPermits, Path: "/s", Permits: SemaphoreOp{Limit: n}}
}

// idOf returns a UUID that contains n.
func idOf(n int) string { return fmt.Sprintf("%08x%s", n, someID[8:]) }

// grantDue makes all grants that are due and returns their number.
func (r *replica) grantDue() (n int) {
	for r.batch.Grant(r.zxid+1, r.now) {
		r.zxid++
		n++
	}
	return n
}

// childNames returns the names in a directory of /s.
func (r *replica) childNames(dir string) []string {
	n, ok := r.tree.Get("/s/" + dir)
	if !ok {
		return nil
	}
	return n.ChildNames()
}

func leaseName(id string, seq int) string     { return fmt.Sprintf("_c_%s-lease-%010d", id, seq) }
func waiterName(id string, n, seq int) string { return fmt.Sprintf("_c_%s-p%d-lock-%010d", id, n, seq) }

func (w testTree) checkSemaphore(leases, locks []string) {
	w.t.Helper()
	if got := w.childNames("leases"); !slices.Equal(got, leases) {
		w.t.Errorf("leases are %q; want %q", got, leases)
	}
	if got := w.childNames("locks"); !slices.Equal(got, locks) {
		w.t.Errorf("queue is %q; want %q", got, locks)
	}
}

func TestSemaphore(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	a, b, c := idOf(1), idOf(2), idOf(3)
	w.mustReject(ErrNoLimit, Request{Session: 1, Ops: []Op{permits(a, 1, 0)}})
	first := w.mustAs(1, permits(a, 2, 3))
	if first.Path != "/s/leases/"+leaseName(a, 0) || first.Stat.DataLength != 1 {
		t.Errorf("got %+v", first)
	}
	second := w.stat("/s/leases/" + leaseName(a, 1))
	if second.Czxid != first.Stat.Czxid || second.EphemeralOwner != 1 || second.DataLength != 0 {
		t.Errorf("second permit is %+v", second)
	}
	if n, _ := w.tree.Get("/s/limit"); ParseLimit(n.Data()) != 3 || n.Kind() != Persistent {
		t.Errorf("limit is %v", n.Data())
	}

	if e := w.mustReject(ErrLimitDiffers, Request{Session: 2, Ops: []Op{permits(b, 1, 4)}}); e.Token != 3 {
		t.Errorf("the rejection has the limit %d; want 3", e.Token)
	}
	if e := w.mustReject(ErrTooManyPermits, Request{Session: 2, Ops: []Op{permits(b, 4, 3)}}); e.Token != 3 {
		t.Errorf("the rejection has the limit %d; want 3", e.Token)
	}
	if e := w.mustReject(ErrNoPermits, Request{Session: 2, Ops: []Op{tryPermits(b, 2, 0)}}); e.Token != 2 {
		t.Errorf("the rejection has %d permits in use; want 2", e.Token)
	}
	again := w.mustAs(1, permits(a, 2, 3))
	if !again.Repeated || again.Path != first.Path || again.Stat.Version != 1 {
		t.Errorf("repeated acquire = %+v", again)
	}

	// A small request does not overtake a large one, even if it would fit.
	waiter := w.mustAs(2, permits(b, 2, 0))
	if waiter.Path != "/s/locks/"+waiterName(b, 2, 0) {
		t.Errorf("waiter is at %q", waiter.Path)
	}
	w.mustAs(2, permits(b, 2, 0)) // repeated; the permits keep the version
	w.mustAs(1, permits(c, 1, 0))
	w.mustReject(ErrNoPermits, Request{Session: 2, Ops: []Op{tryPermits(idOf(9), 1, 0)}})
	w.checkSemaphore([]string{leaseName(a, 0), leaseName(a, 1)}, []string{waiterName(b, 2, 0), waiterName(c, 1, 1)})

	w.mustAs(1, releasePermits(a))
	w.checkSemaphore([]string{leaseName(b, 2), leaseName(b, 3), leaseName(c, 4)}, nil)
	got, next := w.stat("/s/leases/"+leaseName(b, 2)), w.stat("/s/leases/"+leaseName(c, 4))
	if got.Version != 1 || got.EphemeralOwner != 2 || got.Czxid >= next.Czxid || w.stat("/s/leases/"+leaseName(b, 3)).Czxid != got.Czxid {
		t.Errorf("granted %+v and %+v", got, next)
	}
	if after := w.mustAs(2, permits(b, 2, 0)); !after.Repeated || after.Path != "/s/leases/"+leaseName(b, 2) {
		t.Errorf("repeated acquire after the grant = %+v", after)
	}
	w.mustReject(ErrNoNode, Request{Session: 1, Ops: []Op{releasePermits(a)}})
	w.mustReject(ErrBadVersion, Request{Session: 2, Ops: []Op{{Kind: OpReleasePermits, Path: "/s", Protected: b, Version: 0}}})
}

func TestPermitsOfOneAcquireAreReleasedTogether(t *testing.T) {
	a, b := idOf(1), idOf(2)
	tests := []struct {
		name string
		by   SessionID
		ops  []Op
	}{
		{"released", 1, []Op{releasePermits(a)}},
		{"another session deletes one", 2, []Op{remove("/s/leases/" + leaseName(a, 1))}},
		{"one request deletes all", 1, []Op{remove("/s/leases/" + leaseName(a, 2)), remove("/s/leases/" + leaseName(a, 0)), remove("/s/leases/" + leaseName(a, 1))}},
		{"forced", 0, []Op{{Kind: OpReleasePermits, Path: "/s", Protected: a, Version: -1, Session: Session{ID: 1}, Note: "ops"}}},
		{"the session is closed", 1, []Op{{Kind: OpCloseSession}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			w.open(2)
			w.mustAs(1, permits(a, 3, 4))
			w.mustAs(2, permits(b, 2, 4))
			w.mustAs(test.by, test.ops...)
			w.checkSemaphore([]string{leaseName(b, 3), leaseName(b, 4)}, nil)
		})
	}
}

func TestLimitChangesWhilePermitsAreInUse(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.must(setLimit(2))
	w.must(setLimit(2)) // changes nothing
	w.mustAs(1, permits(idOf(1), 2, 0))
	w.mustAs(1, permits(idOf(2), 1, 0))
	w.mustAs(1, permits(idOf(3), 1, 0))
	w.must(setLimit(4))
	w.checkSemaphore([]string{leaseName(idOf(1), 0), leaseName(idOf(1), 1), leaseName(idOf(2), 2), leaseName(idOf(3), 3)}, nil)
	w.mustAs(1, permits(idOf(4), 1, 0))
	w.must(setLimit(1))
	w.mustAs(1, releasePermits(idOf(1)))
	w.mustAs(1, releasePermits(idOf(2)))
	w.checkSemaphore([]string{leaseName(idOf(3), 3)}, []string{waiterName(idOf(4), 1, 2)})
	w.must(Op{Kind: OpSetData, Path: "/s/limit", Version: -1, Data: formatLimit(2)}) // as Curator's SharedCount does
	w.checkSemaphore([]string{leaseName(idOf(3), 3), leaseName(idOf(4), 4)}, nil)
	w.mustReject(ErrBadArguments, Request{Ops: []Op{setLimit(0)}})
}

// A Curator client at the head of the queue also blocks the waiters behind it.
func TestCuratorWaiterIsNotOvertaken(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	mutex := Op{Kind: OpCreate, Path: "/s/locks/_c_" + idOf(7) + "-lock-", ACL: OpenACL, Node: Ephemeral, Sequential: true, Parents: true}
	w.must(setLimit(2))
	curator := w.mustAs(2, mutex)
	lease := w.mustAs(2, Op{Kind: OpCreate, Path: "/s/leases/_c_" + idOf(8) + "-lease-", ACL: OpenACL, Node: Ephemeral, Sequential: true, Parents: true})
	w.mustAs(1, permits(idOf(1), 1, 0))
	w.checkSemaphore([]string{leaseName(idOf(8), 0)}, []string{"_c_" + idOf(7) + "-lock-0000000000", waiterName(idOf(1), 1, 1)})
	w.mustAs(2, remove(curator.Path))
	w.checkSemaphore([]string{leaseName(idOf(8), 0), leaseName(idOf(1), 1)}, nil)

	w.mustAs(1, permits(idOf(2), 1, 0))
	w.mustAs(2, mutex)
	w.mustAs(1, permits(idOf(3), 1, 0))
	w.mustAs(2, remove(lease.Path))
	w.checkSemaphore([]string{leaseName(idOf(1), 1), leaseName(idOf(2), 2)}, []string{"_c_" + idOf(7) + "-lock-0000000003", waiterName(idOf(3), 1, 4)})
	w.must(setLimit(9))
	if n := len(w.childNames("leases")); n != 2 {
		t.Errorf("%d permits in use while a Curator client is first in the queue; want 2", n)
	}
}

func TestPermitNames(t *testing.T) {
	for _, bad := range []string{
		"", "_c_-p1-lock-0000000000", "_c_" + someID + "-lock-0000000000", "_c_" + someID + "-p0-lock-0000000000", "_c_" + someID + "-p01-lock-0000000000",
		"_c_" + someID + "-p-lock-0000000000", "_c_" + someID + "-p+1-lock-0000000000", "_c_" + someID + "-p9999999999-lock-0000000000", "_c_" + someID + "-p1-lock-1",
		"_c_" + someID + "p1-lock-0000000000",
	} {
		if id, n, ok := ParsePermitWaiter(bad); ok {
			t.Errorf("ParsePermitWaiter(%q) = %q, %d", bad, id, n)
		}
	}
	if id, n, ok := ParsePermitWaiter(waiterName(someID, 2147483647, 5)); !ok || id != someID || n != 2147483647 {
		t.Errorf("ParsePermitWaiter = %q, %d, %v", id, n, ok)
	}
	if id, ok := PermitAcquireID(leaseName(someID, 5)); !ok || id != someID {
		t.Errorf("PermitAcquireID = %q, %v", id, ok)
	}
	if _, ok := PermitAcquireID("_c_" + someID + "-lock-0000000000"); ok {
		t.Error("PermitAcquireID accepts the name of a mutex")
	}
	for _, p := range []string{"/locks", "/a/b", "/a/locks/x"} {
		if s, ok := SemaphoreOf(p); ok {
			t.Errorf("SemaphoreOf(%q) = %q", p, s)
		}
	}
	for _, data := range [][]byte{nil, {}, {1}, {255, 255, 255, 255}, {0, 0, 0, 0, 1}} {
		if n := ParseLimit(data); n != 0 {
			t.Errorf("ParseLimit(%v) = %d", data, n)
		}
	}
}

// The size of a grant is limited, and a rejected request leaves no znodes.
func TestInvalidAcquiresOfPermitsAreRejected(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.mustAs(1, ephemeral("/eph"))
	before := stateOf(w.tree, w.now)
	for _, test := range []struct {
		want Code
		by   SessionID
		op   Op
	}{
		{ErrTooLarge, 1, permits(idOf(1), 1<<30, 1<<30)},
		{ErrSessionExpired, 0, permits(idOf(1), 1, 1)},
		{ErrSessionExpired, 7, permits(idOf(1), 1, 1)},
		{ErrBadArguments, 1, permits(idOf(1), 0, 1)},
		{ErrBadArguments, 1, permits("short", 1, 1)},
		{ErrBadArguments, 1, permits("/"+someID[1:], 1, 1)},
		{ErrTooManyPermits, 1, permits(idOf(1), 2, 1)},
		{ErrInvalidACL, 1, Op{Kind: OpAcquirePermits, Path: "/s", Protected: someID, Permits: SemaphoreOp{Count: 1, Limit: 1}}},
		{ErrBadArguments, 1, Op{Kind: OpAcquirePermits, Path: "/", ACL: OpenACL, Protected: someID, Permits: SemaphoreOp{Count: 1, Limit: 1}}},
		{ErrNoChildrenForEphemerals, 1, Op{Kind: OpAcquirePermits, Path: "/eph", ACL: OpenACL, Protected: someID, Permits: SemaphoreOp{Count: 1, Limit: 1}}},
		{ErrNoChildrenForEphemerals, 1, Op{Kind: OpSetPermits, Path: "/eph", Permits: SemaphoreOp{Limit: 1}}},
		{ErrNoNode, 1, releasePermits(idOf(1))},
		{ErrBadArguments, 0, releasePermits(idOf(1))},
	} {
		w.mustReject(test.want, Request{Session: test.by, Ops: []Op{test.op}})
	}
	after := stateOf(w.tree, w.now)
	if len(after.Nodes) != len(before.Nodes) {
		t.Errorf("%d znodes before, %d after", len(before.Nodes), len(after.Nodes))
	}
}
