package lock_test

import (
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// The lost cluster began a moment earlier, so its tokens are usually in the same epoch.
func TestLastTokenAcceptsTheSuccessorOfALostCluster(t *testing.T) {
	t.Parallel()
	lost := acquire(t, membertest.StartOne(t), lock.Request{Name: "a"})
	if next := acquire(t, membertest.StartOne(t), lock.Request{Name: "a", LastToken: lost.Token}); next.Token <= lost.Token {
		t.Errorf("token %d follows %d", next.Token, lost.Token)
	}
}

func TestLastTokenRejectsAClusterWithLowerTokens(t *testing.T) {
	t.Parallel()
	const above = 1<<52 + 5
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.TokensAbove = above })
	first := acquire(t, m, lock.Request{Name: "first", LastToken: above})
	second := acquire(t, m, lock.Request{Name: "second", LastToken: first.Token})
	if first.Token <= above || second.Token <= first.Token {
		t.Errorf("tokens %d and %d; want each above its request's LastToken", first.Token, second.Token)
	}
	for _, last := range []lock.Token{second.Token + 1, second.Token + 1<<32} {
		r := lock.Request{Name: "third", LastToken: last}
		_, lockErr := m.Locks.Acquire(patient(t), r, 0)
		_, permitErr := m.Locks.AcquirePermits(patient(t), lock.PermitRequest{Request: r, Limit: 1}, 0)
		for _, err := range []error{lockErr, permitErr} {
			if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "last_token" {
				t.Errorf("LastToken %d after token %d: %v; want an error about last_token", last, second.Token, err)
			}
		}
	}
}
