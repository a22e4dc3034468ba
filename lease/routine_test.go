package lease_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestOnlyRoutineKeepAlivesWaitForTheRegularRound(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.KeepAliveInterval = time.Hour })
	long, other := open(t, m, lease.Options{TTL: time.Hour}).Session.ID, open(t, m, lease.Options{TTL: time.Hour}).Session.ID
	short := open(t, m, lease.Options{TTL: 9 * time.Second}).Session.ID
	routine := lease.Attachment{ID: long, Pause: 20 * time.Minute}
	for name, list := range map[string][]lease.Attachment{
		"the first keepalive":              {{ID: long}},
		"one right after another":          {{ID: long, Pause: 100 * time.Millisecond}},
		"a late one":                       {{ID: long, Pause: 25 * time.Minute}},
		"one with a short TTL":             {{ID: short, Pause: 3 * time.Second}},
		"a routine one beside a first one": {{ID: other}, routine},
	} {
		_, err := m.Sessions.KeepAliveAll(patient(t), list)
		membertest.CheckError(t, name, err, nil)
	}
	_, err := m.Sessions.KeepAliveAll(membertest.Context(t, 300*time.Millisecond), []lease.Attachment{routine})
	membertest.CheckError(t, "a routine keepalive before the next round", err, store.ErrUnavailable)
}
