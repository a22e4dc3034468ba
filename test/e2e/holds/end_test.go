//go:build linux

package holds

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// endActions are the SDK's calls that change or end a hold or a wait. They also apply to holds that are over.
var endActions = []action{
	{"cancel", allRecipes, 4, cancelCall},
	{"Hold.Unlock", queues, 6, onHold(anyHold, func(ctx context.Context, h *hold) error { return h.hold.Unlock(ctx) })},
	{"Hold.Release", queues, 8, about(holds(anyHold), func(s *sequence, h *hold) { s.atOnce(h, h.hold.Release) })},
	{"Hold.Orphan", queues, 3, about(holds(anyHold), orphan)},
	{"Locker.Unlock", locks, 2, unlockLocker},
	{"RWMutex.Downgrade", locks, 4, about(holds(hasRWMutex), downgrade)},
	{"MultiHold.Unlock", locks, 4, onHold(isMulti, func(ctx context.Context, h *hold) error { return h.multi.Unlock(ctx) })},
	{"MultiHold.Release", locks, 4, about(holds(isMulti), func(s *sequence, h *hold) { s.atOnce(h, h.multi.Release) })},
	{"Semaphore.Release", semaphores, 3, onHold(hasPermits, releasePermits)},
	{"Semaphore.SetLimit", semaphores, 1, setLimit},
	{"Term.Resign", elections, 4, onHold(isTerm, func(ctx context.Context, h *hold) error { return h.term.Resign(ctx) })},
	{"Term.Proclaim", elections, 4, about(holds(isTerm), proclaim)},
	{"Term.HandOver", elections, 4, about(holds(isTerm), handOver)},
	{"Ticket.Leave", locks | semaphores, 4, about(tickets, leaveQueue)},
	{"DoubleBarrier.Leave", barriers, 8, about(func(s *sequence) []*participant { return s.participants }, leaveBarrier)},
	{"Client.ForceRelease", locks | elections, 2, about(seen(locks), forceRelease)},
	{"Semaphore.ForceRelease", semaphores, 3, about(seen(semaphores), forcePermits)},
	{"Session.Close", allRecipes, 1, closeSession},
	{"Session.Orphan", allRecipes, 1, orphanSession},
	{"Client.Close", allRecipes, 1, closeClient},
}

func anyHold(*hold) bool      { return true }
func hasRWMutex(h *hold) bool { return h.rw != nil }
func hasPermits(h *hold) bool { return h.Permits > 0 }
func isMulti(h *hold) bool    { return h.multi != nil }
func isTerm(h *hold) bool     { return h.term != nil }

func holds(matches func(*hold) bool) func(*sequence) []*hold {
	return func(s *sequence) []*hold {
		return where(s.holds, func(h *hold) bool { return h.hold != nil && matches(h) })
	}
}

func onHold(matches func(*hold) bool, do func(context.Context, *hold) error) func(*sequence) {
	return about(holds(matches), func(s *sequence, h *hold) {
		s.call(h.String(), nil, func(ctx context.Context) error {
			s.unlock(ctx, h)
			return do(ctx, h)
		})
	})
}

// atOnce runs a call that does not block. The next step follows without a pause.
func (s *sequence) atOnce(h *hold, do func() error) {
	s.record(h.String())
	s.freeHold(h)
	s.trace.add("    #%d returns %v", s.steps, do())
}

func cancelCall(s *sequence) {
	if calls := where(s.calls, func(c *call) bool { return c.wait != nil }); len(calls) > 0 {
		c := oneOf(s, calls...)
		s.record(fmt.Sprint("#", c.step))
		c.cancel()
	}
}

func orphan(s *sequence, h *hold) {
	s.record(h.String())
	s.free(h.Name, h.Token) // the client no longer protects it
	if h.err() == nil {     // it is now the program's task to release it
		s.unwatched = append(s.unwatched, entry{Name: h.Name, Session: h.Session, Token: h.Token, Permits: h.Permits})
	}
	h.hold.Orphan()
}

func unlockLocker(s *sequence) {
	if len(s.lockers) == 0 {
		return
	}
	locker := oneOf(s, s.lockers...)
	s.free(locker.name, 0)
	s.call("", nil, func(context.Context) error {
		locker.Unlock()
		return nil
	})
}

func downgrade(s *sequence, h *hold) {
	s.shared[h.Token] = true
	s.call(h.String(), nil, func(ctx context.Context) error { return h.rw.Downgrade(ctx, h.hold) })
}

func releasePermits(ctx context.Context, h *hold) error {
	return h.hold.Session().Semaphore(h.Name).Release(ctx, h.hold)
}

// setLimit raises the limit and lowers it again, because requests with another limit fail.
func setLimit(s *sequence) {
	semaphore := s.client.Semaphore(s.name(semaphores))
	s.call("", nil, func(ctx context.Context) error {
		return errors.Join(semaphore.SetLimit(ctx, permitLimit+1), semaphore.SetLimit(context.WithoutCancel(ctx), permitLimit))
	})
}

func proclaim(s *sequence, h *hold) {
	value := s.text()
	s.call(fmt.Sprintf("%s value=%#q", h, value), nil, func(ctx context.Context) error { return h.term.Proclaim(ctx, value) })
}

func handOver(s *sequence, h *hold) {
	n := s.random.Int()
	s.freeHold(h)
	s.call(h.String(), nil, func(ctx context.Context) error {
		return h.term.HandOver(ctx, sdk.Token(s.candidate(ctx, h.Name, n)))
	})
}

func leaveQueue(s *sequence, t *ticket) {
	t.over = true
	s.free(t.Name, 0)
	s.call(t.String(), nil, t.ticket.Leave)
}

func leaveBarrier(s *sequence, p *participant) {
	name := s.name(barriers)
	s.disturbed[name] = s.disturbed[name] || !p.entered // it may end an Enter that is about to return
	p.entered = false
	s.call(fmt.Sprintf("participant %d", slices.Index(s.participants, p)), &wait{names: []string{name}, working: true}, p.barrier.Leave)
}

func forceRelease(s *sequence, e entry) {
	client, token, reason := s.client, oneOf(s, e.Token, 0), s.text()
	s.disturbed[e.Name] = true
	s.call(fmt.Sprintf("%s token=%d reason=%#q", e.Name, token, reason), nil, func(ctx context.Context) error {
		return client.ForceRelease(ctx, e.Name, sdk.Token(token), reason)
	})
}

func forcePermits(s *sequence, e entry) {
	semaphore, reason := s.client.Semaphore(e.Name), s.text()
	s.disturbed[e.Name] = true
	s.call(fmt.Sprintf("%s reason=%#q", e, reason), nil, func(ctx context.Context) error {
		return semaphore.ForceRelease(ctx, sdk.Token(e.Token), reason)
	})
}

func closeSession(s *sequence) {
	_, session := s.holder()
	s.call(session.ID().String(), nil, session.Close)
}

// orphanSession is rare, because the next comparison waits until the session has expired.
func orphanSession(s *sequence) {
	if s.chance(70) {
		return
	}
	_, session := s.holder()
	s.call(session.ID().String(), nil, func(ctx context.Context) error {
		session.Orphan(ctx)
		return nil
	})
}

// closeClient replaces the client. Objects of the old one stay in use.
func closeClient(s *sequence) {
	if slices.ContainsFunc(s.calls, func(c *call) bool { return c.wait == replacesClient }) {
		return
	}
	client := s.client
	s.call("", replacesClient, func(ctx context.Context) error { return errors.Join(client.Close(ctx), s.dial()) })
}

// replacesClient marks the call of closeClient.
var replacesClient = &wait{}
