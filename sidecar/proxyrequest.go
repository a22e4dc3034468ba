package sidecar

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

// A proxyRequest is a request of the application that the sidecar forwards to a member.
type proxyRequest struct {
	method, path string
	query        string
	header       http.Header
	body         []byte
	session      string // the application's, if the request may concern one of its holds
	repeatable   bool   // it is safe to send the request twice
	kind         Kind   // see kindOf
	ticket       ticket // of a request to /v1/tickets/…

	id string // of an undo request: the id that the sidecar has chosen for the request to undo

	// undo releases the hold that this request acquires. The sidecar sends it if the application disconnects or
	// the request fails. It is nil if the request acquires nothing or is invalid, or if the application has chosen
	// the request_id and can therefore repeat the request.
	undo *proxyRequest

	// attemptFields is nil unless the sidecar numbers the attempts of this request. It has further fields that only
	// members with that feature accept. attempts counts how often the request was sent.
	attemptFields map[string]any
	attempts      int

	received time.Time // when sendToMembers got the request
	overdue  int       // number of attempts that have ended with errOverdue
	inDoubt  bool      // an attempt may have taken effect without an answer
}

// sessionRoutes are the prefixes of the paths that use a session, with the kind of the holds that they
// acquire, or "".
var sessionRoutes = []struct {
	prefix string
	kind   Kind
}{
	{"/v1/locks/", Lock},
	{"/v1/multilocks/", Lock},
	{"/v1/semaphores/", Semaphore},
	{"/v1/elections/", Election},
	{"/v1/double-barriers/", ""},
	{"/v1/tickets/", Lock}, // or an election: see requestHolds.kindOfHold
}

// memberOnlyPaths are the prefixes of the paths that the sidecar rejects instead of forwarding them. For
// /v1/sessions, it rejects only DELETE.
var memberOnlyPaths = []string{"/v1/stream", "/v1/members", "/v1/snapshot", "/v1/defrag", "/v1/diagnosis", "/v1/sessions", "/v1/accounts"}

// kindOf returns the kind of the holds that a request may acquire or release, or "". usesSession reports
// whether the request needs the application's session as a parameter. Requests to /v1/tickets/… do not: the
// ticket names the session. But the response may report a new hold.
func kindOf(method, path string) (kind Kind, usesSession bool) {
	for _, route := range sessionRoutes {
		if strings.HasPrefix(path, route.prefix) && (method == http.MethodPost || route.prefix == "/v1/tickets/") {
			return route.kind, method == http.MethodPost
		}
	}
	return "", false
}

// Actions are the last segment of a request's path. acquireActions have the parameters request_id and owner,
// releaseActions end or weaken a hold and have its token, and repeatableActions are safe to repeat without a request_id.
// unorderedActions are those of them whose order does not matter.
var (
	acquireActions    = []string{"acquire", "enqueue", "campaign"}
	releaseActions    = []string{"release", "resign", "downgrade"}
	repeatableActions = []string{"keepalive", "proclaim", "enter", "leave", "wait", "check"}
	unorderedActions  = []string{"keepalive", "wait", "check"}
)

// actionOf returns the last segment of a path.
func actionOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// normalize prepares a request that may concern a hold. It replaces spellings that members accept, but that would hide the
// action, the hold or the lack of an id from the sidecar.
func (p *proxyRequest) normalize(decodedPath string, kind Kind) {
	p.kind, p.path = kind, (&url.URL{Path: decodedPath}).EscapedPath()
	if text, ok := strings.CutPrefix(decodedPath, "/v1/tickets/"); ok {
		p.ticket = ticket(text)
	}
	if p.method == http.MethodHead {
		p.method, p.repeatable = http.MethodGet, true // net/http leaves out the response's body
	}
	if q, err := url.ParseQuery(p.query); err == nil && slices.Equal(q["request_id"], []string{""}) {
		q.Del("request_id")
		p.query = q.Encode()
	}
	var given map[string]json.RawMessage
	if json.Unmarshal(p.body, &given) == nil && string(given["request_id"]) == `""` {
		delete(given, "request_id")
		p.body, _ = json.Marshal(given) // it came as JSON
	}
}

// givesUp reports whether a request that uses a session ends a hold, a wait or a participation, and so grants nothing.
func (p *proxyRequest) givesUp() bool {
	return p.method == http.MethodDelete || slices.Contains([]string{"release", "resign", "handover", "leave"}, actionOf(p.path))
}

// changesNothing reports whether the request is a read, a keepalive or a wait, whose outcome is never in doubt.
func (p *proxyRequest) changesNothing() bool {
	action := actionOf(p.path)
	return p.method == http.MethodGet || p.method == http.MethodPost && (action == "keepalive" || action == "wait")
}

// isForced reports whether the request is a forced release.
func (p *proxyRequest) isForced() bool {
	var given struct{ Force bool }
	_ = json.Unmarshal(p.body, &given) // the member reports invalid JSON
	return given.Force || p.text("force") == "true"
}

// A ticket has these parts, separated by dots: a token, the path of its znode in Base64, its session, and for a reentrant
// acquire its entry.
type ticket string

const (
	ticketPath    = 1
	ticketSession = 2
	ticketEntry   = 3
)

// part returns a part of the ticket, or "".
func (t ticket) part(i int) string {
	if parts := strings.Split(string(t), "."); i < len(parts) {
		return parts[i]
	}
	return ""
}

func (t ticket) withoutEntry() ticket {
	return ticket(strings.TrimSuffix(string(t), "."+t.part(ticketEntry)))
}

func (t ticket) znode() string {
	decoded, _ := base64.RawURLEncoding.DecodeString(t.part(ticketPath)) // the member reports an invalid ticket
	return string(decoded)
}

// namedSession returns the session that the request or its ticket names, or "".
func (p *proxyRequest) namedSession() string {
	return cmp.Or(p.ticket.part(ticketSession), p.text("session"))
}

// names returns the names that a request with a session concerns. For a ticket, these are the name of its
// queue and the name above it, because a semaphore's queue is below its name.
func (p *proxyRequest) names() []string {
	if p.ticket != "" {
		queue := strings.TrimPrefix(path.Dir(p.ticket.znode()), "/")
		return []string{queue, path.Dir(queue)}
	}
	decoded, _ := url.PathUnescape(p.path) // net/http has checked it
	if _, name, ok := strings.Cut(strings.TrimPrefix(path.Dir(decoded), "/v1/"), "/"); ok {
		return []string{name}
	}
	var given struct{ Names []string }
	_ = json.Unmarshal(p.body, &given) // the member reports invalid JSON
	return given.Names
}

// addDefaults adds the parameters that the application has left out: the session; for an acquisition the
// owner and a request_id, so that it can be repeated; for a release the token, if there is only one hold with
// that name. A body that is not a JSON object stays unchanged, for the member to reject.
//
// Requests with neither an owner nor a session may come from several threads. A member cannot tell the threads apart.
// If one thread waits for a lock that another holds, the member would reject the request as a deadlock. So addDefaults
// asks the member to report deadlocks instead of rejecting requests, as the SDK does.
func (p *proxyRequest) addDefaults(path, session, owner string, tokenOf func(name string) int64) {
	dir, action := path[:strings.LastIndexByte(path, '/')], actionOf(path)
	acquires := slices.Contains(acquireActions, action)
	p.repeatable = p.repeatable || acquires
	add := map[string]any{"session": session}
	switch {
	case acquires:
		add["request_id"], add["owner"] = rand.Text(), owner
		if !strings.HasPrefix(path, "/v1/semaphores/") { // waits for permits never count as deadlocks
			add["deadlock"] = "report"
		}
	case action == "enter":
		add["owner"] = owner
		if !p.has("request_id") {
			add["id"] = rand.Text()
		}
	case slices.Contains(releaseActions, action) && !p.has("token") && !p.has("request_id") &&
		cmp.Or(p.namedSession(), session) == session:
		if _, name, ok := strings.Cut(strings.TrimPrefix(dir, "/v1/"), "/"); ok {
			if token := tokenOf(name); token != 0 {
				add["token"] = token
			}
		}
	}
	switch {
	case len(p.body) == 0:
		p.addToQuery(add)
	case p.query == "":
		p.addToBody(add)
	default:
		return // a member rejects requests with both a body and a query
	}
	if id, generated := add["request_id"]; generated {
		p.prepareUndo("request_id", id, add["names"])
		p.attemptFields = map[string]any{}
	}
	if id, generated := add["id"]; generated {
		p.prepareUndo("id", id, nil)
	}
	if action == "enter" && !p.has("request_id") {
		p.attemptFields = map[string]any{"request_id": rand.Text()}
	}
}

// namesOneAcquire reports whether the request is a release that has no further effect if it arrives twice. Any other
// release could end a hold that the application still uses: the next one, or an outer acquire of a reentrant one.
// reentrant says whether the application has used reentrant locks.
func (p *proxyRequest) namesOneAcquire(reentrant bool) bool {
	isRelease := slices.Contains(releaseActions, actionOf(p.path))
	return p.ticket != "" && p.method == http.MethodDelete || isRelease && (p.has("request_id") || p.has("token") && !reentrant)
}

// mayArriveLate reports whether a copy of the request does no harm even after the application's next request. A late
// proclaim would undo a later one, and a late acquire without a number would take its lock again.
func (p *proxyRequest) mayArriveLate() bool {
	action := actionOf(p.path)
	harmless := p.method == http.MethodGet || slices.Contains(releaseActions, action) || slices.Contains(unorderedActions, action)
	return p.repeatable && (harmless || p.attemptFields != nil && p.has("attempt"))
}

// has reports whether the request's body or query has a field.
func (p *proxyRequest) has(field string) bool {
	var given map[string]json.RawMessage
	_ = json.Unmarshal(p.body, &given) // the member reports invalid JSON
	q, _ := url.ParseQuery(p.query)
	return given[field] != nil || q.Has(field)
}

// text returns a field of the request's query or body, or "" if it is missing or no string.
func (p *proxyRequest) text(field string) string {
	if q, err := url.ParseQuery(p.query); err == nil && q.Has(field) {
		return q.Get(field)
	}
	var given map[string]any
	_ = json.Unmarshal(p.body, &given) // the member reports invalid JSON
	text, _ := given[field].(string)
	return text
}

// addToQuery adds the missing parameters to the query. It deletes from add those that were already there.
func (p *proxyRequest) addToQuery(add map[string]any) {
	q, err := url.ParseQuery(p.query)
	if err != nil {
		clear(add) // the member reports the error
		return
	}
	dropConflicting(add, q.Get("force") == "true", q.Has)
	for key, value := range add {
		if q.Has(key) {
			delete(add, key)
			continue
		}
		q.Set(key, fmt.Sprint(value))
	}
	p.query = q.Encode()
}

// addToBody adds the missing parameters at the start of the body. The application's fields stay unchanged, for the
// member to check. addToBody deletes from add the parameters that the body had already.
func (p *proxyRequest) addToBody(add map[string]any) {
	var given map[string]json.RawMessage
	if json.Unmarshal(p.body, &given) != nil || given == nil {
		clear(add)
		return
	}
	dropConflicting(add, string(given["force"]) == "true", func(field string) bool {
		_, there := given[field]
		return there
	})
	var front []byte
	for key, value := range add {
		if _, there := given[key]; there {
			delete(add, key)
			continue
		}
		text, _ := json.Marshal(value) // only strings and numbers
		front = fmt.Appendf(front, "%q:%s,", key, text)
	}
	inner := bytes.TrimSpace(bytes.TrimPrefix(bytes.TrimSpace(p.body), []byte("{")))
	if len(front) > 0 && bytes.Equal(inner, []byte("}")) {
		front = front[:len(front)-1]
	}
	p.body = append(append([]byte("{"), front...), inner...)
	if names, several := given["names"]; several { // addDefaults passes them to prepareUndo
		add["names"] = names
	}
}

// waitForever is the members' default limit of a wait.
const waitForever = time.Hour

// wait returns how long the request asks to wait, for example for a lock.
func (p *proxyRequest) wait() time.Duration {
	wait := p.text("wait")
	if wait == "forever" {
		return waitForever
	}
	d, _ := time.ParseDuration(wait)
	return d
}

// sessionField returns "ttl" or "labels" if the request has that field and names no session, and otherwise "".
// These fields only make sense for a new session.
func (p *proxyRequest) sessionField() string {
	for _, field := range []string{"ttl", "labels"} {
		if p.has(field) && !p.has("session") {
			return field
		}
	}
	return ""
}

// dropConflicting deletes the parameters from add that conflict with the application's own. has reports whether
// the application has sent a parameter.
func dropConflicting(add map[string]any, forced bool, has func(field string) bool) {
	if forced {
		clear(add) // a forced release may concern any session
	}
	if has("owner") || has("session") {
		delete(add, "deadlock") // the application tells its threads apart
	}
}

// prepareUndo sets the request that undoes this one. That request selects the hold or the participant by the
// generated id, which is unique, in the field idField. names are the lock names of a request to /v1/multilocks.
func (p *proxyRequest) prepareUndo(idField string, id, names any) {
	dir := p.path[:strings.LastIndexByte(p.path, '/')]
	action := "/release"
	switch {
	case strings.HasPrefix(dir, "/v1/elections/"):
		action = "/resign"
	case strings.HasPrefix(dir, "/v1/double-barriers/"):
		action = "/leave"
	}
	fields := map[string]any{"session": p.text("session"), idField: id} // the application may name its own session
	if dir == "/v1/multilocks" {
		if names == nil {
			return // invalid: a member accepts names only in the body
		}
		fields["names"] = names
	}
	body, err := json.Marshal(fields)
	if err != nil {
		return // cannot happen: names came as JSON
	}
	p.undo = &proxyRequest{method: p.method, path: dir + action, body: body, session: p.session, repeatable: true, id: fmt.Sprint(id)}
}

// allowedOnClaims are the actions that requests may use on the sidecar's own locks and elections (claims).
// All others could end the claim or wait for its end. Forced requests are allowed too, as for every client.
var allowedOnClaims = []string{"keepalive", "proclaim"}

// conflictingClaim returns the first of the sidecar's claims that the request would acquire or release, or
// "".
func (p *proxyRequest) conflictingClaim(claimed func(name string) bool) string {
	isQueue := p.kind == Lock || p.kind == Election // elections and locks share their names
	changes := p.method == http.MethodDelete || p.method == http.MethodPost && !slices.Contains(allowedOnClaims, actionOf(p.path))
	if !isQueue || !changes || p.isForced() {
		return ""
	}
	names := p.names()
	if p.ticket != "" {
		names = names[:1] // a semaphore may have the name of a claim
	}
	if i := slices.IndexFunc(names, claimed); i >= 0 {
		return names[i]
	}
	return ""
}
