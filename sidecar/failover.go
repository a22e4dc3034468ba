package sidecar

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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
	quickAnswerTimeout = time.Second            // for a request that does not wait; it doubles with each repetition
	slowAnswerFactor   = 3                      // between a recent answer's time and that timeout
	endedWaitFactor    = 4                      // between that timeout and the one after a wait, whose repetition would wait again
	quickRepetitions   = 2                      // after so many repetitions, the first lookup comes later each time
	stoppingMemberTime = time.Second            // for which a member that is stopping may still answer a request that cannot be repeated
	answerTimeout      = 15 * time.Second       // after the request's wait; members give up after 10 s by default
	lingerTime         = 30 * time.Second       // for which a wait that was given up keeps the waiter's place
)

// Reasons to give up an attempt.
var (
	errFailover = errors.New("the member is no longer reachable")
	errOverdue  = errors.New("no answer in time")
)

// sendUntilFailover sends a request to one endpoint, and waits for the response until watchAttempt gives up.
func (u *upstream) sendUntilFailover(ctx context.Context, endpoint string, p *proxyRequest) (*memberResponse, error) {
	sendCtx, cancel := context.WithCancelCause(ctx)
	reconnected, request := u.nextStream(), *p // the goroutines may outlast this attempt
	request.shortenWait()
	answered, gaveUp := make(chan struct{}), make(chan error, 1)
	var result forwardResult
	go func() { // ends with sendCtx
		defer close(answered)
		began := time.Now()
		result.resp, result.err = u.sendToCluster(sendCtx, endpoint, &request)
		if result.err == nil {
			u.noteAnswerTime(&request, time.Since(began))
			if result.resp.status == http.StatusOK {
				u.siblings.noteGrant(&request)
			}
		}
	}()
	go func() { gaveUp <- u.watchAttempt(sendCtx, endpoint, &request, reconnected, answered) }() // ends with sendCtx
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
func (u *upstream) noteAnswerTime(p *proxyRequest, took time.Duration) {
	slow := time.Duration(u.slowAnswer.Load()) * 3 / 4
	if took > max(slow, checkInterval) && p.wait() == 0 {
		slow = took
	}
	u.slowAnswer.Store(int64(slow)) // a concurrent update may be lost
}

// watchAttempt blocks until ctx ends, or there is a reason to give up the attempt:
//   - errFailover: the SDK client has a new stream, or is connected to another endpoint
//   - errOverdue: the answer should have arrived
//   - errNoMember: the SDK client has had no stream for --retry-timeout
func (u *upstream) watchAttempt(ctx context.Context, endpoint string, p *proxyRequest, reconnected, answered <-chan struct{}) error {
	began := time.Now()
	lastConnected := began
	lookups := &waiterLookups{next: checkInterval << max(p.overdue-quickRepetitions, 0), answers: make(chan waitState)}
	ctx, cancel := context.WithCancel(ctx) // the attempt may linger, but its lookups end
	defer cancel()
	if p.route.lookup == byKeepAlive {
		defer u.siblings.join(p)()
	}
	check := time.NewTimer(u.firstCheck(endpoint, p))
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
			check.Reset(stoppingMemberTime)
			continue
		case <-answered: // with events
			answered = nil
			continue
		case state := <-lookups.answers:
			age := time.Since(began)
			if state.stopped && answered != nil && age < p.wait() && clock.Sleep(ctx, state.grace) { // later, it has ended anyway
				u.siblings.noteFailure(p)
				return fmt.Errorf("%s: %w", endpoint, errOverdue)
			}
			age = age.Truncate(checkInterval) // so that a check does not just miss lookups.next
			lookups.next = age + min(age, maxLookupTime)
			continue
		case <-check.C:
		}
		switch at := u.connectedMember(); {
		case at == "" && time.Since(lastConnected) > u.limits.RetryTimeout:
			return errNoMember
		case at == "":
		case at != endpoint, reconnected == nil:
			return fmt.Errorf("%s: %w", endpoint, errFailover)
		default:
			lastConnected = time.Now()
			if answered != nil && u.isOverdue(ctx, endpoint, p, began, lookups) {
				return fmt.Errorf("%s: %w", endpoint, errOverdue)
			}
		}
		check.Reset(checkInterval)
	}
}

// firstCheck returns the time before the first check of an attempt. That check would probably cancel a request at another
// member than the stream's, so such a request gets time for an answer.
//
// But a request that was sent without a working stream may be at the member that has failed. It gets only the time of a
// usual answer, provided that a late copy does no harm and that a repetition can follow.
func (u *upstream) firstCheck(endpoint string, p *proxyRequest) time.Duration {
	if u.connectedMember() == endpoint {
		return checkInterval
	}
	grace := max(quickAnswerTimeout, u.limits.RetryTimeout/2)
	switch wait := p.wait(); {
	case !p.withoutStream, !p.mayArriveLate(), time.Until(p.retryEnd) <= grace:
		return grace
	case wait < grace: // let a short wait end first: a repetition just at its end would lose a working member's answer
		return min(grace, wait+u.patience(p))
	default:
		return min(grace, u.patience(p))
	}
}

// patience returns how long a working member may take to answer a request that does not wait.
func (u *upstream) patience(p *proxyRequest) time.Duration {
	return max(quickAnswerTimeout<<p.overdue, slowAnswerFactor*time.Duration(u.slowAnswer.Load()))
}

// isOverdue reports whether an attempt seems to have reached a failed member, although the stream works. If
// only a member can know that, it returns false and asks in the background.
func (u *upstream) isOverdue(ctx context.Context, endpoint string, p *proxyRequest, began time.Time, lookups *waiterLookups) bool {
	age := time.Since(began)
	if memberhttp.Chances(len(u.configured)) == 1 { // a long list names single members
		return false
	}
	wait, patience := p.wait(), u.patience(p)
	switch {
	case wait < waitForever && age > wait+max(answerTimeout, u.limits.RetryTimeout):
		return true
	case !p.mayArriveLate(), time.Until(p.retryEnd) < checkInterval: // no repetition may follow
	case wait == 0:
		return age >= patience
	case age > wait-checkInterval: // the wait ends, so a lookup would prove nothing
		return age >= wait+endedWaitFactor*patience
	case u.siblings.suggestFailure(p, began, patience):
		return true
	case age >= lookups.next:
		u.startLookup(ctx, endpoint, p, lookups)
	}
	return false
}
