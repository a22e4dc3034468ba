//go:build linux

package robustness

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A restSession is a [session] that follows the rules of docs/programs/retries.md.
type restSession struct {
	*clustertest.Session
	worker *worker
}

func (w *worker) openREST(ctx context.Context) (session, error) {
	s, err := clustertest.StartSession(ctx, w.rest, workerTTL)
	return restSession{s, w}, err
}

func (s restSession) state() (id string, alive bool) {
	return s.ID, time.Now().Before(s.Deadline())
}

// newRequest returns the fields of a new request of the session.
func (s restSession) newRequest() fields {
	body := fields{"session": s.ID, "owner": s.worker.name, "request_id": clustertest.RequestID()}
	if s.worker.Numbered {
		body["attempt"] = 1
	}
	return body
}

// send sends a request, and repeats it until it gets a final answer. An answer that a correct client never gets is a
// violation.
func (s restSession) send(ctx context.Context, method, path string, body fields, wait time.Duration) (clustertest.Hold, error) {
	h, err := s.worker.rest.Request(ctx, method, path, body, wait)
	if p, ok := errors.AsType[*clustertest.Problem](err); ok && slices.Contains([]string{"bad_request", "unauthenticated", "not_permitted", "internal"}, p.Code) {
		s.worker.violation("%s %s %v: %v", method, path, body, err)
	}
	return h, err
}

func (s restSession) acquire(ctx context.Context, r recipe) *grant {
	g := s.request(ctx, r)
	if g != nil && r.fields["reentrant"] != nil {
		if inner := s.request(ctx, r); inner != nil {
			_ = inner.release(ctx) // an error means that the hold is lost
		}
	}
	return g
}

// request sends one request for a hold. Sometimes it gives up before the answer comes.
func (s restSession) request(ctx context.Context, r recipe) *grant {
	body, wait := s.newRequest(), rand.N(2*time.Second)
	maps.Copy(body, r.fields)
	oneShot := r.fields["ttl"] != nil
	if oneShot {
		delete(body, "session")
	}
	if oneIn(8) {
		wait = 0
	}
	if r.acquire != "enqueue" {
		body["wait"] = wait.String()
	}
	patient := ctx
	if oneIn(8) {
		var cancel context.CancelFunc
		patient, cancel = context.WithTimeout(ctx, upTo(time.Second))
		defer cancel()
	}
	h, err := s.send(patient, http.MethodPost, "/v1/"+r.route+"/"+r.acquire, body, wait)
	repeated := h.Attempts > 1
	if err == nil && h.State == "waiting" {
		h, err = s.send(patient, http.MethodGet, "/v1/tickets/"+h.Ticket+"?wait="+wait.String(), nil, wait)
	}
	release := func(ctx context.Context, session, selector string, value any) error {
		body := fields{"session": session, selector: value}
		if len(r.names) > 1 {
			body["names"] = r.names
		}
		_, err := s.send(ctx, http.MethodPost, "/v1/"+r.route+"/"+r.release, body, 0)
		return err
	}
	if err != nil || h.State != "held" {
		code := clustertest.ErrorCode(err)
		refused := code == "lock_held" || code == "no_permits" || code == "deadlock" || code == "request_ended" && len(r.names) == 1
		if !refused && !oneShot {
			_ = release(ctx, s.ID, "request_id", body["request_id"]) // it may find nothing
		}
		return nil
	}
	g := &grant{tokens: h.Tokens, repeated: repeated, held: func() bool { _, alive := s.state(); return alive }}
	g.release = func(ctx context.Context) error {
		if r.fields["reentrant"] == nil && slices.Min(h.Tokens) == slices.Max(h.Tokens) && oneIn(2) {
			return release(ctx, h.Session, "token", h.Token)
		}
		return release(ctx, h.Session, "request_id", body["request_id"])
	}
	if oneShot { // it gets no keepalives
		g.oneShot, g.held = h.Session, func() bool { return time.Now().Before(h.SafeTime()) }
	} else {
		s.Extend(h.SafeTime())
	}
	return g
}

// barrierWait is how long a REST request waits at a barrier.
const barrierWait = 5 * time.Second

// A restBarrier is a [barrier] over REST.
type restBarrier struct {
	session restSession
	path    string
}

func (s restSession) barrier(name string) barrier { return restBarrier{s, "/v1/barriers/" + name} }

func (b restBarrier) Set(ctx context.Context) error {
	_, err := b.session.send(ctx, http.MethodPut, b.path, nil, 0)
	return err
}

func (b restBarrier) Remove(ctx context.Context) error {
	_, err := b.session.send(ctx, http.MethodDelete, b.path, nil, 0)
	return err
}

func (b restBarrier) Wait(ctx context.Context) error {
	_, err := b.session.send(ctx, http.MethodPost, b.path+"/wait", fields{"wait": barrierWait.String()}, barrierWait)
	return err
}

// A restParticipant is a [participant] over REST.
type restParticipant struct {
	session  restSession
	path, id string
	token    int64 // of the last Enter
}

func (s restSession) participant(name, id string) participant {
	return &restParticipant{session: s, path: "/v1/double-barriers/" + name, id: id}
}

func (p *restParticipant) Enter(ctx context.Context) error {
	body := p.session.newRequest()
	maps.Copy(body, fields{"id": p.id, "count": 2, "wait": barrierWait.String()})
	if !p.session.worker.Numbered {
		delete(body, "request_id")
	}
	h, err := p.session.send(ctx, http.MethodPost, p.path+"/enter", body, barrierWait)
	p.token = h.Token
	return err
}

func (p *restParticipant) Leave(ctx context.Context) error {
	body := fields{"session": p.session.ID, "id": p.id, "wait": barrierWait.String()}
	if p.token != 0 {
		body["token"] = p.token
	}
	for {
		if h, err := p.session.send(ctx, http.MethodPost, p.path+"/leave", body, barrierWait); err != nil || h.Status == http.StatusOK {
			return err
		}
	}
}
