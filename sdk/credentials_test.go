package sdk

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A credentialCheck lets the members of a fakeCluster reject the client's credentials.
type credentialCheck struct{ rejects atomic.Bool }

// option must follow that of the cluster.
func (k *credentialCheck) option() Option {
	return func(cfg *config) {
		dial := cfg.dial
		cfg.dial = func(ctx context.Context, endpoint string) (transport, error) {
			if k.rejects.Load() {
				return nil, newRemoteError(codeUnauthenticated, "the secret is not valid", "write a valid one to the secret file")
			}
			return dial(ctx, endpoint)
		}
	}
}

func TestDialReturnsARejectionAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, check := newFakeCluster(fakeTTL), &credentialCheck{}
		check.rejects.Store(true)
		started := time.Now()
		_, err := Dial(t.Context(), []string{memberA, memberB}, f.option(), check.option())
		const want = "dial: http://a: the secret is not valid; write a valid one to the secret file (unauthenticated)"
		if !errors.Is(err, ErrUnauthenticated) || err.Error() != want {
			t.Errorf("Dial = %v; want %q", err, want)
		}
		if took := time.Since(started); took > time.Second {
			t.Errorf("Dial took %v", took)
		}
	})
}

// A member may learn of a new account a moment later than the program that created it.
func TestDialToleratesOneRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, check := newFakeCluster(fakeTTL), &credentialCheck{}
		check.rejects.Store(true)
		time.AfterFunc(time.Millisecond, func() { check.rejects.Store(false) })
		f.client(t, check.option())
	})
}

func TestRejectedClientReportsItAndContinuesLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, check := newFakeCluster(fakeTTL), &credentialCheck{}
		c, other := f.client(t, check.option()), f.client(t)
		hold, taken := lock(t, c.Mutex("mine")), lock(t, other.Mutex("taken"))
		waiting := make(chan error, 1)
		go func() {
			_, err := c.Mutex("taken").Lock(t.Context())
			waiting <- err
		}()
		synctest.Wait()
		check.rejects.Store(true)
		f.cut()
		wantError(t, "a waiting Lock", <-waiting, ErrUnauthenticated)
		_, err := c.Mutex("free").Lock(t.Context())
		wantError(t, "a new Lock", err, ErrUnauthenticated)
		_, err = c.OpenSession(t.Context())
		wantError(t, "OpenSession", err, ErrUnauthenticated)
		wantState(t, hold, Held)

		check.rejects.Store(false)
		if err := hold.Unlock(t.Context()); err != nil {
			t.Errorf("after the credentials are accepted again, Unlock = %v", err)
		}
		if err := taken.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if _, n := f.queue("taken"); n != 0 {
			t.Errorf("the failed Lock has left %d entries in the queue", n)
		}
	})
}

// The failed Lock cannot leave the queue meanwhile, and a try waits for that.
func TestRejectionEndsATryBehindAFailedLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, check := newFakeCluster(fakeTTL), &credentialCheck{}
		c := f.client(t, check.option())
		hold := lock(t, c.Mutex("mine"))
		lock(t, f.client(t).Mutex("taken"))
		time.AfterFunc(time.Millisecond, func() {
			check.rejects.Store(true)
			f.cut()
		})
		_, err := c.Mutex("taken").Lock(t.Context())
		wantError(t, "the waiting Lock", err, ErrUnauthenticated)
		_, err = c.Mutex("taken").TryLock(t.Context())
		wantError(t, "the try", err, ErrUnauthenticated)
		check.rejects.Store(false)
		if err := hold.Unlock(t.Context()); err != nil {
			t.Errorf("the try has waited until the session's end: Unlock = %v", err)
		}
	})
}
