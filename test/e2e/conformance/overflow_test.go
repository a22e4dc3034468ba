//go:build linux

package conformance

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// oldestWaitFirst passes a lock and a permit along more waiters than a stream may have.
func oldestWaitFirst(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{Flags: []string{"--max-stream-waiting=1"}})
	for _, c := range s.clients {
		d := s.start(c, longTTL)
		d.passAlong(lock())
		d.passAlong(semaphore())
		d.wait(lock()) // keeps the only slot
		d.passAlong(lock())
		d.passAlong(semaphore())
	}
}

// sharedSlots waits for a lock while the waiters of another one have all slots of the stream.
func sharedSlots(s *scene) {
	const handOvers, waiters = 8, 14 // the crowd can fill the slots until the end
	s = s.withOwnCluster(1, clustertest.Options{Flags: []string{"--max-stream-waiting=3"}})
	for _, c := range s.clients {
		d, other := s.start(c, longTTL), lock()
		crowd := d.lineUp(lock(), waiters)
		d.lineUp(other, 1)
		id := d.proxy.seen(acquires(other))[1].RequestID
		awaits := func(k *packet) bool { return k.Kind == wire.Await && k.RequestID == id }
		hasSlot := func() bool {
			return len(d.proxy.seen(func(k *packet) bool { return k.Kind == wire.Waiting && k.request.RequestID == id })) > 0
		}
		for i := range handOvers {
			crowd[i].release()
			crowd[i+1].held()
			d.roundTrip()
			d.eventually("the member accepts or rejects the wait", func() bool {
				return hasSlot() || len(d.proxy.seen(answerTo(awaits))) == len(d.proxy.seen(awaits))
			})
		}
		if !hasSlot() {
			s.t.Errorf("%s has no slot for the other lock after %d hand-overs", d.name, handOvers)
		}
	}
}

// lineUp returns the calls of a new holder and its waiters, in their order.
func (d *driver) lineUp(l command, waiters int) []*call {
	calls := []*call{d.hold(l)}
	for i := range waiters {
		calls = append(calls, d.send(l))
		d.eventually("the waiter has its ticket", func() bool { return len(d.proxy.seen(answerTo(acquires(l)))) == i+2 })
	}
	return calls
}

// passAlong fails the test if a grant or a release leaves the next waiter to a later retry.
func (d *driver) passAlong(l command) {
	const waiters = 4
	calls := d.lineUp(l, waiters)
	requests := d.proxy.seen(acquires(l))
	awaits := func(i int) filter {
		return func(k *packet) bool { return k.Kind == wire.Await && k.RequestID == requests[i].RequestID }
	}
	for i := 1; i <= waiters; i++ {
		calls[i-1].release()
		d.sendsAfter(answerTo(releasesOf(l)), awaits(i))
		calls[i].held()
		if i < waiters {
			d.sendsAfter(answerTo(awaits(i)), awaits(i+1))
		}
	}
	calls[waiters].release()
}

// sendsAfter fails the test if a wait was unsent or rejected at the last packet of cause, and the client has not sent it since.
func (d *driver) sendsAfter(cause, wait filter) {
	d.t.Helper()
	d.roundTrip()
	isCauseLater := false
	for _, k := range slices.Backward(d.proxy.seen(func(k *packet) bool { return cause(k) || wait(k) || answerTo(wait)(k) })) {
		switch {
		case cause(k):
			isCauseLater = true
		case isCauseLater && k.Code == wire.CodeTooManyWaits:
			d.t.Fatalf("%s has not repeated its oldest wait after %s", d.name, k)
		default:
			return
		}
	}
	d.t.Fatalf("%s has not sent its oldest wait", d.name)
}
