package sdk

import (
	"cmp"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A step says which request a call sends next. A member removes the waiter of an ACQUIRE when its connection breaks.
// So a call that may wait for a lock or for permits sends ENQUEUE instead, whose waiter stays. If the lock is free, the
// answer is the hold. Otherwise the call continues with AWAIT.
//
// All steps have the same id and request id, and at most one is in flight. The client must remove the waiter itself if
// the call ends without a hold. All steps are marked as transient, so that the member removes the waiter if the client
// does not come back soon after a break. If the client is later, it queues again.
type step uint8

const (
	single    step = iota // the call sends its frame, and has no other step
	enqueuing             // ENQUEUE or ENQUEUE_PERMITS
	awaiting              // AWAIT
	acquiring             // ACQUIRE in place of AWAIT; see handleEnqueuedLocked
)

// firstStep returns the step with which a request begins. The stream has no ENQUEUE for several locks or a campaign.
func firstStep(f *wire.Frame) step {
	if f.WaitMS != 0 && requestKinds[f.Kind].enqueue != 0 {
		return enqueuing
	}
	return single
}

// kind returns the kind of the request of the call's current step.
func (k *call) kind() wire.Kind {
	switch k.step {
	case enqueuing:
		return requestKinds[k.frame.Kind].enqueue
	case awaiting:
		return wire.Await
	}
	return k.frame.Kind
}

// queueOn passes the request of the call's current step to [stream.queueFrame].
func (k *call) queueOn(st *stream) (size int) {
	if k.forwards != nil {
		return k.queueForwarded(st)
	}
	switch k.step {
	case enqueuing:
		f := &st.stepFrame
		*f = k.frame
		f.Kind, f.WaitMS = k.kind(), 0
		return st.queueFrame(f)
	case awaiting:
		st.stepFrame = wire.Frame{Kind: wire.Await, ID: k.frame.ID, Ticket: k.place, WaitMS: -1, RequestID: k.frame.RequestID, Transient: true}
		return st.queueFrame(&st.stepFrame)
	}
	return st.queueFrame(&k.frame)
}

// handleEnqueuedLocked continues a call whose ENQUEUE has made it a waiter.
func (c *Client) handleEnqueuedLocked(k *call, answer *wire.Frame) {
	k.place, k.waiter = answer.Ticket, k.waiterIn(answer)
	if k.limitsWait() {
		k.lastWait = k.waitIn(answer)
	}
	if k.frame.Kind == wire.Acquire && k.frame.Deadlock == string(DeadlockRefuse) && c.mayBlockItselfLocked(k) {
		// ENQUEUE has refused any cycle through other owners. A member refuses an owner that blocks itself only after a
		// while, and only in an ACQUIRE. That costs a commit, and keeps the place.
		c.continueLocked(k, acquiring)
		return
	}
	c.continueLocked(k, awaiting)
}

// continueLocked sends the next step of a call that has had an answer.
func (c *Client) continueLocked(k *call, next step) {
	k.step = next
	c.clearInFlightLocked(k)
	c.routeNewLocked(k)
}

// mayBlockItselfLocked reports whether the session and owner of k may have another hold or waiter of k's lock.
func (c *Client) mayBlockItselfLocked(k *call) bool {
	if k.session.hasTickets.Load() { // the client does not know which of them are still in a queue
		return true
	}
	return k.session.contenders[contenderKey{k.frame.Name, k.frame.Owner}] > 1 // k is one of them
}

type contenderKey struct{ name, owner string }

func (s *Session) contenderKey(cfg *lockConfig, name string) contenderKey {
	return contenderKey{name, cmp.Or(cfg.owner, s.client.cfg.owner)}
}

// countContenders adds delta to the session's number of holds and acquires of each name. cfg is nil for other calls.
func (s *Session) countContenders(cfg *lockConfig, delta int, names ...string) {
	if cfg == nil {
		return
	}
	for _, name := range names {
		key := s.contenderKey(cfg, name)
		if s.contenders[key] += delta; s.contenders[key] == 0 {
			delete(s.contenders, key)
		}
	}
}
