package sidecar

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// roundDelay is the shortest time between two retries of a request.
const roundDelay = 100 * time.Millisecond

// A memberResponse is the response of a member.
type memberResponse struct {
	status int
	header map[string]string
	body   []byte
	epoch  restframe.Epoch // see sdk.WithNewGrant
	parsed []holdReport    // see reports
}

// reports returns the result of parseReports. It parses the body only once.
func (r *memberResponse) reports() []holdReport {
	if r.parsed == nil {
		r.parsed = parseReports(r.body)
		for i := range r.parsed {
			r.parsed[i].epoch = r.epoch
		}
	}
	return r.parsed
}

var errNoMember = errors.New("no member answers")

// An uncertainError is the failure of a request that may have taken effect.
type uncertainError struct{ err error }

func (e *uncertainError) Error() string { return "the outcome is unknown: " + e.err.Error() }
func (e *uncertainError) Unwrap() error { return e.err }

// exchange is sendToMembers for a result that the application may get. If an attempt may have changed something, the result
// does not claim that nothing was done.
func (u *upstream) exchange(ctx context.Context, p *proxyRequest) forwardResult {
	resp, err := u.sendToMembers(ctx, p)
	if !p.inDoubt || p.changesNothing() {
		return forwardResult{resp, err}
	}
	if err == nil && resp.status == http.StatusTooManyRequests && p.undo == nil {
		err = errors.New("a member has rejected the repetition with 429")
	}
	if err != nil {
		return forwardResult{err: &uncertainError{err}}
	}
	return forwardResult{resp: resp}
}

// sendToMembers sends a request over the SDK client's stream, and again over that or the next one, until a member answers. It
// gives up when ctx ends, when the members reject the sidecar's credentials, or when they have failed for --retry-timeout, not
// counting the time that the request asks to wait. A request that is not repeatable is sent again only if no member has
// executed it.
func (u *upstream) sendToMembers(ctx context.Context, p *proxyRequest) (*memberResponse, error) {
	began := time.Now()
	p.waitEnd = cmp.Or(p.waitEnd, began.Add(p.wait()))
	p.retryEnd = latest(began, p.waitEnd).Add(u.limits.RetryTimeout)
	lastErr := errNoMember
	for pause := time.Duration(0); ; began, pause = time.Now(), roundDelay {
		resp, err := u.sendAttempt(ctx, p)
		notSent := errors.Is(err, restframe.ErrNotSent)
		p.inDoubt = p.inDoubt || err != nil && !notSent || err == nil && hasOutageCode(resp, "uncertain")
		switch {
		case err == nil && p.hasEndedUnseen(resp):
			return nil, fmt.Errorf("the request has ended, and its response was lost: %w", lastErr)
		case err == nil && !(p.repeatable() && isTemporary(resp)), err == nil && p.hasMetCopy(resp):
			return resp, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err == nil:
			lastErr = fmt.Errorf("%w; the last one returned %d: %s", errNoMember, resp.status, bytes.TrimSpace(resp.body[:min(len(resp.body), 256)]))
		case isFinal(err), !p.repeatable() && !notSent:
			return nil, err
		case !notSent || errors.Is(err, sdk.ErrTooManyRequests): // whyUnreachable explains the others
			lastErr = fmt.Errorf("%w; last error: %w", errNoMember, err)
		}
		if time.Now().After(p.retryEnd) {
			return nil, lastErr
		}
		if !clock.Sleep(ctx, pause-time.Since(began)) {
			return nil, context.Cause(ctx)
		}
	}
}

// isFinal reports whether a retry would get the same error, or has had its time.
func isFinal(err error) bool {
	final := []error{errNoMember, sdk.ErrUnauthenticated, sdk.ErrNotPermitted, sdk.ErrTooLarge, sdk.ErrClosed, restframe.ErrLongResponse}
	return slices.ContainsFunc(final, func(target error) bool { return errors.Is(err, target) })
}

// isTemporary reports whether another member, or the same one a moment later, may answer differently.
func isTemporary(resp *memberResponse) bool {
	return hasOutageCode(resp, "uncertain", "shutting_down", "unavailable")
}

// hasOutageCode reports whether a response has the status 503, and one of the codes.
func hasOutageCode(resp *memberResponse, codes ...string) bool {
	if resp.status != http.StatusServiceUnavailable {
		return false
	}
	var problem struct{ Code string }
	_ = json.Unmarshal(resp.body, &problem)
	return slices.Contains(codes, problem.Code)
}

// readJSON decodes the response to a read. It leaves value as it is if the object is missing, or hidden from the account.
func (u *upstream) readJSON(ctx context.Context, p *proxyRequest, value any) error {
	ctx, cancel := context.WithTimeoutCause(ctx, u.limits.RetryTimeout, errNoMember)
	defer cancel()
	for {
		switch result := u.exchange(ctx, p); {
		case result.succeeded():
			return json.Unmarshal(result.resp.body, value)
		case !result.isIncomplete():
			return nil
		case !clock.Sleep(ctx, roundDelay):
			return result.failure()
		}
	}
}
