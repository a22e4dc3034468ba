package lock_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A restarted member has not seen the earlier grants. It must not report a wait as a part of the hold.
func TestStartOfAHoldIsTrueOrMarkedAfterARestart(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	end := func(h lock.Hold) { release(t, m, lock.Release{Name: h.Name, Session: h.Session, Token: h.Token}) }

	first := acquire(t, m, lock.Request{Name: "waited"})
	enqueue(t, m, lock.Request{Name: "waited"})
	end(first)
	acquire(t, m, lock.Request{Name: "first"})
	enqueue(t, m, lock.Request{Name: "first"})
	end(acquire(t, m, lock.Request{Name: "free-again"}))
	acquire(t, m, lock.Request{Name: "free-again"})
	if queue(t, m, "waited").Contenders[0].SinceUnknown {
		t.Error("the member has seen the grant, but does not know its time")
	}

	m.Restart()
	for name, unknown := range map[string]bool{"waited": true, "first": false, "free-again": false} {
		if c := queue(t, m, name).Contenders[0]; c.SinceUnknown != unknown || !c.Since.Equal(c.Enqueued) {
			t.Errorf("the holder of %s is %+v; want the time when it joined, and SinceUnknown %t", name, c, unknown)
		}
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: name, TTL: longTTL}, 0)
		if !errors.Is(err, lock.ErrHeld) || strings.HasSuffix(err.Error(), " or later") != unknown {
			t.Errorf("the refusal of %s is %v", name, err)
		}
	}
}
