package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/lockkeeper/lockkeeper/internal/network/probe"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// timeLayout is the format of times in responses.
const timeLayout = time.RFC3339Nano

const (
	streamHeartbeat = 2 * time.Second  // between the comments of an idle event stream; HTTP clients often wait only 5 s for data
	streamGrace     = 10 * time.Second // for a reader to take the rest of a closed stream
)

// appHandler serves the listener of the application.
func (s *sidecar) appHandler(callers *callerCheck) http.Handler {
	mux := s.commonRoutes(true)
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, r *http.Request) {
		s.forward(r.Context(), w, newRead("/openapi.yaml", ""))
	})
	mux.HandleFunc("GET /app", s.serveEvents)
	mux.HandleFunc("GET /events", s.serveEvents)
	mux.HandleFunc("GET /state", s.serveState)
	// Web pages must not act as the application.
	origin := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r, isAPI := normalizePath(r)
		site := r.Header.Get("Sec-Fetch-Site")
		// origin accepts every GET, but GET /app can make the application count as alive.
		opensApp := r.URL.Path == "/app" && site != "" && site != "same-origin" && site != "none"
		switch err := origin.Check(r); {
		case err != nil || opensApp || s.isUnknownHost(r.Host):
			refuse(w, http.StatusForbidden, "cross_origin", "the request seems to come from a web page of another origin", "send it from a program, to localhost or an IP address")
		case isAPI:
			if callers.admit(w, r) {
				s.serveV1(w, r) // without mux, which would clean paths that a member must reject
			}
		default:
			mux.ServeHTTP(w, r)
		}
	})
}

// isUnknownHost reports whether host is neither localhost nor an IP address. A web page can point its own
// host name at this machine (DNS rebinding) to pass the check for the same origin.
func (s *sidecar) isUnknownHost(host string) bool {
	if s.cfg.InsecureListen || strings.HasPrefix(s.cfg.Listen, unixPrefix) {
		return false // other machines may use names, and web pages cannot open unix sockets
	}
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host != "" && host != "localhost" && net.ParseIP(strings.Trim(host, "[]")) == nil
}

// commonRoutes returns the routes that both --listen and --status-listen serve. --status-listen serves only these.
// Its clients are balancers and monitoring, so a deadline is only confirmed with forApp.
func (s *sidecar) commonRoutes(forApp bool) *http.ServeMux {
	mux := http.NewServeMux()
	probe.Route(mux, "/healthz", probe.Alive)
	probe.Route(mux, "/readyz", s.serveReady)
	probe.Route(mux, "/leader", s.claimHandler(Election, false, forApp))
	probe.Route(mux, "/leader/token", s.claimHandler(Election, true, forApp))
	probe.Route(mux, "/held", s.claimHandler(Lock, false, forApp))
	probe.Route(mux, "/held/token", s.claimHandler(Lock, true, forApp))
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		refuse(w, http.StatusNotFound, "unknown_route", "no route for "+r.Method+" "+r.URL.Path, "send GET to /leader, /leader/token, /held, /held/token, /healthz, /readyz or /metrics; only --listen also has /v1/…, /app, /events, /state and /openapi.yaml")
	})
	return mux
}

// serveReady reports whether the sidecar can forward requests now, and its member accepts the claims' lock-delays.
func (s *sidecar) serveReady(w http.ResponseWriter, _ *http.Request) {
	connected := s.upstream.connectedMember() != ""
	if connected && !s.isStopping() {
		if err := s.checkLockDelays(); err != nil {
			probe.Refused(w, err.Error())
			return
		}
	}
	probe.Ready(w, s.isStopping(), connected, s.upstream.whyUnreachable())
}

// claimHandler returns a handler that answers 200 while the sidecar provably holds a claim (a configured lock
// or election) of that kind, and else 503. ?lock= or ?election= names the claim; it is optional if there is
// only one claim of that kind. With tokenOnly, the response is the fencing token as text.
func (s *sidecar) claimHandler(kind Kind, tokenOnly, confirms bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name := r.URL.Query().Get(string(kind))
		var found []*claim
		for _, claim := range s.claims {
			if claim.Kind == kind && (name == "" || claim.Name == name) {
				found = append(found, claim)
			}
		}
		w.Header().Set("Cache-Control", "no-store")
		if len(found) != 1 {
			fix := fmt.Sprintf("choose one with ?%s=NAME", kind)
			if len(found) == 0 {
				fix = fmt.Sprintf("add the %s to the sidecar's settings, or correct ?%s=NAME", kind, kind)
			}
			refuse(w, http.StatusNotFound, "no_claim", fmt.Sprintf("the sidecar has %d matching %ss", len(found), kind), fix)
			return
		}
		state := probe.Hold{Kind: string(kind), Name: found[0].Name}
		if hold := found[0].currentHold(); hold != nil {
			if token, deadline := int64(hold.Token()), hold.Deadline(); !confirms || found[0].confirmPoll(r.Context(), hold, deadline) {
				state.Token, state.Deadline = token, deadline
			}
		}
		state.Write(w, tokenOnly)
	}
}

// A stateView is the response of GET /state.
type stateView struct {
	App struct {
		Present bool   `json:"present"`
		Watch   Watch  `json:"watch"`
		Why     string `json:"why,omitempty"`
	} `json:"app"`
	Member  string      `json:"member,omitempty"`  // URL of the connected member
	Session string      `json:"session,omitempty"` // the application's session
	Claims  []claimView `json:"claims"`            // the configured locks and elections
	Holds   []holdView  `json:"holds"`             // acquired by the application's requests
}

type claimView struct {
	Kind     Kind   `json:"kind"`
	Name     string `json:"name"`
	Held     bool   `json:"held"`
	Token    int64  `json:"token,omitempty"`
	State    string `json:"state,omitempty"`
	Deadline string `json:"deadline,omitempty"`
}

func (s *sidecar) serveState(w http.ResponseWriter, _ *http.Request) {
	state := stateView{Member: redact.Text(s.upstream.connectedMember()), Claims: []claimView{}, Holds: []holdView{}}
	state.App.Watch = s.cfg.App.Watch
	app, reason, _ := s.monitor.Status()
	if state.App.Present = app != nil; app == nil {
		state.App.Why = redact.Text(reason)
	}
	if run := s.currentAppRun(); run != nil {
		if session := run.currentSession(); session != nil {
			state.Session = session.ID().String()
		}
		state.Holds = run.holds.list()
	}
	for _, c := range s.claims {
		view := claimView{Kind: c.Kind, Name: c.Name}
		if h := c.currentHold(); h != nil {
			hold := newHoldView(c.Kind, h)
			view.Held, view.Token, view.State, view.Deadline = h.State() == sdk.Held || h.State() == sdk.Jeopardy, hold.Token, hold.State, hold.Deadline
		}
		state.Claims = append(state.Claims, view)
	}
	writeJSON(w, http.StatusOK, state)
}

// serveEvents writes Server-Sent Events until the client disconnects or reads too slowly, or the sidecar stops. The
// application keeps GET /app open to show that it is alive; GET /events has the same events.
func (s *sidecar) serveEvents(w http.ResponseWriter, r *http.Request) {
	events, unsubscribe, ok := s.notifier.subscribe()
	if !ok {
		refuse(w, http.StatusTooManyRequests, "too_many_listeners", "too many event streams are open, or the sidecar is stopping", "close some streams of GET /events, but keep one stream for the event lost, and GET /app; the limit is --max-listeners")
		return
	}
	control := http.NewResponseController(w)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer unsubscribe()
	wg.Go(func() { // until then, a write may wait: the reader can need long for a burst of events
		<-events.open.Done()
		_ = control.SetWriteDeadline(time.Now().Add(streamGrace))
	})
	if r.URL.Path == "/app" && s.connections != nil {
		closed := s.connections.Add()
		defer func() { closed(events.open.Err() != nil) }()
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	const heartbeat = ": here\n\n"
	for text := heartbeat; ; {
		if _, err := fmt.Fprint(w, text); err != nil || control.Flush() != nil {
			return
		}
		ended := r.Context().Err() != nil || events.open.Err() != nil // the remaining events are still written
		ctx, cancel := context.WithTimeout(r.Context(), streamHeartbeat)
		e, ok := events.next(ctx)
		cancel()
		switch {
		case ok:
			text = fmt.Sprintf("event: %s\ndata: %s\n\n", e.Event, e.json())
		case ended:
			return
		default:
			text = heartbeat
		}
	}
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(safejson.Writer{W: w}).Encode(v) // a client that has disconnected needs no response
}

// refuseField rejects a request because of one of its fields.
func refuseField(w http.ResponseWriter, field, problem, fix string) {
	writeProblem(w, http.StatusBadRequest, "bad_request", map[string]any{"detail": field + " " + problem, "field": field, "fix": fix})
}

// refuse rejects a request. detail may quote an endpoint with a password.
func refuse(w http.ResponseWriter, status int, code, detail, fix string) {
	writeProblem(w, status, code, map[string]any{"detail": redact.Text(detail), "fix": fix})
}

// problemType, followed by a code, is the type of an error response.
const problemType = "urn:lockkeeper:problem:"

// writeProblem completes the fields of problem, and writes it in the members' format (RFC 9457).
func writeProblem(w http.ResponseWriter, status int, code string, problem map[string]any) {
	problem["type"], problem["title"] = problemType+code, http.StatusText(status)
	problem["status"], problem["code"] = status, code
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable || code == "app_absent" {
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(safejson.Writer{W: w}).Encode(problem)
}
