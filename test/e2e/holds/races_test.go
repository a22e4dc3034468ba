//go:build linux

package holds

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// In a race, something happens between a member's grant of a hold and the start of the sidecar's watch. Random steps rarely hit
// these moments.

// The names of races. No other step acquires them.
const racedLock, racedSemaphore = "raced", "raced-semaphore"

// race returns an action that runs play with a new order. The application then releases that order, unless it has a hold.
func race(play func(context.Context, *sequence, *order) error) func(*sequence) {
	return func(s *sequence) {
		e, taken := s.racedName()
		if taken || s.app.limited {
			return
		}
		o := &order{tag: s.tag(), names: []string{e.Name}, path: e.path() + "/acquire", busy: true}
		o.body = o.withLimit(fields{"metadata": map[string]string{"step": o.tag}, "request_id": s.prefix + o.tag, "attempt": 1, "wait": "2s"})
		s.app.orders = append(s.app.orders, o)
		s.launch(e.Name, nil, time.Hour, func(ctx context.Context) error {
			err := play(ctx, s, o)
			s.locked(func() {
				o.busy = false
				if len(o.holds) == 0 && !s.app.stopped {
					s.action = "after the race, release"
					giveBack(s, o)
				}
			})
			return err
		})
	}
}

// racedName chooses the name of a race, and reports whether an order has it.
func (s *sequence) racedName() (e entry, taken bool) {
	e = entry{Name: s.prefix + oneOf(s, racedLock, racedSemaphore)}
	return e, slices.ContainsFunc(s.app.orders, func(o *order) bool { return o.names[0] == e.Name })
}

func (o *order) withLimit(body fields) fields {
	if strings.HasSuffix(o.names[0], racedSemaphore) {
		body["limit"] = 1
	}
	return body
}

func (o *order) releasePath() string { return entry{Name: o.names[0]}.path() + "/release" }

func (o *order) acquire() question {
	return question{method: http.MethodPost, path: o.path, body: o.body}
}

// beforeGrant delays the member's grant of an order while do runs. In half of the races, the member begins to lag before that.
func (s *sequence) beforeGrant(ctx context.Context, o *order, do func(lags bool)) (remove func()) {
	var lags bool
	s.locked(func() { lags = s.chance(50) })
	return s.proxy.hook(responseTo(o.path), sync.OnceFunc(func() {
		if lags {
			s.beginLag(ctx, s.proxy.current().member)
		}
		do(lags)
	}))
}

// releaseBeforeGrant releases a hold whose grant is on its way. No member reports that end.
func releaseBeforeGrant(ctx context.Context, s *sequence, o *order) error {
	var released atomic.Int64
	release := question{method: http.MethodPost, path: o.releasePath(), body: fields{"request_id": o.body["request_id"]}}
	defer s.beforeGrant(ctx, o, func(bool) {
		var answer entry
		_, _ = s.app.ask(ctx, release, &answer) // an error has no token
		released.Store(answer.Token)
	})()
	var grant entry
	_, err := s.app.ask(ctx, o.acquire(), &grant)
	if err == nil && grant.Token == released.Load() {
		s.contradict("the sidecar has granted %s after the answer to its release", grant)
	}
	return err
}

// loseBeforeGrant takes a hold away whose grant is on its way. The report of the loss overtakes the grant, unless the member lags.
// The application must get an error, or the event lost.
func loseBeforeGrant(ctx context.Context, s *sequence, o *order) error {
	defer s.beforeGrant(ctx, o, func(lags bool) {
		if s.takeAway(ctx, o); !lags {
			_, _ = s.read(ctx, s.readers[s.proxy.current().member]) // afterwards, that member has applied the loss
		}
	})()
	return s.obtain(ctx, o, o.acquire())
}

// takeAway releases the hold of an order by force.
func (s *sequence) takeAway(ctx context.Context, o *order) {
	s.locked(func() { s.disturbed[o.names[0]] = true })
	other := s.readers[(s.proxy.current().member+1)%len(s.readers)] // the stream's member may lag

	entries, _ := s.read(ctx, other) // it may be down
	for _, e := range where(entries, func(e entry) bool { return e.tag() == o.tag }) {
		err := other.Do(ctx, http.MethodPost, o.releasePath(), fields{"force": true, "token": e.Token}, 0, &struct{}{})
		s.trace.add("        the forced release of %s returns %v", e, err)
		if clustertest.ErrorCode(err) == "bad_request" {
			s.contradict("the forced release of %s is invalid: %v", e, err)
		}
	}
}

// grantAfterWait lets a waiter hold, while the stream's member still shows that it waits. The grant must follow after the lag.
func grantAfterWait(ctx context.Context, s *sequence, o *order) error {
	var rival entry
	if err := s.rest.Do(ctx, http.MethodPost, o.path, o.withLimit(fields{"ttl": "2s"}), 0, &rival); err != nil {
		return err
	}
	asking, answered := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer answered()
	wg.Go(func() {
		clustertest.Poll(asking, func() bool {
			entries, _ := s.read(asking, s.rest) // it fails only after the answer
			return slices.ContainsFunc(entries, func(e entry) bool { return e.tag() == o.tag })
		})
		member := s.proxy.current().member
		s.beginLag(ctx, member)
		_ = s.readers[(member+1)%len(s.readers)].CloseSession(ctx, rival.Session) // otherwise it expires
	})
	return s.obtain(ctx, o, o.acquire())
}

const (
	attachDelay = 250 * time.Millisecond // enough for a few requests, and too short to make the sidecar leave its member
	redialTime  = time.Second            // after which a race stops waiting for the next stream
)

// replaceAtGrant breaks the stream while a grant is on its way, or just after it has passed. In half of the races, the hold is
// taken away before the next attach, so that no stream reports its loss.
func replaceAtGrant(ctx context.Context, s *sequence, o *order) error {
	var after time.Duration
	var loses bool
	s.locked(func() { after, loses = oneOf(s, 0, 0, 200*time.Microsecond, 2*time.Millisecond), s.chance(50) })
	attaching, noteAttach := context.WithCancel(ctx)
	defer noteAttach()
	defer s.proxy.hook(attachRequest, sync.OnceFunc(func() {
		if loses {
			s.takeAway(ctx, o)
		}
		noteAttach()
	}))()
	defer s.proxy.hook(responseTo(o.path), sync.OnceFunc(func() {
		if after == 0 {
			s.proxy.breakStream()
		} else {
			time.AfterFunc(after, s.proxy.breakStream)
		}
	}))()
	defer waitAtMost(attaching, redialTime)
	return s.obtain(ctx, o, o.acquire())
}

// grantBeforeAttach gets a hold while the response to an attach is on its way. That response lists the session's holds without
// the new one. The sidecar must not take that for a loss.
func grantBeforeAttach(ctx context.Context, s *sequence, o *order) error {
	return s.obtainDuringAttach(ctx, o, attachResponse, func() { waitAtMost(ctx, attachDelay) })
}

// loseBeforeAttach gets a hold and takes it away while the session is attached to no stream. The grant arrives after the response
// to the attach, so neither a report nor the comparison of the holds shows the loss.
func loseBeforeAttach(ctx context.Context, s *sequence, o *order) error {
	lost, noteLoss := context.WithCancel(ctx)
	attached, noteAttached := context.WithCancel(ctx)
	defer noteLoss()
	defer s.proxy.hook(attachResponse, noteAttached)()
	defer s.proxy.hook(responseTo(o.path), sync.OnceFunc(func() {
		s.takeAway(ctx, o)
		noteLoss()
		waitAtMost(attached, attachDelay)
		waitAtMost(ctx, 10*time.Millisecond) // the response to the attach passes only after its hook
	}))()
	return s.obtainDuringAttach(ctx, o, attachRequest, func() { waitAtMost(lost, attachDelay) })
}

// obtainDuringAttach breaks the stream, and sends an order when the next attach has reached a moment. The attach continues when
// delay has returned.
func (s *sequence) obtainDuringAttach(ctx context.Context, o *order, m moment, delay func()) error {
	if _, err := s.app.ask(ctx, question{method: http.MethodPost, path: "/v1/sessions"}, &struct{}{}); err != nil {
		return err // without a session, no attach follows
	}
	reached, noteReached := context.WithCancel(ctx)
	defer noteReached()
	defer s.proxy.hook(m, sync.OnceFunc(func() {
		noteReached()
		delay()
	}))()
	s.proxy.breakStream()
	waitAtMost(reached, redialTime)
	return s.obtain(ctx, o, o.acquire())
}

// waitAtMost waits until ctx ends, but no longer than limit.
func waitAtMost(ctx context.Context, limit time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(limit):
	}
}
