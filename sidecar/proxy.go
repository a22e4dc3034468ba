package sidecar

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// serveV1 forwards a REST request to a member. Requests that need a session get the session of the
// application's current run. A run begins when the sidecar detects the application, and ends when the application
// is gone.
func (s *sidecar) serveV1(w http.ResponseWriter, r *http.Request) {
	select {
	case s.requestSlots <- struct{}{}:
		defer func() { <-s.requestSlots }()
	default:
		refuse(w, http.StatusTooManyRequests, "too_many_requests", "the sidecar is handling too many requests", "try again in a second; the limit is --max-requests")
		return
	}
	path := r.URL.Path
	for _, prefix := range memberOnlyPaths {
		if path != prefix && !strings.HasPrefix(path, prefix+"/") {
			continue
		}
		if prefix == "/v1/sessions" && r.Method == http.MethodPost && path == prefix {
			s.serveSession(w, r)
			return
		}
		if prefix == "/v1/sessions" && r.Method != http.MethodDelete {
			break // forwarded below
		}
		refuse(w, http.StatusNotFound, "not_here", "sidecars do not forward "+r.Method+" "+path, "send the request to a member")
		return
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
	p := &proxyRequest{method: r.Method, path: r.URL.EscapedPath(), query: r.URL.RawQuery, header: r.Header, body: body}
	p.repeatable = r.Method == http.MethodGet || r.Method == http.MethodPost && slices.Contains(repeatableActions, actionOf(path))
	kind, usesSession := kindOf(r.Method, path)
	if kind == "" && !usesSession {
		s.forward(r.Context(), w, p, nil)
		return
	}
	if name := p.conflictingClaim(path, s.isClaimed); name != "" {
		refuse(w, http.StatusConflict, "claimed", fmt.Sprintf("the sidecar itself holds or waits for %q", name), "use GET /leader or GET /held, or remove the name from the sidecar's locks and elections")
		return
	}
	if usesSession {
		if field := p.sessionField(); field != "" {
			refuseField(w, field, "applies only to a new session, but the request uses the application's session", "remove it, and set --ttl and --labels of the sidecar")
			return
		}
	}
	run := s.joinAppRun(r.Context())
	if run == nil {
		s.refuseAppAbsent(w)
		return
	}
	defer run.wg.Done()
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	defer context.AfterFunc(run.ctx, func() { cancel(context.Cause(run.ctx)) })()
	session, err := s.openSession(ctx, run)
	if err != nil {
		s.refuseUnanswered(w, err)
		return
	}
	p.session = session.ID().String()
	if usesSession {
		p.addDefaults(path, p.session, run.sidecar.client.Load().Owner(), run.holds.onlyToken)
		if p.has("reentrant") {
			run.holds.reentrant.Store(true)
		}
		p.repeatable = p.repeatable || p.namesOneAcquire(run.holds.reentrant.Load())
	}
	ticket, hasTicket := strings.CutPrefix(path, "/v1/tickets/")
	if !hasTicket {
		ticket = ""
	}
	onSuccess := func(body []byte) { run.holds.update(run.ctx, kind, ticket, body, session) }
	if usesSession && strings.HasSuffix(path, "/handover") {
		onSuccess = run.holds.handedOver
	}
	if mayRelease(r.Method, path) {
		defer run.holds.beginRelease()()
	}
	if p.undo == nil {
		s.forward(ctx, w, p, onSuccess)
		return
	}
	s.forwardAcquire(ctx, run, w, p, onSuccess)
}

// isClaimed reports whether the sidecar itself holds or waits for a lock or an election of that name.
func (s *sidecar) isClaimed(name string) bool {
	return slices.ContainsFunc(s.claims, func(c *claim) bool { return c.Name == name })
}

// openSession returns the run's session. It waits for a member for up to --retry-timeout.
func (s *sidecar) openSession(ctx context.Context, run *appRun) (*sdk.Session, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.Limits.RetryTimeout, errNoMember)
	defer cancel()
	return run.openSession(ctx)
}

// forward sends a request to the members and writes the response. On success it calls onSuccess with the
// response's body before the application gets it. It first waits until the SDK client is connected, because that
// connection determines the cluster that the members must belong to.
func (s *sidecar) forward(ctx context.Context, w http.ResponseWriter, p *proxyRequest, onSuccess func([]byte)) {
	waitCtx, cancel := context.WithTimeoutCause(ctx, s.cfg.Limits.RetryTimeout, errNoMember)
	defer cancel()
	if _, err := s.waitForClient(waitCtx); err != nil {
		s.refuseUnanswered(w, err)
		return
	}
	resp, err := s.sendToMembers(ctx, p)
	s.writeResponse(w, resp, err, onSuccess)
}

// writeResponse writes a member's response, or an error response if err is not nil. It returns an error only
// if it fails to write the member's response to the application. Errors of an event stream are not returned.
func (s *sidecar) writeResponse(w http.ResponseWriter, resp *memberResponse, err error, onSuccess func([]byte)) error {
	if err != nil {
		s.refuseUnanswered(w, err)
		return nil
	}
	copyHeaders(w.Header(), resp.header, responseHeaders)
	if resp.stream != nil {
		s.copyEvents(w, resp)
		return nil
	}
	if (resp.status == http.StatusOK || resp.status == http.StatusAccepted) && onSuccess != nil {
		onSuccess(resp.body)
	}
	w.WriteHeader(resp.status)
	if _, err := w.Write(resp.body); err != nil {
		return err
	}
	return http.NewResponseController(w).Flush() // shows whether the application is still connected
}

// copyEvents forwards a member's events until the member or the application disconnects.
func (s *sidecar) copyEvents(w http.ResponseWriter, resp *memberResponse) {
	defer resp.stop()
	defer resp.stream.Body.Close()
	w.WriteHeader(resp.status)
	flusher := http.NewResponseController(w)
	buf := make([]byte, 16<<10)
	for {
		n, err := resp.stream.Body.Read(buf)
		if n > 0 {
			if _, err := w.Write(buf[:n]); err != nil {
				return
			}
			_ = flusher.Flush()
		}
		if err != nil {
			return
		}
	}
}

// serveSession answers POST /v1/sessions with the session of the application's current run.
func (s *sidecar) serveSession(w http.ResponseWriter, r *http.Request) {
	run := s.joinAppRun(r.Context())
	if run == nil {
		s.refuseAppAbsent(w)
		return
	}
	defer run.wg.Done()
	session, err := s.openSession(r.Context(), run)
	if err != nil {
		s.refuseUnanswered(w, err)
		return
	}
	s.forward(r.Context(), w, &proxyRequest{method: http.MethodGet, path: "/v1/sessions/" + session.ID().String(), query: "consistency=linearizable", repeatable: true}, nil)
}

// refuseAppAbsent rejects a request that needs a session, because no application is detected.
func (s *sidecar) refuseAppAbsent(w http.ResponseWriter) {
	_, reason, _ := s.monitor.status()
	w.Header().Set("Retry-After", "1")
	fix := "start the application and try again"
	switch {
	case s.cfg.App.Watch == WatchConnection:
		fix = "open GET /app, keep it open while the application runs, and try again"
	case s.cfg.App.Watch == WatchPID && s.cfg.App.PID != 0: // a restarted application has another id
		fix = "restart the sidecar with the application's new --app-pid"
	}
	refuse(w, http.StatusConflict, "app_absent", "no application is detected: "+reason, fix)
}

// refuseUnanswered reports why no member has answered a request.
func (s *sidecar) refuseUnanswered(w http.ResponseWriter, err error) {
	w.Header().Set("Retry-After", "1")
	switch {
	case errors.Is(err, errAppGone), errors.Is(err, errStopping):
		refuse(w, http.StatusConflict, "app_absent", err.Error(), "acquire the locks again when the application and the sidecar run; the sidecar releases all earlier holds")
	case errors.Is(err, sdk.ErrNotPermitted):
		refuse(w, http.StatusForbidden, "not_permitted", err.Error(), "give the account of the sidecar's --secret-file or --cert-file more rights")
	case errors.Is(err, errNoMember), errors.Is(err, sdk.ErrUnreachable), errors.Is(err, sdk.ErrUnauthenticated):
		refuse(w, http.StatusServiceUnavailable, "unavailable", err.Error(), "check the members of --endpoints with 'lockkeeper health --ready'")
	default:
		refuse(w, http.StatusServiceUnavailable, "uncertain", err.Error(), "check whether the request took effect before you repeat it")
	}
}
