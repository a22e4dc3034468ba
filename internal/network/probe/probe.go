// Package probe writes the responses to the probes of 'lockkeeper sidecar', which are the same with and without gate mode.
package probe

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
)

// Route serves a probe at a path, for GET, HEAD and OPTIONS. HAProxy's health checks send OPTIONS by default.
func Route(mux *http.ServeMux, path string, handler http.HandlerFunc) {
	mux.Handle("GET "+path, handler)
	mux.Handle("OPTIONS "+path, handler)
}

// Alive answers GET /healthz. A sidecar has no log, so its revision is 0.
func Alive(w http.ResponseWriter, _ *http.Request) {
	write(w, http.StatusOK, map[string]any{"status": "alive", "revision": 0})
}

// Ready answers GET /readyz. whyUnreachable is empty if that is not known.
func Ready(w http.ResponseWriter, stopping, connected bool, whyUnreachable string) {
	switch {
	case stopping:
		notReady(w, health("stopping", connected), "the sidecar is stopping")
	case !connected:
		notReady(w, health("unreachable", connected), cmp.Or(whyUnreachable, "no member can be reached"))
	default:
		write(w, http.StatusOK, health("ready", connected))
	}
}

// Refused answers GET /readyz while a member refuses the sidecar's settings.
func Refused(w http.ResponseWriter, reason string) { notReady(w, health("refused", true), reason) }

// health returns the fields that a generated client requires. The schema Health says what they mean at a sidecar.
func health(status string, connected bool) map[string]any {
	return map[string]any{"status": status, "quorum": connected, "caught_up": connected, "storage_full": false, "lag": 0, "revision": 0}
}

func notReady(w http.ResponseWriter, fields map[string]any, reason string) {
	fields["reason"] = reason
	w.Header().Set("Retry-After", "1") // as a member sends it
	write(w, http.StatusServiceUnavailable, fields)
}

// A Hold is the state of a lock or an election.
type Hold struct {
	Kind     string // "lock" or "election"
	Name     string
	Token    int64
	Deadline time.Time // zero unless the sidecar holds it
}

// Write answers GET /held or GET /leader, with 200 or 503. With tokenOnly, the body of 200 is the fencing token as text.
func (h Hold) Write(w http.ResponseWriter, tokenOnly bool) {
	switch {
	case h.Deadline.IsZero():
		write(w, http.StatusServiceUnavailable, map[string]any{h.Kind: h.Name, "held": false})
	case tokenOnly:
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprintln(w, h.Token)
	default:
		write(w, http.StatusOK, map[string]any{h.Kind: h.Name, "held": true, "token": h.Token, "deadline": h.Deadline.UTC()})
	}
}

func write(w http.ResponseWriter, status int, fields map[string]any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(safejson.Writer{W: w}).Encode(fields) // a client that has disconnected needs no response
}
