//go:build linux

package conformance

import (
	"net/http"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func (c command) delayed(by time.Duration) command {
	c.LockDelayMS = by.Milliseconds()
	return c
}

// cutOffLeader measures the time between a leader's notice of its loss and the start of its successor.
func cutOffLeader(s *scene, c client) {
	const delay = 5 * time.Second
	d, other, e := s.start(c, shortTTL), s.start(c, longTTL), election().delayed(delay)
	leader := d.hold(e)
	successor := other.send(e)
	s.await(e, 1, 1)
	d.proxy.silence(everything)
	leader.next("lost")
	noticed := time.Now()
	successor.held()
	took := time.Since(noticed)
	s.t.Logf("the successor leads %v after the notice", took)
	if want := c.grace(shortTTL) + delay; took < want {
		s.t.Errorf("want at least %v", want)
	}
}

// lockDelays checks that a release starts no lock-delay, and that an expiry does.
func lockDelays(s *scene, c client) {
	d, other, e := s.start(c, shortTTL), s.start(c, longTTL), election()
	e.Owner = "host-7"
	commands := []command{lock(), several(), e}
	var last *call
	for _, l := range commands {
		d.hold(l.delayed(time.Minute)).release()
		s.eventually(l.Name+" is released", func() bool { return len(s.queue(l).holders) == 0 || s.isResting(l) })
		if s.isResting(l) {
			s.t.Fatalf("the release of %s has started a lock-delay", l)
		}
		last = d.hold(l.delayed(time.Minute))
	}
	watch, next := other.send(observation(e)), s.rival(e)
	watch.sees("known", reported{Token: last.token, Owner: e.Owner, Value: e.Value})
	d.proxy.silence(everything)
	watch.sees("none", reported{})
	if got := other.send(command{Do: "leader", Name: e.Name}).done().Leader; got != (reported{}) {
		s.t.Errorf("%s reports the leader %+v during the lock-delay", c.name, got)
	}
	var list struct{ Elections []struct{ Name string } }
	if s.request(http.MethodGet, "/v1/elections?prefix="+e.Name, nil, &list); len(list.Elections) == 0 {
		s.t.Error("the election is not listed during its lock-delay")
	}
	for _, l := range commands {
		if !s.isResting(l) {
			s.t.Errorf("%s has no lock-delay: %+v", l, s.queue(l))
		}
	}
	if got := other.send(commands[0].within(0)).fails("held"); !strings.Contains(got.Message, "in its lock-delay") {
		s.t.Errorf("%s reports %s; want the lock-delay", c.name, got)
	}
	s.force(e, last.token)
	watch.sees("known", reported{Token: next.held(), Owner: rivalOwner})
}

// recoveredLeader campaigns again while the member still has its lost session, because only the answers were lost.
func recoveredLeader(s *scene, c client) {
	d, e := s.start(c, shortTTL), election().delayed(time.Minute)
	leader := d.hold(e)
	heal := d.proxy.silence(answerTo(frames(wire.Touch, wire.Attach)))
	leader.next("lost")
	heal()
	leader.release()
	s.eventually("the lock-delay begins", func() bool {
		if holders := s.queue(e).holders; len(holders) == 0 || holders[0].Token != leader.token {
			s.t.Fatalf("%s has freed the election without its lock-delay", c.name)
		}
		return s.isResting(e)
	})
}

func (s *scene) isResting(c command) bool {
	holders := s.queue(c).holders
	return len(holders) > 0 && holders[0].State == "resting"
}

// refusedLockDelay asks for a lock-delay above the member's limit.
func refusedLockDelay(s *scene) {
	eachClient(func(s *scene, c client) {
		d, e := s.start(c, longTTL), election()
		if got := d.send(e.delayed(2 * time.Second)).fails("other"); !strings.Contains(got.Message, "lock_delay") {
			s.t.Errorf("%s reports %s; want the refusal of lock_delay", c.name, got)
		}
		d.hold(e.delayed(time.Second))
	})(s.withOwnCluster(1, clustertest.Options{Flags: []string{"--max-lock-delay=1s"}}))
}
