package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/memberhttp"
)

// A forwarded request has its own connection, on which a failed member is just silent. The SDK client's stream shows
// whether its member works. But behind a name or a load balancer, the request may have reached another member.
//
// So the sidecar repeats all pending requests when its stream is replaced. With one or two endpoints, it also acts while the
// stream works, if a late copy of the request does no harm. It repeats a request without a wait after quickAnswerTimeout. For a
// request that waits, it asks a member at growing intervals whether the waiter is there, and repeats the request otherwise.

const (
	checkInterval      = 250 * time.Millisecond // between two checks of a request without an answer
	maxQuestionTime    = 2 * time.Second        // between two questions about one waiter, and for the answer to one
	maxOpenQuestions   = 4                      // about one waiter
	quickAnswerTimeout = time.Second            // for a request that does not wait; it doubles with each repetition
	slowAnswerFactor   = 3                      // between a recent answer's time and that timeout
	endedWaitFactor    = 4                      // between that timeout and the one after a wait, whose repetition would wait again
	quickRepetitions   = 2                      // after so many repetitions, the first question comes later each time
	drainTime          = time.Second            // for which a member that is stopping may still answer a request that cannot be repeated
	answerTimeout      = 15 * time.Second       // after the request's wait; members give up after 10 s by default
	lingerTime         = 30 * time.Second       // for which a wait that was given up keeps the waiter's place
)

// Reasons to give up an attempt.
var (
	errFailover = errors.New("the member is no longer reachable")
	errOverdue  = errors.New("no answer in time")
)

// onConnect is called for each new stream of the SDK client.
func (s *sidecar) onConnect(string) {
	s.memberClient.CloseIdleConnections() // they may lead to the member that has failed
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reconnected != nil {
		close(s.reconnected)
	}
	s.reconnected = make(chan struct{})
}

// nextStream returns a channel that is closed when the SDK client has replaced its stream.
func (s *sidecar) nextStream() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reconnected
}

// sendUntilFailover sends a request to one endpoint, and waits for the response until watchAttempt gives up.
func (s *sidecar) sendUntilFailover(ctx context.Context, endpoint string, p *proxyRequest) (*memberResponse, error) {
	sendCtx, cancel := context.WithCancelCause(ctx)
	reconnected, request := s.nextStream(), *p // the goroutines may outlast this attempt
	answered, gaveUp := make(chan struct{}), make(chan error, 1)
	var result forwardResult
	go func() { // ends with sendCtx
		defer close(answered)
		began := time.Now()
		result.resp, result.err = s.sendToCluster(sendCtx, endpoint, &request)
		if result.err == nil {
			s.noteAnswerTime(&request, time.Since(began))
		}
	}()
	go func() { gaveUp <- s.watchAttempt(sendCtx, endpoint, &request, reconnected, answered) }() // ends with sendCtx
	select {
	case <-answered:
	case err := <-gaveUp:
		if ctx.Err() == nil && p.repeatable() && p.wait() > 0 {
			// If the member works, a closed connection would remove the waiter before the next attempt has its place.
			linger := time.AfterFunc(lingerTime, func() { cancel(err) })
			context.AfterFunc(sendCtx, func() { linger.Stop() })
			return nil, err
		}
		cancel(err)
		<-answered
		if result.err == nil && result.resp.stream != nil {
			_ = result.resp.stream.Body.Close()
			return nil, err
		}
	}
	if result.err != nil || result.resp.stream == nil {
		cancel(nil)
		return result.resp, result.err
	}
	go func() { cancel(<-gaveUp) }()
	result.resp.stop = func() { cancel(nil) } // the events continue until the caller stops them
	return result.resp, nil
}

// noteAnswerTime makes the sidecar more patient while members answer slowly. Repetitions would only add to their load.
func (s *sidecar) noteAnswerTime(p *proxyRequest, took time.Duration) {
	slow := time.Duration(s.slowAnswer.Load()) * 3 / 4
	if took > max(slow, checkInterval) && p.wait() == 0 {
		slow = took
	}
	s.slowAnswer.Store(int64(slow)) // a concurrent update may be lost
}

// watchAttempt blocks until ctx ends, or there is a reason to give up the attempt:
//   - errFailover: the SDK client has a new stream, or is connected to another endpoint
//   - errOverdue: the answer should have arrived
//   - errNoMember: the SDK client has had no stream for --retry-timeout
func (s *sidecar) watchAttempt(ctx context.Context, endpoint string, p *proxyRequest, reconnected, answered <-chan struct{}) error {
	began := time.Now()
	lastConnected := began
	q := &questions{next: checkInterval << max(p.overdue-quickRepetitions, 0), answers: make(chan waitState)}
	ctx, cancel := context.WithCancel(ctx) // the attempt may linger, but its questions end
	defer cancel()
	firstCheck := checkInterval
	if s.connectedMember() != endpoint { // the first check would probably cancel the request, so allow time for an answer
		firstCheck = max(quickAnswerTimeout, s.cfg.Limits.RetryTimeout/2)
	}
	check := time.NewTimer(firstCheck)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-reconnected:
			if p.repeatable() {
				return fmt.Errorf("%s: %w", endpoint, errFailover)
			}
			reconnected = nil
			check.Reset(drainTime)
			continue
		case <-answered: // with events
			answered = nil
			continue
		case state := <-q.answers:
			age := time.Since(began)
			if state.stopped && answered != nil && age < p.wait() && clock.Sleep(ctx, state.grace) { // later, it has ended anyway
				return fmt.Errorf("%s: %w", endpoint, errOverdue)
			}
			age = age.Truncate(checkInterval) // so that a check does not just miss q.next
			q.next = age + min(age, maxQuestionTime)
			continue
		case <-check.C:
		}
		switch at := s.connectedMember(); {
		case at == "" && time.Since(lastConnected) > s.cfg.Limits.RetryTimeout:
			return errNoMember
		case at == "":
		case at != endpoint, reconnected == nil:
			return fmt.Errorf("%s: %w", endpoint, errFailover)
		default:
			lastConnected = time.Now()
			if answered != nil && s.isOverdue(ctx, endpoint, p, time.Since(began), q) {
				return fmt.Errorf("%s: %w", endpoint, errOverdue)
			}
		}
		check.Reset(checkInterval)
	}
}

// isOverdue reports whether an attempt of this age seems to have reached a failed member, although the stream works. If
// only a member can know that, it returns false and asks in the background.
func (s *sidecar) isOverdue(ctx context.Context, endpoint string, p *proxyRequest, age time.Duration, q *questions) bool {
	if memberhttp.Chances(len(s.cfg.Endpoints)) == 1 || age < q.next { // a long list names single members
		return false
	}
	wait, slow := p.wait(), time.Duration(s.slowAnswer.Load())
	patience := max(quickAnswerTimeout<<p.overdue, slowAnswerFactor*slow)
	switch {
	case wait < waitForever && age > wait+max(answerTimeout, s.cfg.Limits.RetryTimeout):
		return true
	case !p.mayArriveLate(), time.Since(p.received) > wait+s.cfg.Limits.RetryTimeout-checkInterval: // no repetition may follow
	case wait == 0:
		return age >= patience
	case age > wait-checkInterval: // the wait ends, so a question would prove nothing
		return age >= wait+endedWaitFactor*patience
	case q.open.Load() < maxOpenQuestions:
		q.open.Add(1)
		go s.askAboutWait(ctx, endpoint, p, q) // ends with ctx
	}
	return false
}

// questions is the state of the questions about one attempt. A question can reach the failed member too. So each check asks
// again until a member answers, and the earlier questions stay open, because their members may only be slow.
type questions struct {
	next    time.Duration // the age of the attempt from which a question is due
	open    atomic.Int32
	answers chan waitState
}

// A waitState is a member's answer to a question.
type waitState struct {
	stopped bool          // see hasStoppedWaiting
	grace   time.Duration // for which a healthy member's response to the request may still be on its way
}

// askAboutWait asks one question, and sends its answer, if any, to q.answers.
func (s *sidecar) askAboutWait(ctx context.Context, endpoint string, p *proxyRequest, q *questions) {
	defer q.open.Add(-1)
	ask, cancel := context.WithTimeout(ctx, maxQuestionTime)
	defer cancel()
	began := time.Now()
	stopped, err := s.hasStoppedWaiting(ask, endpoint, p)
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
	resp, err := s.send(ctx, endpoint, question)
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
	if run := s.currentAppRun(); run != nil && question.query != "" && run.holds.isDelivered(holdKey{answer.Name, answer.Token}) {
		return false, nil // the hold of another request, for which this one waits
	}
	return resp.status == http.StatusOK || answer.Code == "not_held" || answer.Code == "no_ticket" || answer.Code == "session_lost", nil
}
