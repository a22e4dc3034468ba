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

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// In a race, one member grants a hold while the member of the sidecar's stream lags. Random steps rarely hit these moments.

// The names of races. No other step acquires them.
const racedLock, racedSemaphore = "raced", "raced-semaphore"

// race returns an action that runs play with a new order. The application then releases that order, unless it has a hold.
func race(play func(context.Context, *sequence, *order) error) func(*sequence) {
	return func(s *sequence) {
		e, taken := s.racedName()
		if taken || s.app.limited || s.proxy.detour == 0 {
			return
		}
		o := &order{tag: s.tag(), names: []string{e.Name}, path: e.path() + "/acquire", busy: true}
		o.body = o.withLimit(fields{"metadata": map[string]string{"step": o.tag}, "request_id": s.prefix + o.tag, "attempt": 1, "wait": "2s"})
		s.app.orders = append(s.app.orders, o)
		s.launch(e.Name, nil, time.Hour, func(ctx context.Context) error {
			err := play(ctx, s, o)
			s.proxy.onGrant.Delete(o.path)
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

// beforeGrant delays the member's grant of an order. Meanwhile the stream's member learns of it and begins to lag, and do runs.
func (s *sequence) beforeGrant(ctx context.Context, o *order, do func()) {
	s.proxy.onGrant.Store(o.path, sync.OnceFunc(func() {
		s.beginLag(ctx, s.proxy.current().member)
		do()
	}))
}

// releaseBeforeGrant releases a hold whose grant is on its way. No member reports that end.
func releaseBeforeGrant(ctx context.Context, s *sequence, o *order) error {
	var released atomic.Int64
	release := question{method: http.MethodPost, path: o.releasePath(), body: fields{"request_id": o.body["request_id"]}}
	s.beforeGrant(ctx, o, func() {
		var answer entry
		_, _ = s.app.ask(ctx, release, &answer) // an error has no token
		released.Store(answer.Token)
	})
	var grant entry
	_, err := s.app.ask(ctx, question{method: http.MethodPost, path: o.path, body: o.body}, &grant)
	if err == nil && grant.Token == released.Load() {
		s.contradict("the sidecar has granted %s after the answer to its release", grant)
	}
	return err
}

// loseBeforeGrant takes a hold away whose grant is on its way. The application must get an error, or the event lost.
func loseBeforeGrant(ctx context.Context, s *sequence, o *order) error {
	s.locked(func() { s.disturbed[o.names[0]] = true })
	s.beforeGrant(ctx, o, func() {
		other := s.readers[(s.proxy.current().member+1)%len(s.readers)] // the stream's member would answer only after its lag

		entries, _ := s.read(ctx, other) // it may be down
		for _, e := range where(entries, func(e entry) bool { return e.tag() == o.tag }) {
			err := other.Do(ctx, http.MethodPost, o.releasePath(), fields{"force": true, "token": e.Token}, 0, &struct{}{})
			s.trace.add("        the forced release of %s returns %v", e, err)
			if clustertest.ErrorCode(err) == "bad_request" {
				s.contradict("the forced release of %s is invalid: %v", e, err)
			}
		}
	})
	return s.obtain(ctx, o, question{method: http.MethodPost, path: o.path, body: o.body})
}

// grantAfterWait lets a waiter hold, while the stream's member still shows that it waits. The sidecar must not take that for a loss.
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
	return s.obtain(ctx, o, question{method: http.MethodPost, path: o.path, body: o.body})
}
