//go:build linux

package churn

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

const brief = 10 * time.Millisecond

// A script sends requests until one fails.
type script struct {
	api
	ctx context.Context
	err error
}

// do retries while the member is unavailable, as after a stall of the machine, and while a name to delete is in use.
func (s *script) do(method, path string, body object, statuses ...int) (r response) {
	if s.err != nil {
		return r
	}
	ctx, cancel := context.WithTimeout(s.ctx, poll.Timeout)
	defer cancel()
	poll.Until(ctx, brief, func() bool {
		r, s.err = s.call(ctx, method, "/v1/"+path, body, statuses...)
		return s.err == nil || r.status != http.StatusServiceUnavailable && r.status != http.StatusLocked
	})
	return r
}

func (s *script) post(path string, body object, statuses ...int) response {
	return s.do(http.MethodPost, path, body, statuses...)
}

func (s *script) release(hold response) { s.do(http.MethodDelete, "tickets/"+hold.Ticket, nil) }

// disconnect sends a request that waits, and closes its connection.
func (s *script) disconnect(path string, body object) {
	body["wait"] = "1h"
	ctx, cancel := context.WithTimeout(s.ctx, brief)
	defer cancel()
	if _, err := s.call(ctx, http.MethodPost, "/v1/"+path, body); s.err == nil && !errors.Is(err, context.DeadlineExceeded) {
		s.err = errors.Join(fmt.Errorf("POST %s did not wait", path), err)
	}
}

// restRound returns the round of a REST client. At a member, each acquire opens a session.
func restRound(target, member api) round {
	return func(ctx context.Context, name string) error {
		s, locks := script{api: target, ctx: ctx}, "locks/"+name
		own := func(body object) object {
			body["owner"], body["request_id"] = name, rand.Text()
			return body
		}

		hold := s.post(locks+"/lock/acquire", own(object{}))
		s.post(locks+"/lock/keepalive", object{"session": hold.Session})
		s.post(locks+"/lock/release", object{"session": hold.Session, "token": hold.Token})
		s.release(s.post("semaphores/"+name+"/semaphore/acquire", own(object{"limit": 2})))
		s.release(s.post("elections/"+name+"/election/campaign", object{"priority": 1, "value": name}))

		s.post(locks+"/busy/acquire", own(object{"wait": "1ms"}), http.StatusLocked)
		s.release(s.post(locks+"/busy/enqueue", own(object{})))

		session := s.post("sessions", nil).Session
		both := []string{name + "/a", name + "/b"}
		if all := s.post("multilocks/acquire", object{"session": session, "names": both}); s.err == nil {
			s.post("multilocks/release", object{"session": session, "names": both, "token": all.Holds[0].Token})
		}
		hold = s.post(locks+"/reentrant/acquire", object{"session": session, "owner": name, "reentrant": true})
		s.post(locks+"/reentrant/release", object{"session": session, "token": hold.Token})
		s.disconnect(locks+"/busy/acquire", object{"owner": name, "session": session})
		s.post(locks+"/forced/acquire", own(object{"session": session}))
		if target == member {
			useStoredNames(&s, name, session)
			s.post(locks+"/forced/release", object{"force": true, "reason": name})
			s.do(http.MethodDelete, "sessions/"+session, nil)
			return s.err
		}
		s.disconnect(locks+"/busy/acquire", own(object{}))
		s.release(s.post(locks+"/limited/acquire?max_hold=1h", nil))
		endAtMember(&s, member, name)
		return errors.Join(s.err, force(ctx, member, name))
	}
}

// endAtMember begins a candidacy and a hold through a sidecar, which does not see their ends.
func endAtMember(sidecar *script, member api, name string) {
	s := script{api: member, ctx: sidecar.ctx}
	session := s.post("sessions", nil).Session
	sidecar.post("elections/"+name+"/unseen/campaign", object{"session": session})
	s.release(sidecar.post("elections/"+name+"/unseen/enqueue", object{"request_id": rand.Text()}))
	s.do(http.MethodDelete, "sessions/"+session, nil)
	sidecar.err = errors.Join(sidecar.err, s.err)
}

// useStoredNames creates and deletes a value, a cluster fence and both kinds of barriers.
func useStoredNames(s *script, name, session string) {
	for _, path := range []string{"data/" + name + "/value", "barriers/" + name + "/barrier"} {
		s.do(http.MethodPut, path, nil)
		s.do(http.MethodDelete, path, nil)
	}
	s.post("fences/"+name+"/check", object{"token": 1})
	s.do(http.MethodDelete, "fences/"+name, nil)
	s.post("double-barriers/"+name+"/double/enter", object{"session": session, "id": session, "count": 1})
	s.post("double-barriers/"+name+"/double/leave", object{"session": session, "id": session})
}

func force(ctx context.Context, member api, name string) error {
	s := script{api: member, ctx: ctx}
	s.post("locks/"+name+"/forced/release", object{"force": true, "reason": name})
	return s.err
}
