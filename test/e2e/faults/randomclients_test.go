//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// A randomClient uses locks, semaphores or elections in random ways, and records its calls in their
// histories.
type randomClient struct {
	name      string
	endpoints []string // tried in this order
	client    *sdk.Client
	uses      int              // number of uses so far
	uncertain *uncertainClient // REST clients for useMutexWithoutRetries; nil until then
}

// run calls use in a loop until stop is closed.
func (x *randomClient) run(ctx context.Context, stop <-chan struct{}, use func(ctx context.Context, x *randomClient) error) error {
	for ctx.Err() == nil {
		select {
		case <-stop:
			return nil
		default:
		}
		x.uses++
		if err := use(ctx, x); err != nil {
			return fmt.Errorf("use %d: %w", x.uses, err)
		}
		sleep(ctx, time.Duration(rand.IntN(10))*time.Millisecond)
	}
	return ctx.Err()
}

// owner returns a name for the claims of the current use. It is unique in the histories.
func (x *randomClient) owner() string { return x.name + "-" + strconv.Itoa(x.uses) }

func sleep(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-ctx.Done()
}

// readHolders records the current holders and returns the waiters.
func (x *randomClient) readHolders(ctx context.Context, t target) (waiters []sdk.Contender, err error) {
	read := t.ReadHolders()
	all, err := t.queue(ctx, x.client, t.Name())
	if err != nil {
		return nil, err
	}
	var holders []history.Holder
	for _, c := range all {
		if c.Holds {
			holders = append(holders, history.Holder{Owner: c.Owner, Token: int64(c.Token), Permits: c.Permits, Value: c.Value})
		} else {
			waiters = append(waiters, c)
		}
	}
	read.Holders(holders...)
	return waiters, nil
}

// work simulates the work under a lock: a short sleep, and sometimes a read of the holders.
func (x *randomClient) work(ctx context.Context, t target) error {
	sleep(ctx, time.Duration(rand.IntN(5))*time.Millisecond)
	if rand.IntN(3) > 0 {
		return nil
	}
	_, err := x.readHolders(ctx, t)
	return err
}

// useMutex acquires a mutex, with or without waiting, and releases it.
func (x *randomClient) useMutex(ctx context.Context, t target) error {
	m := x.client.Mutex(t.Name(), sdk.WithLockOwner(x.owner()))
	acquire := t.Acquire(history.Claim{Owner: x.owner()})
	if rand.IntN(2) == 0 {
		h, err := m.TryLock(ctx)
		if errors.Is(err, sdk.ErrHeld) {
			acquire.Rejected()
			return x.work(ctx, t)
		}
		return x.useAndRelease(ctx, t, acquire, h, err)
	}
	h, err := m.Lock(ctx)
	return x.useAndRelease(ctx, t, acquire, h, err)
}

// useAndRelease records that a claim holds, works and releases the hold. It returns err if acquiring failed.
func (x *randomClient) useAndRelease(ctx context.Context, t target, acquire *history.Call, h *sdk.Hold, err error) error {
	if err != nil {
		return err
	}
	acquire.Granted(int64(h.Token()))
	if err := x.work(ctx, t); err != nil {
		return err
	}
	end := t.Release(x.owner())
	if err := h.Unlock(ctx); err != nil {
		return err
	}
	end.Done()
	return nil
}

// useTwoMutexes acquires two mutexes together and releases them.
func (x *randomClient) useTwoMutexes(ctx context.Context, a, b target) error {
	claim := history.Claim{Owner: x.owner()}
	acquireA, acquireB := a.Acquire(claim), b.Acquire(claim)
	h, err := x.client.MultiLock([]string{b.Name(), a.Name()}, sdk.WithLockOwner(x.owner())).Lock(ctx)
	if err != nil {
		return err
	}
	acquireA.Granted(int64(h.Token(a.Name())))
	acquireB.Granted(int64(h.Token(b.Name())))
	if err := x.work(ctx, b); err != nil {
		return err
	}
	endA, endB := a.Release(x.owner()), b.Release(x.owner())
	if err := h.Unlock(ctx); err != nil {
		return err
	}
	endA.Done()
	endB.Done()
	return nil
}

// useRWMutex acquires a lock for reading or writing, sometimes downgrades it, and releases it.
func (x *randomClient) useRWMutex(ctx context.Context, t target) error {
	m := x.client.RWMutex(t.Name(), sdk.WithLockOwner(x.owner()))
	choice := rand.IntN(6)
	acquire := t.Acquire(history.Claim{Owner: x.owner(), Shared: choice > 1})
	switch choice {
	case 0:
		h, err := m.Lock(ctx)
		return x.useAndRelease(ctx, t, acquire, h, err)
	case 1:
		h, err := m.Lock(ctx)
		if err != nil {
			return err
		}
		acquire.Granted(int64(h.Token()))
		downgrade := t.Downgrade(x.owner())
		if err := m.Downgrade(ctx, h); err != nil {
			return err
		}
		downgrade.Done()
		return x.useAndRelease(ctx, t, acquire, h, nil)
	case 2:
		h, err := m.TryRLock(ctx)
		if errors.Is(err, sdk.ErrHeld) {
			acquire.Rejected()
			return x.work(ctx, t)
		}
		return x.useAndRelease(ctx, t, acquire, h, err)
	}
	h, err := m.RLock(ctx)
	return x.useAndRelease(ctx, t, acquire, h, err)
}

// useSemaphore acquires one to three permits and releases them.
func (x *randomClient) useSemaphore(ctx context.Context, t target) error {
	n := 1 + rand.IntN(3)
	semaphore := x.client.Semaphore(t.Name(), sdk.WithLimit(semaphoreLimit), sdk.WithLockOwner(x.owner()))
	acquire := t.Acquire(history.Claim{Owner: x.owner(), Permits: n})
	if rand.IntN(4) == 0 {
		h, err := semaphore.TryAcquire(ctx, n)
		if errors.Is(err, sdk.ErrNoPermits) {
			acquire.Rejected()
			return x.work(ctx, t)
		}
		return x.useAndRelease(ctx, t, acquire, h, err)
	}
	h, err := semaphore.Acquire(ctx, n)
	return x.useAndRelease(ctx, t, acquire, h, err)
}

// campaign becomes the leader, sometimes proclaims a new value, and resigns or hands over.
func (x *randomClient) campaign(ctx context.Context, t target) error {
	value := "at " + x.owner()
	acquire := t.Acquire(history.Claim{Owner: x.owner(), Value: value})
	term, err := x.client.Election(t.Name(), sdk.WithLockOwner(x.owner())).Campaign(ctx, value)
	if err != nil {
		return err
	}
	acquire.Granted(int64(term.Token()))
	if rand.IntN(2) == 0 {
		value += ", changed"
		proclaim := t.Proclaim(x.owner(), value)
		if err := term.Proclaim(ctx, value); err != nil {
			return err
		}
		proclaim.Done()
	}
	waiters, err := x.readHolders(ctx, t)
	if err != nil {
		return err
	}
	if len(waiters) == 0 || rand.IntN(2) == 0 {
		end := t.Release(x.owner())
		if err := term.Resign(ctx); err != nil {
			return err
		}
		end.Done()
		return nil
	}
	next := waiters[rand.IntN(len(waiters))]
	handOver := t.HandOver(x.owner(), history.Claim{Owner: next.Owner, Value: next.Value})
	err = term.HandOver(ctx, next.Token)
	switch {
	case err == nil:
		handOver.Done()
	case errors.Is(err, sdk.ErrUncertain): // the leader has handed over or resigned
	case errors.Is(err, sdk.ErrNoCandidate):
		handOver.Resigned()
	default:
		return err
	}
	return nil
}

// An uncertainClient sends requests without retries, so it may not learn their outcome. It retries only when
// it opens and closes sessions.
type uncertainClient struct{ noRetry, retrying *clustertest.Client }

func newUncertainClient(endpoints []string) *uncertainClient {
	o := clustertest.ClientOptions{Endpoints: endpoints, AttemptTimeout: 2 * time.Second}
	retrying := clustertest.NewClient(o)
	o.NoRetry, o.Endpoints = true, endpoints[:1]
	return &uncertainClient{clustertest.NewClient(o), retrying}
}

// useMutexWithoutRetries acquires and releases a mutex over REST, in a new session and without retries. If it
// does not learn the outcome, it closes the session.
func (x *randomClient) useMutexWithoutRetries(ctx context.Context, t target) error {
	if x.uncertain == nil {
		x.uncertain = newUncertainClient(x.endpoints)
	}
	u := x.uncertain
	l, err := u.retrying.OpenSession(ctx, time.Minute)
	if err != nil {
		return err
	}
	acquire := t.Acquire(history.Claim{Owner: x.owner()})
	h, err := u.noRetry.Acquire(ctx, t.Name(), clustertest.Acquire{Session: l.Session, Owner: x.owner(), Wait: 300 * time.Millisecond})
	switch {
	case clustertest.ErrorCode(err) == "lock_held":
		acquire.TimedOut()
		return u.closeSession(ctx, l.Session)
	case err == nil:
		acquire.Granted(h.Token)
		if err := x.work(ctx, t); err != nil {
			return err
		}
	case !isUncertain(err):
		return err
	default: // the member may be down for a while
		sleep(ctx, 100*time.Millisecond)
	}
	end := t.Release(x.owner())
	if err == nil {
		if _, err := u.noRetry.Release(ctx, t.Name(), l.Session, h.Token); err != nil && !isUncertain(err) {
			return err
		}
	}
	if err := u.closeSession(ctx, l.Session); err != nil {
		return err
	}
	end.Done()
	return nil
}

// isUncertain reports whether a request with this error may have taken effect, now or later.
func isUncertain(err error) bool {
	switch clustertest.ErrorCode(err) {
	case "", "uncertain", "unavailable", "shutting_down":
		return true
	}
	return false
}

// closeSession closes a session and retries until that succeeds.
func (u *uncertainClient) closeSession(ctx context.Context, session string) error {
	err := u.retrying.CloseSession(ctx, session)
	if clustertest.ErrorCode(err) == "session_lost" {
		return nil // an earlier attempt has closed it
	}
	return err
}
