package replication

import (
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// The clients of the simulation also share a semaphore, whose permits the leader grants. It must never
// grant more permits than the limit allows, and must not forget a grant.

const simSemaphore = "/pool"

// semaphoreProfile has more semaphore steps and more changes of leader.
var semaphoreProfile = evenProfile.with(map[int]int{stepSemaphore: 25, stepLead: 4, stepLose: 2, stepDrop: 2})

// stepSemaphore lets a client acquire or release permits, or set the limit.
func (w *world) stepSemaphore(c *simClient, n *simMember) bool {
	if !c.open {
		return false
	}
	op := znode.Op{Kind: znode.OpAcquirePermits, Path: simSemaphore, ACL: znode.OpenACL}
	switch w.rng.IntN(8) {
	case 0:
		op = znode.Op{Kind: znode.OpSetPermits, Path: simSemaphore, Permits: znode.SemaphoreOp{Limit: int32(2 + w.rng.IntN(3))}}
	case 1, 2, 3:
		op = znode.Op{Kind: znode.OpReleasePermits, Path: simSemaphore, Version: -1}
		if w.permitIDs == 0 {
			return false
		}
		op.Protected = simPermitID(1 + w.rng.IntN(w.permitIDs))
	default:
		w.permitIDs++
		op.Protected = simPermitID(w.permitIDs)
		op.Permits = znode.SemaphoreOp{Count: int32(1 + w.rng.IntN(2)), Try: w.rng.IntN(4) == 0}
	}
	w.request(n, &znode.Request{Session: c.id, Owner: c.owner, Ops: []znode.Op{op}}, func(znode.Outcome, error) {})
	return true
}

func simPermitID(n int) string { return fmt.Sprintf("%08d-0000-4000-8000-000000000000", n) }

// checkPermits checks after each revision that new permits stay within the limit.
func (w *world) checkPermits(revision int64) {
	before := w.permitsInUse
	w.permitsInUse = 0
	if leases, ok := w.reference.tree.Get(znode.SemaphoreLeases(simSemaphore)); ok {
		w.permitsInUse = leases.NumChildren()
	}
	if w.permitsInUse > before && w.permitsInUse > 4 { // 4 is the highest limit that the clients set
		w.failf("revision %d: %d permits are in use; the limit is 4", revision, w.permitsInUse)
	}
}

// grantDue reports whether the first waiter could get its permits now.
func (w *world) grantDue() bool {
	locks, ok := w.reference.tree.Get(znode.SemaphoreLocks(simSemaphore))
	if !ok {
		return false
	}
	first := locks.QueueHead()
	if first == nil {
		return false
	}
	_, count, _ := znode.ParsePermitWaiter(first.Name())
	limit, _ := w.reference.tree.Get(znode.SemaphoreLimit(simSemaphore))
	inUse := 0
	if leases, ok := w.reference.tree.Get(znode.SemaphoreLeases(simSemaphore)); ok {
		inUse = leases.NumChildren()
	}
	return inUse+int(count) <= int(znode.ParseLimit(limit.Data()))
}

// grantsLeftOver: the old leader's last batch had no room for two further grants.
func grantsLeftOver(w *world) {
	n, c := w.members[0], w.clients[0]
	ask := func(kind znode.OpKind, id int, p znode.SemaphoreOp) {
		r := &znode.Request{Session: c.id, Ops: []znode.Op{{
			Kind: kind, Path: simSemaphore, ACL: znode.OpenACL, Protected: simPermitID(id), Version: -1, Permits: p,
		}}}
		w.request(n, r, func(znode.Outcome, error) {})
	}
	ask(znode.OpSetPermits, 1, znode.SemaphoreOp{Limit: 3})
	ask(znode.OpAcquirePermits, 1, znode.SemaphoreOp{Count: 3})
	for id := range 3 {
		ask(znode.OpAcquirePermits, 2+id, znode.SemaphoreOp{Count: 1})
	}
	for range 5 {
		w.runFor20ms(w.members, n)
	}
	ask(znode.OpReleasePermits, 1, znode.SemaphoreOp{})
	w.sendForward(n)
	w.deliverAll(map[*simMember]bool{n: true})
	for len(w.proposals) > 0 && !w.grantDue() {
		w.decideProposal(0, stepCommit)
	}
	w.proposals = nil // the other grants are lost
	n.leader, w.members[1].leader = false, true
}
