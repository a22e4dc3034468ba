//go:build linux

package conformance

import (
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// compareTime is the least time that a client gives its other endpoints to name their cluster.
const compareTime = 900 * time.Millisecond

// loneMembers gives a client two members that were started without a list, so that each would grant the same lock.
func loneMembers(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{})
	const foreign = 1
	members := append(s.cluster.Endpoints(), clustertest.Start(s.t, 1, clustertest.Options{}).Endpoints()...)
	eachClient(func(s *scene, c client) {
		s.run("both answer", func(s *scene) {
			s.eventually("a client refuses the endpoints", func() bool {
				d := s.startWith(c, longTTL, members)
				defer d.kill()
				return d.refusesOtherCluster(lock()) && d.refusesOtherCluster(job(time.Hour)) // a retry must not get through
			})
		})
		s.run("the other refuses connections", func(s *scene) {
			d := s.startWith(c, longTTL, members)
			d.proxy.admit(func(member int) bool { return member != foreign })
			d.hold(lock()).stillHeld()
		})
		s.run("the other is silent", func(s *scene) {
			d := s.startWith(c, longTTL, members)
			d.proxy.silence(func(k *packet) bool { return k.link.member == foreign })
			d.hold(lock()).stillHeld()
		})
	})(s)
}

// refusesOtherCluster reports whether a call fails because of the second cluster. On a busy machine, that member may answer
// too late, so a grant fails the test only if the client has not waited for the answer.
func (d *driver) refusesOtherCluster(l command) bool {
	d.t.Helper()
	began := time.Now()
	e := d.send(l).next("error", "held")
	if e.Event == "held" {
		if took := time.Since(began); took < compareTime {
			d.t.Fatalf("%s holds %s after %v, although its endpoints belong to two clusters", d.name, l.Name, took)
		}
		return false
	}
	if !strings.Contains(e.Message, "cluster") {
		d.t.Fatalf("%s: got %s, want an error that names the clusters", d.name, e)
	}
	if sent := d.proxy.seen(acquires(l)); len(sent) > 0 {
		d.t.Fatalf("%s has asked for the lock before its refusal: %s", d.name, sent[0])
	}
	return true
}
