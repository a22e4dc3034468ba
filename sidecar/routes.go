package sidecar

import (
	"net/http"
	"strings"
)

// An effect says what a route grants or ends.
type effect uint8

const (
	concernsNoHold effect = iota // forwarded as it is, also without an application
	onlyAtMembers                // rejected
	opensSession                 // answered with the application's session
	renewsSession                // forwarded, unless the sidecar has lost that session
	closesSession                // rejected

	// The other effects concern a hold, a waiter or a participant.
	acquires   // grants a hold
	enqueues   // grants a ticket, or a hold
	enters     // adds a participant to a double barrier
	reports    // returns a hold or a waiter of an earlier request
	downgrades // ends the right to write, and returns the hold
	releases   // ends a hold or a wait
	handsOver  // ends a term, and returns the token of the next one
	leaves     // removes a participant, and waits for the others
)

func (e effect) concernsHold() bool { return e >= acquires }
func (e effect) joinsQueue() bool   { return e == acquires || e == enqueues }
func (e effect) begins() bool       { return e.joinsQueue() || e == enters || e == opensSession }
func (e effect) reducesHold() bool  { return e == releases || e == downgrades }
func (e effect) givesUp() bool      { return e == releases || e == handsOver || e == leaves }

// A repetition says whether the sidecar may send a request again after an attempt with an unknown outcome.
type repetition uint8

const (
	never repetition = iota // unless it names one acquire; see proxyRequest.namesOneAcquire
	always
	readOnly // like always, and the outcome is never in doubt
)

// A view says which holders and waiters the response to a read can show.
type view uint8

const (
	showsQueue   view = 1 << iota // those of the lock or election with its name
	showsPermits                  // those of the semaphore with its name
	showsSession                  // those of the session with its id
)

// A route says what the requests with a method and a path mean. In a pattern, a variable such as {name} matches one or more
// path segments.
type route struct {
	method, pattern string
	effect          effect
	kind            Kind // of its holds; a ticket's may also be another: see requestHolds.kindOfHold
	repeat          repetition
	undo            string // the action that undoes it
	shows           view
	onClaims        bool // allowed on the sidecar's own locks and elections, because it neither ends them nor waits for their end
}

const get, post, put, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete

// routes has a row for each route of a member below /v1/. The first row that matches a request counts.
var routes = [...]route{
	{method: post, pattern: "/v1/locks/{name}/acquire", effect: acquires, kind: Lock, repeat: always, undo: "release"},
	{method: post, pattern: "/v1/locks/{name}/enqueue", effect: enqueues, kind: Lock, repeat: always, undo: "release"},
	{method: post, pattern: "/v1/locks/{name}/release", effect: releases, kind: Lock},
	{method: post, pattern: "/v1/locks/{name}/keepalive", effect: reports, kind: Lock, repeat: readOnly, onClaims: true},
	{method: post, pattern: "/v1/locks/{name}/downgrade", effect: downgrades, kind: Lock},
	{method: post, pattern: "/v1/multilocks/acquire", effect: acquires, kind: Lock, repeat: always, undo: "release"},
	{method: post, pattern: "/v1/multilocks/release", effect: releases, kind: Lock},

	{method: post, pattern: "/v1/semaphores/{name}/acquire", effect: acquires, kind: Semaphore, repeat: always, undo: "release"},
	{method: post, pattern: "/v1/semaphores/{name}/enqueue", effect: enqueues, kind: Semaphore, repeat: always, undo: "release"},
	{method: post, pattern: "/v1/semaphores/{name}/release", effect: releases, kind: Semaphore},
	{method: post, pattern: "/v1/semaphores/{name}/keepalive", effect: reports, kind: Semaphore, repeat: readOnly},

	{method: post, pattern: "/v1/elections/{name}/campaign", effect: acquires, kind: Election, repeat: always, undo: "resign"},
	{method: post, pattern: "/v1/elections/{name}/enqueue", effect: enqueues, kind: Election, repeat: always, undo: "resign"},
	{method: post, pattern: "/v1/elections/{name}/proclaim", effect: reports, kind: Election, repeat: always, onClaims: true},
	{method: post, pattern: "/v1/elections/{name}/resign", effect: releases, kind: Election},
	{method: post, pattern: "/v1/elections/{name}/handover", effect: handsOver, kind: Election},
	{method: post, pattern: "/v1/elections/{name}/keepalive", effect: reports, kind: Election, repeat: readOnly, onClaims: true},

	{method: get, pattern: ticketPattern, effect: reports, kind: Lock, repeat: readOnly, onClaims: true},
	{method: del, pattern: ticketPattern, effect: releases, kind: Lock},

	{method: post, pattern: "/v1/double-barriers/{name}/enter", effect: enters, repeat: always, undo: "leave"},
	{method: post, pattern: "/v1/double-barriers/{name}/leave", effect: leaves, repeat: always},

	{method: post, pattern: "/v1/sessions", effect: opensSession},
	{method: post, pattern: "/v1/sessions/{id}/keepalive", effect: renewsSession, repeat: readOnly},
	{method: del, pattern: "/v1/sessions/{id}", effect: closesSession, repeat: always},

	{method: post, pattern: "/v1/barriers/{name}/wait", repeat: readOnly},
	{method: post, pattern: "/v1/fences/{name}/check", repeat: always},
	{method: put, pattern: "/v1/semaphores/{name}"},
	{method: del, pattern: "/v1/fences/{name}"},
	{method: put, pattern: "/v1/barriers/{name}"},
	{method: del, pattern: "/v1/barriers/{name}"},
	{method: put, pattern: "/v1/data/{name}"},
	{method: del, pattern: "/v1/data/{name}"},
	{method: del, pattern: "/v1/stored/{name}"},
	{method: post, pattern: "/v1/prune"},
	{method: post, pattern: "/v1/login"},
	{method: del, pattern: "/v1/login"},

	{method: get, pattern: "/v1/sessions", repeat: readOnly},
	{method: get, pattern: "/v1/sessions/{id}/holds", repeat: readOnly, shows: showsSession},
	{method: get, pattern: "/v1/sessions/{id}", repeat: readOnly, shows: showsSession},
	{method: get, pattern: "/v1/locks", repeat: readOnly},
	{method: get, pattern: "/v1/locks/{name}/blockers", repeat: readOnly, shows: showsQueue},
	{method: get, pattern: "/v1/locks/{name}", repeat: readOnly, shows: showsQueue},
	{method: get, pattern: "/v1/semaphores", repeat: readOnly},
	{method: get, pattern: "/v1/semaphores/{name}", repeat: readOnly, shows: showsPermits},
	{method: get, pattern: "/v1/elections", repeat: readOnly},
	{method: get, pattern: "/v1/elections/{name}/observe", repeat: readOnly, shows: showsQueue},
	{method: get, pattern: "/v1/elections/{name}", repeat: readOnly, shows: showsQueue},
	{method: get, pattern: "/v1/fences", repeat: readOnly},
	{method: get, pattern: "/v1/fences/{name}", repeat: readOnly},
	{method: get, pattern: "/v1/barriers", repeat: readOnly},
	{method: get, pattern: "/v1/barriers/{name}", repeat: readOnly},
	{method: get, pattern: "/v1/double-barriers", repeat: readOnly},
	{method: get, pattern: "/v1/double-barriers/{name}", repeat: readOnly},
	{method: get, pattern: "/v1/data/{name}", repeat: readOnly},
	{method: get, pattern: "/v1/history/{name}", repeat: readOnly, shows: showsQueue | showsPermits},
	{method: get, pattern: "/v1/names", repeat: readOnly},
	{method: get, pattern: "/v1/jobs", repeat: readOnly},
	{method: get, pattern: "/v1/deadlocks", repeat: readOnly},
	{method: get, pattern: "/v1/stored", repeat: readOnly},
	{method: get, pattern: "/v1/prune", repeat: readOnly},
	{method: get, pattern: "/v1/events", repeat: readOnly},
	{method: get, pattern: "/v1/status", repeat: readOnly},
	{method: get, pattern: "/v1/notices", repeat: readOnly},
	{method: get, pattern: "/v1/whoami", repeat: readOnly},

	{method: get, pattern: "/v1/stream", effect: onlyAtMembers},
	{method: get, pattern: "/v1/snapshot", effect: onlyAtMembers},
	{method: post, pattern: "/v1/defrag", effect: onlyAtMembers},
	{method: get, pattern: "/v1/diagnosis", effect: onlyAtMembers},
	{method: get, pattern: "/v1/members", effect: onlyAtMembers},
	{method: post, pattern: "/v1/members", effect: onlyAtMembers},
	{method: del, pattern: "/v1/members/{id}", effect: onlyAtMembers},
	{method: post, pattern: "/v1/members/{id}/promote", effect: onlyAtMembers},
	{method: post, pattern: "/v1/members/{id}/lead", effect: onlyAtMembers},
	{method: get, pattern: "/v1/accounts", effect: onlyAtMembers},
	{method: get, pattern: "/v1/accounts/{id}", effect: onlyAtMembers},
	{method: put, pattern: "/v1/accounts/{id}", effect: onlyAtMembers},
	{method: del, pattern: "/v1/accounts/{id}", effect: onlyAtMembers},
	{method: post, pattern: "/v1/accounts/{id}/secrets", effect: onlyAtMembers},
}

const ticketPattern = "/v1/tickets/{ticket}"

// findRoute returns the route of a request with a decoded path, and the value of the pattern's variable. HEAD counts as GET.
func findRoute(method, path string) (found route, variable string) {
	if method == http.MethodHead {
		method = get
	}
	for _, r := range &routes {
		if r.method != method {
			continue
		}
		prefix, rest, hasVariable := strings.Cut(r.pattern, "{")
		_, suffix, _ := strings.Cut(rest, "}")
		variable, begins := strings.CutPrefix(path, prefix)
		variable, ends := strings.CutSuffix(variable, suffix)
		if begins && ends && (hasVariable || variable == "") {
			return r, variable
		}
	}
	return unknownRoute(method, path), ""
}

// unknownRoute returns the route of a request without a row: a mistake, or a route of a later version. Beside the routes that
// concern holds it gets the session, and beside those for members it is rejected.
func unknownRoute(method, path string) route {
	for _, r := range &routes {
		switch {
		case collectionOf(r.pattern) != collectionOf(path):
		case r.effect == onlyAtMembers:
			return route{effect: onlyAtMembers}
		case r.effect.concernsHold() && r.method == method && method == post:
			return route{effect: reports, kind: r.kind}
		}
	}
	if method == get {
		return route{repeat: readOnly}
	}
	return route{}
}

// readablePath returns the path that reads a lock or a semaphore. A name that ends like an action needs a slash.
func readablePath(path string) string {
	for _, method := range []string{get, post} {
		if r, _ := findRoute(method, path); strings.Contains(r.pattern, "}/") {
			return path + "/"
		}
	}
	return path
}

// collectionOf returns the segment of a path after /v1/, such as "locks".
func collectionOf(path string) string {
	collection, _, _ := strings.Cut(strings.TrimPrefix(path, "/v1/"), "/")
	return collection
}
