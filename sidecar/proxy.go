package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// serveV1 forwards a REST request to a member. Requests that need a session get the session of the
// application's current run. A run begins when the sidecar detects the application, and ends when the application
// is gone.
func (s *sidecar) serveV1(w http.ResponseWriter, r *http.Request) {
	p := newRequest(r.Method, r.URL)
	p.arrived = time.Now()
	if p.ticket != "" {
		p.parse(r.URL.RawQuery, nil) // its wait decides whether it is a keepalive
	}
	slots := s.requestSlots
	if p.rank() != restframe.RankOther {
		slots = s.releaseSlots
	}
	select {
	case slots <- struct{}{}:
		p.freeSlot = sync.OnceFunc(func() { <-slots })
		defer p.freeSlot()
	default:
		refuse(w, http.StatusTooManyRequests, "too_many_requests", "the sidecar is handling too many requests", "try again in a second; the limit is --max-requests")
		return
	}
	switch p.route.effect {
	case closesSession:
		refuse(w, http.StatusNotFound, "not_here", "sidecars do not close sessions", "release each hold by its token, because all threads share the sidecar's session; close a session of your own at a member")
		return
	case onlyAtMembers:
		refuse(w, http.StatusNotFound, "not_here", "sidecars do not forward "+r.Method+" "+r.URL.Path, "send the request to a member")
		return
	case opensSession:
		s.serveSession(w, r)
		return
	case renewsSession:
		if err := s.checkRenewal(r.Context(), cmp.Or(p.names...)); err != nil {
			s.refuseUnanswered(w, err)
			return
		}
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, int64(s.cfg.Limits.MaxBodyBytes)))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		refuse(w, http.StatusRequestEntityTooLarge, "body_too_large", err.Error(), "send a smaller body; the limit is --max-body-bytes")
		return
	}
	if err != nil {
		refuseField(w, "body", "cannot be read: "+err.Error(), "send the whole body")
		return
	}
	p.header = r.Header
	p.parse(r.URL.RawQuery, body)
	if p.excess != nil {
		s.refuseUnanswered(w, p.excess)
		return
	}
	if !p.route.effect.concernsHold() {
		if err := s.beforeRead(r.Context(), p); err != nil {
			s.refuseUnanswered(w, err)
			return
		}
		s.forward(r.Context(), w, p)
		return
	}
	if name := p.conflictingClaim(s.isClaimed); name != "" {
		refuse(w, http.StatusConflict, "claimed", fmt.Sprintf("the sidecar itself holds or waits for %q", name), "use GET /leader or GET /held, or remove the name from the sidecar's locks and elections")
		return
	}
	if field := p.sessionField(); field != "" {
		refuseField(w, field, "applies only to a new session, but the request uses the application's session", "remove it, and set --ttl and --labels of the sidecar; to end a hold after a fixed time, give max_hold, and stop the work by then")
		return
	}
	run := s.joinAppRun(r.Context(), p.route.effect)
	if run == nil {
		s.refuseAppAbsent(w)
		return
	}
	defer run.wg.Done()
	run.serve(w, r, p)
}

// serve forwards a request that may concern a hold.
func (run *appRun) serve(w http.ResponseWriter, r *http.Request, p *proxyRequest) {
	s, lifetime := run.sidecar, run.ctx
	if id := p.namedSession(); p.route.effect.givesUp() || p.isKeepAlive() && id != "" && !run.hasSession(id) {
		lifetime = run.releasing // an application that has recovered must be able to renew its own sessions
	}
	if p.route.effect.givesUp() && p.route.effect != leaves { // a leave waits for the other participants
		defer run.releaseCallers.add()()
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	defer context.AfterFunc(lifetime, func() { cancel(context.Cause(lifetime)) })()
	session, err := s.openSession(ctx, run)
	if err = cmp.Or(context.Cause(lifetime), err); err != nil {
		s.refuseUnanswered(w, err)
		return
	}
	p.session = session.ID().String()
	if err := p.takeMaxHold(run.holds.hasRoom); err != nil {
		s.refuseUnanswered(w, err)
		return
	}
	if p.namesNoHold() && s.sessions.has(cmp.Or(p.namedSession(), p.session)) {
		refuseField(w, "token", "is missing, so the request could end the hold of another thread", "send the token or request_id of the acquire")
		return
	}
	defer run.copies.add(p)()
	p.addDefaults(s.upstream.client.Load().Owner())
	if run.holds.cutsGrace(p) { // the sidecar releases the hold after the grace
		s.refuseUnanswered(w, errMaxHold)
		return
	}
	if run.holds.waitsForGrace(p) {
		p.add("deadlock", "report")
	}
	if p.route.effect.reducesHold() {
		p.namesOneAcquire = p.ticket != "" || p.has("request_id") || run.holds.tokenNamesOneAcquire(p)
	}
	var live *sdk.Session
	if p.route.effect.givesUp() { // a former session may still have the hold
		live, _ = s.sessions.find(p.namedSession())
	} else {
		live, err = s.findSession(ctx, p.namedSession(), false)
	}
	unresolved := false
	if l := run.holds.ledger.Load(); l.session == live && !p.route.effect.givesUp() && p.route.kind != "" {
		end := run.beginInLedger(l, p)
		defer func() { end(unresolved) }()
	}
	if live != nil && p.undo == nil && (p.inLedger != nil || !p.namesOneAcquire) { // it could get a hold that is being released
		err = run.holds.awaitReleases(ctx, p.names)
	}
	switch {
	case err != nil:
		s.refuseUnanswered(w, err)
	case p.route.effect.givesUp():
		run.forwardRelease(ctx, w, p)
	case p.undo != nil && run.holds.numReleases() > s.cfg.Limits.MaxRequests: // it could become one more
		refuse(w, http.StatusTooManyRequests, "too_many_requests", "the sidecar still repeats too many releases",
			"check that its members answer, and try again")
	default:
		if live != nil { // a wait ends with the session, even if the cluster still has it
			defer context.AfterFunc(live.Context(), func() { cancel(cmp.Or(context.Cause(lifetime), errSessionLost)) })()
		}
		unresolved = run.forwardGrant(ctx, w, p)
	}
}

// isClaimed reports whether the sidecar itself holds or waits for a lock or an election of that name.
func (s *sidecar) isClaimed(name string) bool { return s.findClaim(name) != nil }

// findClaim returns the claim with that name, or nil.
func (s *sidecar) findClaim(name string) *claim {
	if i := slices.IndexFunc(s.claims, func(c *claim) bool { return c.Name == name }); i >= 0 {
		return s.claims[i]
	}
	return nil
}

// openSession returns the run's session. It waits for a member for up to --retry-timeout, or until the run ends.
func (s *sidecar) openSession(ctx context.Context, run *appRun) (*sdk.Session, error) {
	if session := run.currentSession(); session != nil {
		return session, nil // also if the caller has left: its release still counts
	}
	if run.ctx.Err() == nil {
		ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.Limits.RetryTimeout, errNoMember)
		defer cancel()
		defer context.AfterFunc(run.ctx, cancel)()
		if session, err := run.openSession(ctx); run.ctx.Err() == nil {
			return session, err
		}
	}
	if session := run.lastSession(); session != nil {
		return session, nil // for the releases during a drain
	}
	return nil, context.Cause(run.ctx)
}

// checkRenewal rejects the keepalive of a former or draining session, which would renew holds that the application has lost.
func (s *sidecar) checkRenewal(ctx context.Context, id string) error {
	if run := s.currentAppRun(); run != nil && run.ctx.Err() != nil && run.hasSession(id) {
		return context.Cause(run.ctx)
	}
	if _, err := s.upstream.awaitClient(ctx); err != nil {
		return err
	}
	_, err := s.findSession(ctx, id, true)
	return err
}

// forward sends a request to the members and writes the response. It passes on events until either side ends their stream.
func (s *sidecar) forward(ctx context.Context, w http.ResponseWriter, p *proxyRequest) {
	streams := false
	p.onEvents = func(part restframe.Response) error {
		restframe.Copy(w.Header(), part.Header, restframe.ResponseHeaders)
		streams = true
		_, err := w.Write(part.Body)
		return cmp.Or(err, http.NewResponseController(w).Flush())
	}
	if result := s.upstream.exchange(ctx, p); streams {
		_, _ = w.Write(result.resp.body) // the last events
	} else {
		_ = s.writeResponse(w, result) // a caller that has left needs no response
	}
}

// writeResponse writes a member's response, or an error response if the result has an error. It returns an error only
// if it fails to write the member's response to the application.
func (s *sidecar) writeResponse(w http.ResponseWriter, result forwardResult) error {
	if result.err != nil {
		s.refuseUnanswered(w, result.err)
		return nil
	}
	resp := result.resp
	restframe.Copy(w.Header(), resp.header, restframe.ResponseHeaders)
	if len(resp.body) > 0 { // or a flush would make the response chunked, whose end needs a second write
		w.Header().Set("Content-Length", strconv.Itoa(len(resp.body)))
	}
	w.WriteHeader(resp.status)
	_, err := w.Write(resp.body)
	return err
}

// flushResponse is writeResponse, but sends the response at once. Its error shows that the application has disconnected.
func (s *sidecar) flushResponse(w http.ResponseWriter, p *proxyRequest, result forwardResult) error {
	if err := s.writeResponse(w, result); err != nil {
		return err
	}
	if p.freeSlot != nil {
		p.freeSlot() // the caller's next request may arrive before this handler returns
	}
	return http.NewResponseController(w).Flush()
}

// serveSession answers POST /v1/sessions with the session of the application's current run.
func (s *sidecar) serveSession(w http.ResponseWriter, r *http.Request) {
	run := s.joinAppRun(r.Context(), opensSession)
	if run == nil {
		s.refuseAppAbsent(w)
		return
	}
	defer run.wg.Done()
	session, err := s.openSession(r.Context(), run)
	if err = cmp.Or(context.Cause(run.ctx), err); err != nil {
		s.refuseUnanswered(w, err)
		return
	}
	s.forward(r.Context(), w, newSessionRead(session.ID().String()))
}

// refuseAppAbsent rejects a request that needs a session, because no application is detected.
func (s *sidecar) refuseAppAbsent(w http.ResponseWriter) {
	app, reason, _ := s.monitor.Status()
	detail, fix := "no application is detected: ", "start the application and try again"
	switch {
	case app != nil:
		detail, fix = "the application was not detected for a while, and its earlier holds have not ended yet: ",
			"stop the work under those holds, release them, and try again"
	case s.cfg.App.Watch == WatchConnection:
		fix = "open GET /app, keep it open while the application runs, and try again"
	case s.cfg.App.Watch == WatchPID && s.cfg.App.PID != 0: // a restarted application has another id
		fix = "restart the sidecar with the application's new --app-pid"
	}
	refuse(w, http.StatusConflict, "app_absent", detail+reason, fix)
}

// refuseUnanswered reports why no member has answered a request, or why the sidecar withholds the answer.
func (s *sidecar) refuseUnanswered(w http.ResponseWriter, err error) {
	if input, ok := errors.AsType[*InputError](err); ok {
		refuseField(w, input.Field, input.Problem, input.Fix)
		return
	}
	if why := s.upstream.whyUnreachable(); why != "" && errors.Is(err, errNoMember) {
		err = fmt.Errorf("%w; %s", err, why)
	}
	_, inDoubt := errors.AsType[*uncertainError](err)
	switch {
	case errors.Is(err, errSessionLost):
		refuseLost(w, "session_lost", err)
	case errors.Is(err, errHoldLost), errors.Is(err, errMaxHold), errors.Is(err, errSteppedDown), errors.Is(err, errSurvivor):
		refuseLost(w, "hold_lost", err)
	case errors.Is(err, context.Canceled):
		refuse(w, http.StatusServiceUnavailable, "uncertain", "the connection was closed before the answer", "keep both of its directions open until the answer arrives")
	case errors.Is(err, errAppGone), errors.Is(err, errAppInDoubt), errors.Is(err, errStopping):
		refuse(w, http.StatusConflict, "app_absent", err.Error(), "stop the work and release its locks; acquire them again when the sidecar runs and detects the application")
	case !inDoubt && errors.Is(err, sdk.ErrTooLarge):
		refuseField(w, "query", "is too long, together with the path and the headers: "+err.Error(), "send less, or send the fields as JSON")
	case !inDoubt && errors.Is(err, restframe.ErrLongResponse):
		refuse(w, http.StatusServiceUnavailable, "unavailable", err.Error(), "ask for fewer entries with limit, or raise --max-answer-bytes")
	case !inDoubt && errors.Is(err, sdk.ErrNotPermitted):
		refuse(w, http.StatusForbidden, "not_permitted", err.Error(), "check that the sidecar's --secret-file or --cert-file is that of the right account, with the role user")
	case !inDoubt && errors.Is(err, errStopped):
		refuse(w, http.StatusServiceUnavailable, "unavailable", err.Error(), "try again when the sidecar runs")
	case !inDoubt && errors.Is(err, errEarlierRequest):
		refuse(w, http.StatusServiceUnavailable, "unavailable", err.Error(), "try again; if this lasts, check the members of --endpoints")
	case !inDoubt && (errors.Is(err, errNoMember) || errors.Is(err, sdk.ErrUnreachable) || errors.Is(err, sdk.ErrUnauthenticated)):
		refuse(w, http.StatusServiceUnavailable, "unavailable", err.Error(), "check the members of --endpoints with 'lockkeeper health --ready'")
	default:
		refuse(w, http.StatusServiceUnavailable, "uncertain", err.Error(), "repeat an acquire, with its request_id if it had one, and work only after it succeeds; before you repeat another request, check whether it took effect")
	}
}

// refuseLost reports the loss of a session or a hold with the fields that a member's error has.
func refuseLost(w http.ResponseWriter, code string, err error) {
	cause := sdk.CauseUnknown
	if lost, ok := errors.AsType[*sdk.LostError](err); ok {
		cause = lost.Cause
	}
	writeProblem(w, http.StatusGone, code, map[string]any{"detail": err.Error(), "cause": cause, "fix": "stop the work, and acquire again, without a session or ticket from before"})
}
