package sidecar

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/ledger"
)

// A proxyRequest is a request that the sidecar sends to a member: one of the application, or one of its own.
type proxyRequest struct {
	method, path string
	header       http.Header
	params

	onEvents func(restframe.Response) error // see restframe.Request

	route   route
	ticket  ticket // of a request to /v1/tickets/…
	session string // the application's, if the request may concern one of its holds

	arrived      time.Time       // at the sidecar; zero for its own requests
	limits       []holdLimit     // of the holds in its response
	maxHold      time.Duration   // see takeMaxHold; 0: no limit
	freeSlot     func()          // stops counting it for Limits.MaxRequests; nil: it does not count
	namesSession bool            // the application has sent the field session
	inLedger     *ledger.Request // nil unless the answer may return a contender of the sidecar's live session

	// copies counts the requests in progress that have the application's request_id, including this one. It is nil without such an id.
	copies *atomic.Int32

	// names are the names that the request concerns. For a ticket, these are the name of its queue and the name above it,
	// because a semaphore's queue is below its name.
	names []string

	// namesOneAcquire says that the request is a release or a downgrade that has no further effect if it arrives twice. Any
	// other could end a hold that the application still uses: the next one, or an outer acquire of a reentrant one.
	namesOneAcquire bool

	id string // of an undo request: the id of the request to undo

	// undo releases the hold that this request acquires. The sidecar sends it if the application disconnects or
	// the request fails. It is nil if the request acquires nothing or is invalid, or if the application has chosen
	// the request_id and can therefore repeat the request; see abandoned.go.
	undo *proxyRequest

	// attemptFields is nil unless the sidecar numbers the attempts of this request. It has further fields that go
	// with the number. attempts counts how often the request was sent.
	attemptFields map[string]any
	attempts      int

	waitEnd  time.Time // when its wait ends, counted from its first attempt
	retryEnd time.Time // after which sendToMembers begins no further attempt
	inDoubt  bool      // an attempt may have taken effect without an answer
}

// newRequest returns a request with its route. It has no parameters until parse is called.
func newRequest(method string, target *url.URL) *proxyRequest {
	found, variable := findRoute(method, target.Path)
	p := &proxyRequest{method: method, path: target.EscapedPath(), route: found}
	if found.pattern == ticketPattern {
		p.ticket = ticket(variable)
		queue := strings.TrimPrefix(path.Dir(p.ticket.znode()), "/")
		p.names = []string{queue, path.Dir(queue)}
	} else if variable != "" {
		p.names = []string{variable}
	}
	if found.effect.concernsHold() {
		p.path = (&url.URL{Path: target.Path}).EscapedPath() // the slash before the action may be encoded
		p.method = cmp.Or(found.method, method)              // the answer to HEAD would hide the hold
	}
	return p
}

// newRead returns a GET request of the sidecar itself. path is not encoded.
func newRead(path, query string) *proxyRequest {
	p := newRequest(get, &url.URL{Path: path})
	p.parse(query, nil)
	return p
}

// parse reads the request's parameters.
func (p *proxyRequest) parse(query string, body []byte) {
	if p.method != post { // the body may be raw data, and has no field that concerns the sidecar
		p.params = parseParams(query, nil)
		p.body = body
		return
	}
	if emptyBody.Match(body) {
		body = nil
	}
	p.params = parseParams(query, body)
	for _, id := range []string{"request_id", "id"} {
		if p.route.effect.concernsHold() && p.text(id) == "" { // members take an empty id for none
			p.remove(id)
		}
	}
	if string(p.field("labels").raw) == "null" { // means absent, so sessionField must not find it
		p.remove("labels")
	}
	p.namesSession = p.has("session")
	if p.names == nil {
		p.names = p.parseNames()
	}
}

// withAction returns the request's path with another last segment.
func (p *proxyRequest) withAction(action string) string {
	dir, _ := path.Split(p.path)
	return dir + action
}

// repeatable reports whether it is safe to send the request twice.
func (p *proxyRequest) repeatable() bool { return p.route.repeat != never || p.namesOneAcquire }

// changesNothing reports whether the request is a read, a keepalive or a wait, whose outcome is never in doubt.
func (p *proxyRequest) changesNothing() bool { return p.route.repeat == readOnly }

// isKeepAlive reports whether the request only renews a hold or a session, without a wait.
func (p *proxyRequest) isKeepAlive() bool {
	return p.route.effect == renewsSession || p.route.effect == reports && p.changesNothing() && p.wait() == 0
}

// rank returns the request's rank. Keepalives and releases pass other requests, at the sidecar's limit of requests and on the stream.
func (p *proxyRequest) rank() restframe.Rank {
	switch e := p.route.effect; {
	case p.isKeepAlive():
		return restframe.RankKeepAlive
	case p.method == del, e.reducesHold(), e == handsOver:
		return restframe.RankRelease
	}
	return restframe.RankOther
}

// isForced reports whether the request is a forced release.
func (p *proxyRequest) isForced() bool { return p.isTrue("force") }

// namedSession returns the session that the request or its ticket names, or "".
func (p *proxyRequest) namedSession() string {
	return cmp.Or(p.ticket.part(ticketSession), p.text("session"))
}

// namesNoHold reports whether the request is a release or a downgrade that does not select one of its session's holds.
func (p *proxyRequest) namesNoHold() bool {
	selects := p.ticket != "" || p.isForced() || p.has("token") || p.has("request_id")
	return p.route.effect.reducesHold() && !p.invalid && !selects
}

// addDefaults adds the parameters that the application has left out: the session; for an acquisition the
// owner and a request_id, so that it can be repeated.
//
// Requests with neither an owner nor a session may come from several threads. A member cannot tell the threads apart.
// If one thread waits for a lock that another holds, the member would reject the request as a deadlock. So addDefaults
// asks the member to report deadlocks instead of rejecting requests, as the SDK does.
func (p *proxyRequest) addDefaults(owner string) {
	if p.invalid || p.method != post || p.isForced() { // a ticket names its session, and a forced release may concern any
		return
	}
	anonymous := !p.has("owner") && !p.namesSession
	p.add("session", p.session)
	switch {
	case p.route.effect.joinsQueue():
		p.add("owner", owner)
		if anonymous && p.route.kind != Semaphore { // waits for permits never count as deadlocks
			p.add("deadlock", "report")
		}
		if !p.has("request_id") {
			p.attemptFields = map[string]any{}
			p.generateID("request_id")
		}
	case p.route.effect == enters:
		p.add("owner", owner)
		if !p.has("request_id") {
			p.attemptFields = map[string]any{"request_id": rand.Text()}
			p.generateID("id")
		}
	}
}

// generateID adds a unique id as the field idField, unless the request has one. It then sets the request that undoes this
// one, which selects the hold or the participant by that id.
func (p *proxyRequest) generateID(idField string) {
	id := rand.Text()
	added := p.add(idField, id)
	if !added || len(p.names) == 0 {
		return
	}
	undoPath, _ := url.PathUnescape(p.withAction(p.route.undo)) // newRequest has encoded it
	p.undo = newUndo(undoPath, p.text("session"), idField, id)  // the application may name its own session
	p.undo.session = p.session
	if p.undo.names == nil {
		p.undo.names = p.names
		p.undo.add("names", p.names)
	}
}

// newUndo returns the request that undoes a session's request with that id. path is not encoded.
func newUndo(path, session, idField, id string) *proxyRequest {
	p := newRequest(post, &url.URL{Path: path})
	p.body, p.session, p.id, p.namesOneAcquire = []byte("{}"), session, id, p.route.effect == releases
	p.add("session", session)
	p.add(idField, id)
	return p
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

// A retry waits for at least minRetryWait, because the end of a wait removes the waiter. waitSlack leaves a first attempt
// as it is.
const (
	minRetryWait = time.Second
	waitSlack    = 100 * time.Millisecond
)

// shortenWait lowers the wait of an attempt to the time that the earlier attempts have left.
func (p *proxyRequest) shortenWait() {
	rest := max(time.Until(p.waitEnd)+waitSlack, minRetryWait)
	if rest < p.wait() && p.text("wait") != "forever" {
		p.remove("wait")
		p.add("wait", rest.Truncate(time.Millisecond).String())
	}
}

// sessionField returns "ttl" or "labels" if the request has that field and names no session, and otherwise "".
// These fields only make sense for a new session.
func (p *proxyRequest) sessionField() string {
	for _, field := range []string{"ttl", "labels"} {
		if p.has(field) && p.namedSession() == "" {
			return field
		}
	}
	return ""
}

// conflictingClaim returns the first of the sidecar's claims that the request would acquire or release, or
// "". Forced requests are allowed, as for every client.
func (p *proxyRequest) conflictingClaim(claimed func(name string) bool) string {
	isQueue := p.route.kind == Lock || p.route.kind == Election // elections and locks share their names
	if !isQueue || p.route.onClaims || p.isForced() {
		return ""
	}
	names := p.names
	if p.ticket != "" {
		names = names[:1] // a semaphore may have the name of a claim
	}
	if i := slices.IndexFunc(names, claimed); i >= 0 {
		return names[i]
	}
	return ""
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
