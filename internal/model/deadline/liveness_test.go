package deadline

import (
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestLivenessCountsOnlyRealKeepAlives(t *testing.T) {
	const s = time.Second
	d, session := New(rule.All), &znode.Session{ID: 1, TTL: 10 * s}
	check := func(after string, now time.Duration, want Liveness) {
		t.Helper()
		if got, ok := d.Liveness(1, now); !ok || got != want {
			t.Errorf("Liveness after %s = %+v, %t; want %+v", after, got, ok, want)
		}
	}
	d.Opened(session, 1*s)
	check("the open", 3*s, Liveness{Silent: 2 * s, ExpiresIn: 8 * s})
	d.Shift(3*s, 6*s)
	check("a pause of the leader", 6*s, Liveness{Silent: 5 * s, ExpiresIn: 8 * s})
	d.Takeover(7*s, slices.Values([]*znode.Session{session}))
	check("a takeover", 8*s, Liveness{Silent: 1 * s, Inherited: true, ExpiresIn: 9 * s})
	d.Extend(1, 9*s)
	check("Extend", 9*s, Liveness{Silent: 2 * s, Inherited: true, ExpiresIn: 10 * s})
	d.KeepAlive(1, 10*s)
	check("a keepalive", 21*s, Liveness{Silent: 11 * s})
	d.Closed(1)
	if got, ok := d.Liveness(1, 22*s); ok {
		t.Errorf("Liveness of a closed session = %+v; want none", got)
	}
}
