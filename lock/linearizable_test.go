package lock_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// TestLinearizable has callers at three members compete for two exclusive locks, separately and together,
// for a read-write lock, and for permits. They acquire with and without a wait, and with tickets, while
// leadership moves between the members.
func TestLinearizable(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	a, b := history.New("linear/a", 0), history.New("linear/b", 0)
	modes, pool := history.New("linear/modes", 0), history.New("linear/pool", poolLimit)
	callers := make([]linearCaller, 15)
	for i := range callers {
		callers[i] = linearCaller{t: t, session: session(t, members[i%3])}
	}
	moves := membertest.RunWhileLeaderMoves(t, members, len(callers), 20, 5*time.Second, func(caller, i int, m *membertest.Member) bool {
		c := callers[caller]
		c.m, c.owner = m, fmt.Sprint(caller, "-", i)
		var err error
		switch caller / 3 {
		case 0:
			err = c.useLock([]*history.History{a, b}[rand.IntN(2)])
		case 1:
			err = c.useBothLocks(a, b)
		case 2, 3:
			err = c.useReadWriteLock(modes)
		default:
			err = c.usePermits(pool)
		}
		if err != nil {
			t.Errorf("caller %d: %v", caller, err)
		}
		return err == nil
	})
	all := []*history.History{a, b, modes, pool}
	if err := history.Check(30*time.Second, all...); err != nil {
		t.Error(err)
	}
	for _, h := range all {
		t.Logf("%s during %d changes of leader: %+v", h.Name(), moves, h.Stats())
	}
	if view := readSemaphore(t, members[0], pool.Name()); view.InUse != 0 || view.Waiting != 0 {
		t.Errorf("semaphore is still in use: %+v", view)
	}
}

// A linearCaller is one of the callers, with its own session.
type linearCaller struct {
	t       *testing.T
	m       *membertest.Member
	session lease.ID
	owner   string // new for each acquire
}

func (c linearCaller) request(name string) lock.Request {
	return lock.Request{Name: name, Session: c.session, Owner: c.owner, RequestID: c.owner}
}

// randomWait returns a random wait for an acquire.
func randomWait() time.Duration {
	return []time.Duration{0, 20 * time.Millisecond, forever}[rand.IntN(3)]
}

// recordMiss records that an acquire ended without the lock.
func recordMiss(take *history.Call, wait time.Duration) {
	if wait == 0 {
		take.Rejected()
	} else {
		take.TimedOut()
	}
}

// useLock acquires an exclusive lock, reads the holders, and releases the lock.
func (c linearCaller) useLock(h *history.History) error {
	wait := randomWait()
	take := h.Acquire(history.Claim{Owner: c.owner})
	hold, err := c.m.Locks.Acquire(patient(c.t), c.request(h.Name()), wait)
	switch {
	case errors.Is(err, lock.ErrHeld) && wait != forever:
		recordMiss(take, wait)
		return c.recordHolders(h)
	case err != nil:
		return fmt.Errorf("acquire: %w", err)
	}
	take.Granted(int64(hold.Token))
	if err := c.recordHolders(h); err != nil {
		return err
	}
	return c.release(h, hold.Token)
}

// useBothLocks acquires and releases two exclusive locks together.
func (c linearCaller) useBothLocks(a, b *history.History) error {
	wait := randomWait()
	takes := []*history.Call{a.Acquire(history.Claim{Owner: c.owner}), b.Acquire(history.Claim{Owner: c.owner})}
	holds, err := c.m.Locks.AcquireAll(patient(c.t), []string{a.Name(), b.Name()}, c.request(""), wait)
	switch {
	case errors.Is(err, lock.ErrHeld) && wait != forever:
		for _, take := range takes {
			take.TimedOut() // one of them may have been free
		}
		return nil
	case err != nil:
		return fmt.Errorf("acquire both: %w", err)
	}
	for i, take := range takes {
		take.Granted(int64(holds[i].Token))
	}
	return errors.Join(c.release(b, holds[1].Token), c.release(a, holds[0].Token))
}

func (c linearCaller) release(h *history.History, token lock.Token) error {
	end := h.Release(c.owner)
	if _, err := c.m.Locks.Release(patient(c.t), lock.Release{Name: h.Name(), Session: c.session, Token: token}); err != nil {
		return fmt.Errorf("release: %w", err)
	}
	end.Done()
	return nil
}

// recordHolders reads and records the lock's holders.
func (c linearCaller) recordHolders(h *history.History) error {
	look := h.ReadHolders()
	q, err := c.m.Locks.Queue(patient(c.t), h.Name(), 1000, lock.Read{Linearizable: true})
	if err != nil {
		return fmt.Errorf("read holders: %w", err)
	}
	look.Holders(holders(q.Contenders)...)
	return nil
}

// holders returns the contenders that hold the lock.
func holders(all []lock.Contender) (list []history.Holder) {
	for _, x := range all {
		if x.State == lock.Held {
			list = append(list, history.Holder{Owner: x.Owner, Token: int64(x.Token), Permits: x.Permits})
		}
	}
	return list
}

// useReadWriteLock acquires a read or write lock, sometimes downgrades it, reads the holders, and
// releases the lock.
func (c linearCaller) useReadWriteLock(h *history.History) error {
	r, wait := c.request(h.Name()), randomWait()
	if r.Mode = lock.ModeRead; rand.IntN(3) == 0 {
		r.Mode = lock.ModeWrite
	}
	take := h.Acquire(history.Claim{Owner: c.owner, Shared: r.Mode == lock.ModeRead})
	hold, err := c.m.Locks.Acquire(patient(c.t), r, wait)
	switch {
	case errors.Is(err, lock.ErrHeld) && wait != forever:
		recordMiss(take, wait)
		return c.recordHolders(h)
	case err != nil:
		return fmt.Errorf("acquire in mode %s: %w", r.Mode, err)
	}
	take.Granted(int64(hold.Token))
	if r.Mode == lock.ModeWrite && rand.IntN(2) == 0 {
		share := h.Downgrade(c.owner)
		down, err := c.m.Locks.Downgrade(patient(c.t), h.Name(), c.session, 0, hold.Token)
		if err != nil || down.Token != hold.Token {
			return fmt.Errorf("downgrade of %d: token %d, %w", hold.Token, down.Token, err)
		}
		share.Done()
	}
	if err := c.recordHolders(h); err != nil {
		return err
	}
	return c.release(h, hold.Token)
}

const poolLimit = 4

// usePermits acquires permits, reads the holders, and releases the permits.
func (c linearCaller) usePermits(h *history.History) error {
	r := lock.PermitRequest{Request: c.request(h.Name()), Permits: 1 + rand.IntN(3), Limit: poolLimit}
	take := h.Acquire(history.Claim{Owner: c.owner, Permits: r.Permits})
	hold, try, err := c.acquireRandomly(r)
	switch {
	case try && errors.Is(err, lock.ErrNoPermits):
		take.Rejected()
		return c.recordPermitHolders(h)
	case err != nil:
		return fmt.Errorf("acquire %d: %w", r.Permits, err)
	}
	take.Granted(int64(hold.Token))
	if err := c.recordPermitHolders(h); err != nil {
		return err
	}
	end := h.Release(c.owner)
	if _, err := c.m.Locks.ReleasePermits(patient(c.t), lock.Release{Name: h.Name(), Session: c.session, Token: hold.Token}); err != nil {
		return fmt.Errorf("release %d: %w", r.Permits, err)
	}
	end.Done()
	return nil
}

// acquireRandomly acquires permits without a wait, with a wait, or with a ticket.
func (c linearCaller) acquireRandomly(r lock.PermitRequest) (hold lock.Hold, try bool, err error) {
	switch rand.IntN(3) {
	case 0:
		hold, err = c.m.Locks.AcquirePermits(patient(c.t), r, 0)
		return hold, true, err
	case 1:
		hold, err = c.m.Locks.AcquirePermits(patient(c.t), r, forever)
		return hold, false, err
	}
	if hold, err = c.m.Locks.EnqueuePermits(patient(c.t), r); err == nil {
		hold, err = c.m.Locks.Await(patient(c.t), hold.Ticket, forever)
	}
	return hold, false, err
}

// recordPermitHolders reads and records the semaphore's holders.
func (c linearCaller) recordPermitHolders(h *history.History) error {
	look := h.ReadHolders()
	s, err := c.m.Locks.Semaphore(patient(c.t), h.Name(), 0, 1000, lock.Read{Linearizable: true})
	if err != nil {
		return fmt.Errorf("read holders: %w", err)
	}
	look.Holders(holders(s.Holders)...)
	return nil
}
