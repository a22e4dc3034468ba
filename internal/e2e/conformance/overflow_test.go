//go:build linux

package conformance

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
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

// passAlong fails the test if a grant or a release leaves the next waiter to a later retry.
func (d *driver) passAlong(l command) {
	const waiters = 4
	calls := []*call{d.hold(l)}
	for i := range waiters {
		calls = append(calls, d.send(l))
		d.eventually("the waiter has its ticket", func() bool { return len(d.proxy.seen(answerTo(acquires(l)))) == i+2 })
	}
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
