package lock_test

import (
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	routes "github.com/lockkeeper/lockkeeper/lock/acquire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestReleaseInTheHoldersSessionIsALossUnlessItIsTheHoldersOwn(t *testing.T) {
	t.Parallel()
	m, ctx := membertest.StartOne(t), membertest.StepContext(t)
	for name, tt := range map[string]struct {
		protocol           string // of the session
		acquired, released routes.Route
		lost               bool
	}{
		"by a REST client":              {"stream", routes.Elsewhere, routes.Elsewhere, false},
		"by a browser":                  {"stream", routes.Elsewhere, routes.Browser, true},
		"through its sidecar":           {"stream", routes.Sidecar, routes.Sidecar, false},
		"past its sidecar":              {"stream", routes.Sidecar, routes.Elsewhere, true},
		"beside a ZooKeeper connection": {"zookeeper", routes.Elsewhere, routes.Elsewhere, true},
	} {
		s, err := m.Sessions.Open(ctx, lease.Options{TTL: lease.MaxTTL, Protocol: tt.protocol, Owner: znode.Owner{Member: 1, Generation: 1}})
		if err != nil {
			t.Fatal(err)
		}
		h, err := m.Locks.Acquire(routes.WithRoute(ctx, tt.acquired), lock.Request{Name: name, Session: s.Session.ID, Protocol: "rest"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Locks.Release(routes.WithRoute(ctx, tt.released), lock.Release{Name: name, Session: h.Session}); err != nil {
			t.Fatal(err)
		}
		if err := m.Locks.Ended(name, h.Token); errors.Is(err, lock.ErrHoldLost) != tt.lost {
			t.Errorf("%s: the hold has ended with %v; want a loss: %v", name, err, tt.lost)
		}
	}
}
