package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
)

// A question asks a member whether a request still waits. Questions have connections of their own, which a repetition neither
// takes nor closes. So while some hang at a failed member, those that have led to a healthy one serve all other questions.

const (
	maxQuestionTime  = 2 * time.Second // between two questions about one waiter, and for the answer to one
	maxOpenQuestions = 4               // about one waiter
	maxAllQuestions  = 32              // that are open about all waiters; each needs a connection, and further ones wait
)

// questions is the state of the questions about one attempt. A question can reach the failed member too. So each check asks
// again until a member answers, and the earlier questions stay open, because their members may only be slow.
type questions struct {
	next    time.Duration // the age of the attempt from which a question is due
	open    atomic.Int32
	queued  atomic.Bool // one of the open questions waits for its turn
	answers chan waitState
}

// A waitState is a member's answer to a question.
type waitState struct {
	stopped bool          // see hasStoppedWaiting
	grace   time.Duration // for which a healthy member's response to the request may still be on its way
}

// startQuestion asks in the background, unless the attempt has enough open questions.
func (s *sidecar) startQuestion(ctx context.Context, endpoint string, p *proxyRequest, q *questions) {
	if q.open.Load() < maxOpenQuestions && !q.queued.Swap(true) {
		q.open.Add(1)
		go s.askAboutWait(ctx, endpoint, p, q) // ends within maxQuestionTime of ctx
	}
}

// askAboutWait asks one question, and sends its answer, if any, to q.answers.
func (s *sidecar) askAboutWait(ctx context.Context, endpoint string, p *proxyRequest, q *questions) {
	defer q.open.Add(-1)
	select {
	case s.questionSlots <- struct{}{}:
		q.queued.Store(false)
	case <-ctx.Done():
		return
	}
	ask, cancel := context.WithTimeout(s.running, maxQuestionTime) // not ctx, whose end would close the connection
	defer cancel()
	began := time.Now()
	stopped, err := s.hasStoppedWaiting(ask, endpoint, p)
	if errors.Is(err, errNoMember) {
		s.questionClient.CloseIdleConnections() // one of them leads to that member
	}
	<-s.questionSlots
	if err != nil {
		<-ask.Done() // members that reject questions get no more of them than silent ones
		return
	}
	slow := max(time.Since(began), time.Duration(s.slowAnswer.Load()))
	select {
	case q.answers <- waitState{stopped, min(max(checkInterval, slowAnswerFactor*slow), maxQuestionTime)}:
	case <-ctx.Done():
	}
}

// hasStoppedWaiting reports whether a member says that the request is not waiting: it has not arrived, or has its
// result. The question needs no commit. The result is false for requests that have no such question.
func (s *sidecar) hasStoppedWaiting(ctx context.Context, endpoint string, p *proxyRequest) (bool, error) {
	question := &proxyRequest{method: p.method, path: p.path, session: p.session}
	switch {
	case p.route.ask == withoutWait:
	case p.route.ask == byKeepAlive && p.namedSession() == p.session:
		question.path = p.withAction("keepalive")
		question.add("session", p.session)
	default:
		return false, nil
	}
	resp, err := s.send(ctx, s.questionClient, endpoint, question)
	if err != nil {
		return false, err
	}
	if isTemporary(resp) { // a member without a quorum does not know
		return false, errNoMember
	}
	var answer struct {
		holdReport
		Code string `json:"code"`
	}
	_ = json.Unmarshal(resp.body, &answer) // a load balancer may answer without JSON
	own := cmp.Or(p.sharedUUID(), attempt.UUIDFor(p.text("request_id")))
	if p.route.ask == byKeepAlive && answer.Ticket != "" && answer.contender().uuid != own {
		return false, nil // the hold of another request, for which this one waits
	}
	return resp.status == http.StatusOK || answer.Code == "not_held" || answer.Code == "no_ticket" || answer.Code == "session_lost", nil
}
