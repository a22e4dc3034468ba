package sidecar

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/memberhttp"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// roundDelay is the pause before all members are tried again, because none has answered.
const roundDelay = 100 * time.Millisecond

// A memberResponse is the response of a member. It has either a body or an event stream.
type memberResponse struct {
	status int
	header http.Header
	body   []byte
	stream *http.Response // events; nil if body is set
	stop   func()         // must be called when the stream has ended
	parsed []holdReport   // see reports
}

// reports returns the result of parseReports. It parses the body only once.
func (r *memberResponse) reports() []holdReport {
	if r.parsed == nil {
		r.parsed = parseReports(r.body)
	}
	return r.parsed
}

var (
	errNoMember = errors.New("no member answers")
	errNotSent  = errors.New("the request was not sent") // see isNotSent
	errRejected = errors.New("the member rejects the sidecar's credentials")
)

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

// sendToMembers sends a request to the member that the SDK client is connected to, and then to the others,
// until one answers. It gives up when ctx ends, when none has answered and one has rejected the sidecar's
// credentials, or when all members have failed for --retry-timeout, not counting the time that the request asks
// to wait. A request that is not repeatable is sent again only if no member has executed it.
func (u *upstream) sendToMembers(ctx context.Context, p *proxyRequest) (*memberResponse, error) {
	lastErr := errNoMember
	var rejected error // a member's rejection of the credentials; reported even if other members fail afterwards
	p.received = time.Now()
	p.waitEnd = cmp.Or(p.waitEnd, p.received.Add(p.wait()))
	p.retryEnd = latest(p.received, p.waitEnd).Add(u.limits.RetryTimeout)
	for {
		connected := u.connectedMember()
		p.withoutStream = connected == ""
		for _, endpoint := range u.endpoints(connected) {
			resp, err := u.sendAttempt(ctx, endpoint, p)
			p.inDoubt = p.inDoubt || err != nil && !isNotSent(err) || err == nil && isUncertain(resp)
			switch {
			case err == nil && p.hasEndedUnseen(resp):
				return nil, fmt.Errorf("the request has ended, and its response was lost: %w", lastErr)
			case err == nil && !(p.repeatable() && isTemporary(resp)):
				return resp, nil
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case err == nil:
				lastErr = fmt.Errorf("%s returned %d: %s", endpoint, resp.status, bytes.TrimSpace(resp.body[:min(len(resp.body), 256)]))
			case !p.repeatable() && !isNotSent(err):
				return nil, err
			case errors.Is(err, errNoMember):
				return nil, err
			case errors.Is(err, errRejected):
				rejected = err
			default:
				lastErr = err
			}
			u.requestClient.CloseIdleConnections() // a new connection may reach another member
			if errors.Is(err, errOverdue) {
				p.overdue++
			}
			if errors.Is(err, errFailover) || errors.Is(err, errOverdue) {
				break // the next attempt goes to the endpoint of the stream
			}
		}
		if rejected != nil { // a retry would not help before the credentials files are replaced
			return nil, fmt.Errorf("%w; last error: %w", errNoMember, rejected)
		}
		if time.Now().After(p.retryEnd) {
			return nil, fmt.Errorf("%w; last error: %w", errNoMember, lastErr)
		}
		if !clock.Sleep(ctx, roundDelay) {
			return nil, context.Cause(ctx)
		}
	}
}

// sendToCluster sends a request to one endpoint, unless that belongs to another cluster.
func (u *upstream) sendToCluster(ctx context.Context, endpoint string, p *proxyRequest) (resp *memberResponse, err error) {
	checkErr := u.checkCluster(ctx, endpoint)
	err = checkErr
	if checkErr == nil {
		resp, err = u.send(ctx, u.requestClient, endpoint, p)
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if checkErr != nil {
		err = fmt.Errorf("%w: %w", errNotSent, err)
	}
	return resp, err
}

// checkCluster returns an error that matches [sdk.ErrOtherCluster] if the member belongs to another cluster than
// the SDK client. It skips the member that the client is connected to, which the client has checked. Members of
// older versions do not report their cluster and are accepted.
func (u *upstream) checkCluster(ctx context.Context, endpoint string) error {
	c := u.client.Load()
	if c == nil || c.Endpoint() == endpoint || c.ClusterID() == "" {
		return nil
	}
	resp, err := u.send(ctx, u.requestClient, endpoint, newRead("/readyz", ""))
	if err != nil {
		return err
	}
	var health struct{ Cluster string }
	_ = json.Unmarshal(resp.body, &health) // a load balancer may answer without JSON
	if health.Cluster != "" && health.Cluster != c.ClusterID() {
		return fmt.Errorf("%w: %s belongs to cluster %s, not %s", sdk.ErrOtherCluster, endpoint, health.Cluster, c.ClusterID())
	}
	return nil
}

// isTemporary reports whether another member, or the same one a moment later, may answer differently.
func isTemporary(resp *memberResponse) bool {
	return isUncertain(resp) || hasOutageCode(resp, "shutting_down", "unavailable", "too_many_connections")
}

// isUncertain reports whether a response leaves open if the request has taken effect.
func isUncertain(resp *memberResponse) bool {
	return hasOutageCode(resp, "uncertain", "") // "": from a load balancer
}

// hasOutageCode reports whether a response has the status 502 or 503, and one of the codes.
func hasOutageCode(resp *memberResponse, codes ...string) bool {
	if resp.status != http.StatusServiceUnavailable && resp.status != http.StatusBadGateway {
		return false
	}
	var problem struct{ Code string }
	_ = json.Unmarshal(resp.body, &problem)
	return slices.Contains(codes, problem.Code)
}

// isNotSent reports whether the error proves that no member has executed the request.
func isNotSent(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	_, refused := errors.AsType[*memberhttp.Error](err) // a failed handshake, or rejected credentials
	return ok && op.Op == "dial" || refused || errors.Is(err, errNotSent) || errors.Is(err, errRejected)
}

// send sends a request to one member.
func (u *upstream) send(ctx context.Context, via *http.Client, endpoint string, p *proxyRequest) (*memberResponse, error) {
	url := memberhttp.URL(endpoint) + p.path
	if p.query != "" {
		url += "?" + p.query
	}
	req, err := http.NewRequestWithContext(ctx, p.method, url, bytes.NewReader(p.body))
	if err != nil {
		return nil, err
	}
	copyHeaders(req.Header, p.header, requestHeaders)
	if p.session != "" {
		req.Header.Set("User-Agent", memberhttp.SidecarAgent+p.session)
	}
	resp, err := via.Do(req)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream") {
		return &memberResponse{status: resp.StatusCode, header: resp.Header, stream: resp}, nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, int64(u.limits.MaxResponseBytes)+1))
	if err != nil {
		return nil, err
	}
	if len(body) > u.limits.MaxResponseBytes {
		return nil, fmt.Errorf("%s returned more than %d bytes; raise --max-answer-bytes", endpoint, u.limits.MaxResponseBytes)
	}
	if memberhttp.WantsHTTPS(resp.StatusCode, body) {
		return nil, fmt.Errorf("%s: %w: the member uses HTTPS", endpoint, errNotSent)
	}
	if resp.StatusCode == http.StatusGatewayTimeout { // members never send it; the request may have been executed
		return nil, fmt.Errorf("%s: a proxy has ended the request (504); raise its time limit above the longest wait (nginx: proxy_read_timeout)", endpoint)
	}
	if resp.StatusCode == http.StatusUnauthorized { // the application cannot correct the sidecar's credentials
		var problem struct{ Detail, Fix string }
		_ = json.Unmarshal(body, &problem)
		return nil, fmt.Errorf("%s: %w: %s; %s", endpoint, errRejected, problem.Detail, problem.Fix)
	}
	if p.needsMember(resp.StatusCode) && !isFromMember(resp.StatusCode, body) {
		return nil, fmt.Errorf("%s: a proxy has answered %d in place of a member; check its routes", endpoint, resp.StatusCode)
	}
	return &memberResponse{status: resp.StatusCode, header: resp.Header, body: body}, nil
}

// needsMember reports whether a response with that status counts only if a member has sent it, because the sidecar or the
// application would conclude from it who has a hold.
func (p *proxyRequest) needsMember(status int) bool {
	switch status {
	case http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong, http.StatusRequestHeaderFieldsTooLarge:
		return false // no repetition can pass
	case http.StatusBadRequest, http.StatusForbidden:
		if p.route.effect.begins() {
			return false // a filter that refuses this name would also refuse each undo
		}
	}
	isOwnRead := p.arrived.IsZero() && p.method == get && strings.HasPrefix(p.path, "/v1/")
	return completes(status) && (isOwnRead || p.route.effect != concernsNoHold)
}

// isFromMember reports whether a JSON response has the form that members of all versions give it.
func isFromMember(status int, body []byte) bool {
	if status < http.StatusMultipleChoices {
		return bytes.HasPrefix(body, []byte("{")) && bytes.Contains(body, []byte(`"revision":`))
	}
	return bytes.Contains(body, []byte(`"`+problemType))
}

// requestHeaders are forwarded from the application to members. Authorization is not: members get the sidecar's own
// credentials.
var requestHeaders = []string{"Accept", "Content-Type", "If-Match", "If-None-Match", "Last-Event-ID"}

// responseHeaders are forwarded from members to the application.
var responseHeaders = []string{"Allow", "Cache-Control", "Content-Type", "ETag", "Lockkeeper-Revision", "Lockkeeper-Version", "Retry-After"}

// copyHeaders copies the headers with the given names, if from has them.
func copyHeaders(to, from http.Header, names []string) {
	for _, name := range names {
		if v := from.Values(name); len(v) > 0 {
			to[http.CanonicalHeaderKey(name)] = v
		}
	}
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
