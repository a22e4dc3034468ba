package lock_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// wantHistory checks the kinds of a name's last events, newest first.
func wantHistory(t *testing.T, m *membertest.Member, name string, limit int, kinds string, complete bool) lock.History {
	t.Helper()
	h, err := m.Locks.History(patient(t), name, limit, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range h.Events {
		got = append(got, string(e.Kind))
	}
	if strings.Join(got, " ") != kinds || h.Complete != complete || h.Name != name || h.Revision == 0 {
		t.Errorf("history of %q with limit %d = %+v; want %s, complete %v", name, limit, h, kinds, complete)
	}
	return h
}

func TestHistoryHasTheLastEventsOfAName(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.EventsKept = 8 })
	wantHistory(t, m, "a", 10, "", true)
	h := acquire(t, m, lock.Request{Name: "a", Owner: "me"})
	acquire(t, m, lock.Request{Name: "a/b"})
	release(t, m, lock.Release{Name: "a", Session: h.Session})
	if e := wantHistory(t, m, "a", 10, "released acquired", true).Events[1]; e.Owner != "me" || e.Token != h.Token || e.Time.IsZero() {
		t.Errorf("the first event is %+v", e)
	}
	wantHistory(t, m, "a", 1, "released", true)
	for i := range 6 { // the member forgets the first event
		acquire(t, m, lock.Request{Name: fmt.Sprint("other/", i)})
	}
	wantHistory(t, m, "a", 10, "released", false)
	wantHistory(t, m, "a", 1, "released", true)
	wantHistory(t, m, "never/used", 10, "", false)
	m.Restart()
	wantHistory(t, m, "a", 10, "", false)
}

func TestHistoryFindsEventsBehindManyOthers(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	acquire(t, m, lock.Request{Name: "first"})
	for i := range 20 { // 2000 events
		var names []string
		for j := range 100 {
			names = append(names, fmt.Sprint("many/", i, "/", j))
		}
		if _, err := m.Locks.AcquireAll(patient(t), names, lock.Request{TTL: longTTL}, 0); err != nil {
			t.Fatal(err)
		}
	}
	wantHistory(t, m, "first", 10, "acquired", true)
}
