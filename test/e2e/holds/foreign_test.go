//go:build linux

package holds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// foreignActions bypass the SDK. They use the program's sessions, tokens and tickets, also those that are out of date.
var foreignActions = []action{
	{"POST /v1/locks/{name}/acquire", locks, 2, acquireOverREST(locks)},
	{"POST /v1/locks/{name}/enqueue", locks, 3, acquireOverREST(locks)},
	{"POST /v1/multilocks/acquire", locks, 1, acquireOverREST(locks)},
	{"POST /v1/semaphores/{name}/acquire", semaphores, 2, acquireOverREST(semaphores)},
	{"POST /v1/semaphores/{name}/enqueue", semaphores, 12, acquireOverREST(semaphores)},
	{"POST /v1/elections/{name}/campaign", elections, 2, acquireOverREST(elections)},
	{"POST /v1/elections/{name}/enqueue", elections, 3, acquireOverREST(elections)},
	{"POST /v1/double-barriers/{name}/enter", barriers, 3, acquireOverREST(barriers)},
	{"nested locks over REST", locks, 2, nest},

	// These must end no hold, or report it.
	{"POST /v1/locks/{name}/downgrade", locks, 2, send(locks, "session", "token")},
	{"POST /v1/elections/{name}/proclaim", elections, 3, send(locks, "session", "token", "value")},
	{"POST /v1/locks/{name}/keepalive", locks, 1, send(locks, "session")},
	{"POST /v1/elections/{name}/keepalive", elections, 1, send(locks, "session")},
	{"POST /v1/semaphores/{name}/keepalive", semaphores, 1, send(semaphores, "session", "token")},
	{"POST /v1/sessions/{id}/keepalive", allRecipes, 1, send(allRecipes)},
	{"PUT /v1/semaphores/{name}", semaphores, 1, send(semaphores, "limit")},
	{"PUT /v1/barriers/{name}", queues, 1, send(queues)},
	{"DELETE /v1/barriers/{name}", allRecipes, 1, send(allRecipes)},
	{"PUT /v1/data/{name}", allRecipes, 1, about(seen(allRecipes), changeData)},
	{"DELETE /v1/data/{name}", allRecipes, 1, about(seen(allRecipes), changeData)},
}

// foreignEndActions bypass the SDK or the sidecar, and may end a hold or a wait.
var foreignEndActions = []action{
	{"POST /v1/locks/{name}/release", locks | elections, 6, about(seen(locks), release)},
	{"POST /v1/multilocks/release", locks, 2, about(seen(locks), release)},
	{"POST /v1/semaphores/{name}/release", semaphores, 20, about(seen(semaphores), release)},
	{"POST /v1/elections/{name}/resign", elections, 6, about(seen(locks), release)},
	{"POST /v1/elections/{name}/handover", elections, 4, about(seen(locks), handOverOverREST)},
	{"POST /v1/double-barriers/{name}/leave", barriers, 3, about(seen(barriers), leaveOverREST)},
	{"DELETE /v1/tickets/{ticket}", queues, 3, about(seen(queues), useTicket)},
	{"GET /v1/tickets/{ticket}", queues, 2, about(seen(queues), useTicket)},
	{"DELETE /v1/sessions/{id}", allRecipes, 1, about(seen(allRecipes), closeSessionOverREST)},
	{"close a session by force", allRecipes, 1, about(seen(allRecipes), closeSessionByForce)},
	{"ZooKeeper delete", allRecipes, 3, about(seen(allRecipes), deleteZnode)},
}

type fields = map[string]any

// seen lists the entries of recipes, in which locks include elections. Sometimes it lists only the holds that the program
// believes in, or only the entries that were waiters, which may hold by now.
func seen(r recipe) func(*sequence) []entry {
	return func(s *sequence) []entry {
		all := where(s.seen, func(e entry) bool { return e.recipe()&r != 0 })
		believed := where(all, func(e entry) bool {
			return slices.ContainsFunc(s.holds, func(h *hold) bool { return h.Token == e.Token && h.err() == nil })
		})
		waiters := where(all, func(e entry) bool { return e.State == waiting })
		switch {
		case len(believed) > 0 && s.chance(35):
			return believed
		case len(waiters) > 0 && s.chance(50):
			return waiters
		}
		return all
	}
}

func (e entry) recipe() recipe {
	switch {
	case strings.HasSuffix(e.Name, "barrier"):
		return barriers
	case strings.HasSuffix(e.Name, "semaphore"):
		return semaphores
	}
	return locks
}

func (e entry) path() string {
	return map[recipe]string{locks: "/v1/locks/", semaphores: "/v1/semaphores/", barriers: "/v1/double-barriers/"}[e.recipe()] + e.Name
}

// A sender sends a request to the route of an action.
type sender func(ctx context.Context, e entry, body fields, answer any) error

// overREST runs a request as the current step. It is repeated until a member answers.
func (s *sequence) overREST(e entry, body fields, do func(context.Context, sender) error) {
	method, pattern, _ := strings.Cut(s.action, " ")
	s.launch(fmt.Sprintf("%s %v", e, body), nil, time.Hour, func(ctx context.Context) error {
		return do(ctx, func(ctx context.Context, e entry, body fields, answer any) error {
			path := strings.NewReplacer("{name}", e.Name, "{id}", e.Session, "{ticket}", e.Ticket).Replace(pattern)
			return s.rest.Do(ctx, method, path, body, 0, answer)
		})
	})
}

func (s *sequence) sendOnly(e entry, body fields) {
	s.overREST(e, body, func(ctx context.Context, send sender) error { return send(ctx, e, body, &struct{}{}) })
}

func send(r recipe, keys ...string) func(*sequence) {
	return about(seen(r), func(s *sequence, e entry) {
		body := fields{"session": e.Session, "token": e.Token, "value": s.text(), "limit": permitLimit}
		maps.DeleteFunc(body, func(key string, _ any) bool { return !slices.Contains(keys, key) })
		s.sendOnly(e, body)
	})
}

// acquireOverREST acquires for a session of the SDK, as the application of a sidecar does.
func acquireOverREST(r recipe) func(*sequence) {
	return func(s *sequence) {
		_, session := s.holder()
		if session.ID() == 0 {
			return
		}
		e := entry{Name: s.name(r), Session: session.ID().String(), overREST: true, returned: true, requestID: s.prefix + s.tag()}
		body := s.acquireFields(r, e)
		names := []string{e.Name}
		if strings.Contains(s.action, "multilocks") {
			names = append(names, s.prefix+"c")
			body["names"] = names
			delete(body, "reentrant")
		}
		e.Metadata, _ = body["metadata"].(map[string]string)
		s.overREST(e, body, func(ctx context.Context, send sender) error {
			answer := struct {
				entry
				Holds []entry
			}{entry: e}
			answer.Metadata = nil // the answer to a reentrant acquire has that of the first one
			if err := send(ctx, e, body, &answer); err != nil {
				return err
			}
			if len(answer.Holds) > 0 {
				answer.Token = answer.Holds[0].Token
			}
			if answer.Metadata == nil {
				answer.Metadata = e.Metadata
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			for _, answer.Name = range names {
				s.unwatched = append(s.unwatched, answer.entry)
				s.see(answer.entry)
			}
			return nil
		})
	}
}

func (s *sequence) acquireFields(r recipe, e entry) fields {
	body := fields{"session": e.Session, "request_id": e.requestID, "attempt": 1}
	switch r {
	case locks:
		body["mode"] = oneOf(s, "write", "write", readMode)
		body["reentrant"] = s.chance(25)
		s.reentrant[e.Name] = s.reentrant[e.Name] || body["reentrant"] == true
	case semaphores:
		body["limit"], body["permits"] = permitLimit, oneOf(s, 1, 2)
	case elections:
		if body["value"] = s.text(); s.chance(50) {
			return body
		}
	default:
		body["count"] = barrierCount
		return body
	}
	body["metadata"], body["owner"], body["reason"] = map[string]string{"step": s.tag()}, oneOf(s, "program", s.text()), s.text()
	return body
}

// releaseUnwatched releases an entry that the SDK does not know.
func (s *sequence) releaseUnwatched(ctx context.Context, e entry) error {
	verb, body := "/release", fields{"session": e.Session}
	switch {
	case e.recipe() == barriers:
		verb, body["id"] = "/leave", e.ID
	case e.requestID != "":
		body["request_id"] = e.requestID
	default:
		body["token"] = e.Token
	}
	s.locked(func() { s.released[e.Name], s.disturbed[e.Name] = true, true })
	return s.rest.Do(ctx, http.MethodPost, e.path()+verb, body, 0, &struct{}{})
}

// release names the entry in one of the ways that a release can.
func release(s *sequence, e entry) {
	body, several := fields{"session": e.Session}, strings.Contains(s.action, "multilocks")
	if s.chance(20) && !several {
		body = fields{"force": true, "reason": s.text()}
	}
	switch {
	case e.requestID != "" && s.chance(30):
		body["request_id"] = e.requestID
	case s.chance(70):
		body["token"] = e.Token
	}
	if several {
		body["names"] = []string{e.Name}
	}
	s.disturbed[e.Name] = true
	s.released[e.Name] = s.released[e.Name] || body["force"] == nil
	target := s.identify(e)
	s.overREST(e, body, func(ctx context.Context, send sender) error {
		var answer entry
		err := send(ctx, e, body, &answer)
		switch {
		case body["request_id"] != nil:
		case body["token"] == nil: // the member has chosen the entry
			target = entry{Name: e.Name, Token: answer.Token}
		case body["force"] != nil, err != nil && s.restarts.Load() != s.calm:
			// A grant of permits or a hand-over replaces a waiter's token. The old one selects nothing in a forced release,
			// or at a member that has restarted since.
			target.Metadata = nil
		}
		return s.checkEnded(ctx, target, err)
	})
}

// identify returns an entry with only the fields by which checkEnded may recognise it. A call that still waits can
// create another entry with the same tag.
func (s *sequence) identify(e entry) entry {
	isTicket := slices.ContainsFunc(s.tickets, func(t *ticket) bool { return t.tag() == e.tag() })
	if !isTicket && !e.overREST || s.proxy.wasReplaced(e) {
		e.Metadata = nil
	}
	return e
}

// isEnded reports whether the result of a release says that the entry is gone.
func isEnded(err error) bool {
	return err == nil || slices.Contains([]string{"not_held", "no_ticket", "hold_lost", "session_lost"}, clustertest.ErrorCode(err))
}

// checkEnded checks the answer to a request that ends an entry, and returns its error. After a success, and after an
// error that says that there is no such entry, the cluster must not have it.
func (s *sequence) checkEnded(ctx context.Context, e entry, answer error) error {
	if !isEnded(answer) {
		return answer
	}
	entries, _ := s.read(ctx, s.rest) // it fails only when the sequence stops
	var counted bool                  // the request may be about one of several acquires of a reentrant hold
	s.locked(func() { counted = s.reentrant[e.Name] })
	for _, x := range entries {
		same := x.Name == e.Name && (x.Token == e.Token || e.tag() != "" && x.tag() == e.tag())
		// A downgrade replaces the ticket.
		newTicket := clustertest.ErrorCode(answer) == "no_ticket" && x.Mode == readMode && e.Mode != readMode
		otherSession := answer != nil && x.Session != e.Session // a default session was replaced during Enqueue
		if same && !counted && !newTicket && !otherSession {
			s.contradict("the request to end %s had the result %v, but the cluster has %s", e, answer, x)
		}
	}
	return answer
}

// candidate returns the token of the nth waiter of a name, or a token that no waiter has.
func (s *sequence) candidate(ctx context.Context, name string, n int) int64 {
	entries, _ := s.read(ctx, s.rest) // without a waiter, the hand-over is rejected, which is a step too
	waiters := where(entries, func(e entry) bool { return e.Name == name && e.State == waiting })
	if len(waiters) == 0 {
		return 1
	}
	return waiters[n%len(waiters)].Token
}

func handOverOverREST(s *sequence, e entry) {
	n := s.random.Int()
	s.released[e.Name], s.disturbed[e.Name] = true, true
	s.overREST(e, nil, func(ctx context.Context, send sender) error {
		body := fields{"session": e.Session, "token": e.Token, "candidate": s.candidate(ctx, e.Name, n)}
		if err := send(ctx, e, body, &struct{}{}); err != nil {
			return err
		}
		return s.checkEnded(ctx, entry{Name: e.Name, Token: e.Token}, nil)
	})
}

func leaveOverREST(s *sequence, e entry) {
	s.disturbed[e.Name] = true
	s.sendOnly(e, fields{"session": e.Session, "id": e.ID})
}

// useTicket sends a request with an entry's ticket. A keepalive returns a ticket of the SDK's session.
func useTicket(s *sequence, e entry) {
	leaves := strings.HasPrefix(s.action, http.MethodDelete)
	if leaves {
		s.released[e.Name], s.disturbed[e.Name] = true, true
	}
	s.overREST(e, nil, func(ctx context.Context, send sender) error {
		borrowed := e.Ticket == ""
		if borrowed {
			session := e.Session
			e = entry{Name: e.Name}
			if err := s.rest.Do(ctx, http.MethodPost, e.path()+"/keepalive", fields{"session": session}, 0, &e); err != nil {
				return err
			}
		}
		s.locked(func() { e = s.identify(e) })
		err := send(ctx, e, nil, &struct{}{})
		switch {
		case leaves:
			return s.checkEnded(ctx, e, err)
		case borrowed && s.app != nil && e.State != held:
			// After a wait with its ticket, the place outlasts a refusal of its request. So the application must give it up.
			s.locked(func() { s.released[e.Name], s.disturbed[e.Name] = true, true })
			return s.rest.Do(ctx, http.MethodDelete, "/v1/tickets/"+e.Ticket, nil, 0, &struct{}{})
		}
		return err
	})
}

func closeSessionOverREST(s *sequence, e entry) {
	s.disturbAll()
	s.sendOnly(e, nil)
}

// closeSessionByForce closes a session as an operator does, so its holds count as lost. The member may be down.
func closeSessionByForce(s *sequence, e entry) {
	s.disturbAll()
	url := oneOf(s, s.cluster.Endpoints()...) + "/v1/sessions/" + e.Session
	s.launch(e.String(), nil, time.Hour, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodDelete, url, nil)
		if err != nil {
			return err
		}
		request.Header.Set("Lockkeeper-Force-Close", "true")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		s.trace.add("        the forced close of %s returns %d", e.Session, response.StatusCode)
		return response.Body.Close()
	})
}

func (s *sequence) disturbAll() {
	for _, name := range []string{"a", "b", "c", "election", "semaphore", "barrier", racedLock, racedSemaphore} {
		s.disturbed[s.prefix+name] = true
	}
}

// znode returns the path of an entry's znode. It fails if the entry has ended.
func (s *sequence) znode(ctx context.Context, e entry) (string, error) {
	if e.recipe() == barriers {
		return "/" + e.Name + "/" + e.ID, nil
	}
	entries, err := s.read(ctx, s.rest)
	for _, x := range entries {
		if x.Name == e.Name && x.Token == e.Token {
			return x.Znode, nil
		}
	}
	return "", cmp.Or(err, errors.New("the entry has ended"))
}

func deleteZnode(s *sequence, e entry) {
	s.disturbed[e.Name] = true
	s.launch(e.String(), nil, time.Hour, func(ctx context.Context) error {
		path, err := s.znode(ctx, e)
		if err != nil {
			return err
		}
		return s.zooKeeper.Delete(path, -1)
	})
}

// changeData uses an entry's znode as data. It writes only with a version, so that it creates no znode.
func changeData(s *sequence, e entry) {
	s.overREST(e, nil, func(ctx context.Context, send sender) error {
		path, err := s.znode(ctx, e)
		if err != nil {
			return err
		}
		return send(ctx, entry{Name: path[1:] + "?version=0"}, nil, &struct{}{})
	})
}
