package restclient

import (
	"cmp"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"strings"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// A ProblemError is the problem document (RFC 9457) with which a member rejected a request.
type ProblemError struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Title  string `json:"title"`
	Detail string `json:"detail"`
	Fix    string `json:"fix"`
	Field  string `json:"field"`
	Reason string `json:"reason"` // of a forced release

	retryAfter string // seconds, from the header Retry-After; empty: not given
}

// A notMemberError reports a response that did not come from a Lockkeeper member, but perhaps from a proxy.
type notMemberError struct {
	endpoint string
	status   int
	https    bool   // the server expects HTTPS
	proxy    string // the proxy that was used; empty: none
	proxyFix string // how to avoid the proxy
}

func (e *notMemberError) Error() string {
	if e.https {
		return fmt.Sprintf("%s: the member uses HTTPS; write https%s", e.endpoint, strings.TrimPrefix(e.endpoint, "http"))
	}
	if e.status == http.StatusRequestHeaderFieldsTooLarge || e.status == http.StatusRequestURITooLong {
		return fmt.Sprintf("%s: the name or the secret is too long for HTTP (%d); only ZooKeeper clients can use such a name",
			e.endpoint, e.status)
	}
	if e.proxy != "" {
		return fmt.Sprintf("%s: the proxy %s answered HTTP %d instead of a member; %s", e.endpoint, e.proxy, e.status, e.proxyFix)
	}
	return fmt.Sprintf("%s is not a Lockkeeper member (HTTP %d); %s", e.endpoint, e.status, portHint)
}

// readProblem returns the error for a response with an error status, or with a body that a member would not send.
func (c *Client) readProblem(endpoint string, resp *http.Response, body []byte) error {
	p := &ProblemError{}
	kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if kind != "application/problem+json" || json.Unmarshal(body, p) != nil || p.Code == "" {
		return &notMemberError{
			endpoint, resp.StatusCode, memberhttp.WantsHTTPS(resp.StatusCode, body),
			c.proxyOf(resp.Request), noProxyHint(resp.Request),
		}
	}
	p.Status = resp.StatusCode
	p.retryAfter = resp.Header.Get("Retry-After")
	return p
}

// Error returns one line with the problem, its code and the remedy.
func (p *ProblemError) Error() string {
	text := cmp.Or(p.Detail, p.Title)
	line := fmt.Sprintf("%s (%s)", strings.TrimRight(text, "."), p.Code)
	switch {
	case p.Code == "unknown_route":
		line += "; the member is older than this command, or this is its --status-listen port"
	case p.Code == "loses_quorum" && p.Fix != "": // the member names the parameter of its route
		line += "; " + strings.Replace(p.Fix, "set force", "pass --force", 1)
	case p.Fix != "" && !strings.Contains(text, p.Fix): // some details include the remedy
		line += "; " + p.Fix
	case p.retryAfter != "":
		line += "; try again in " + p.retryAfter + " s"
	}
	return strings.ReplaceAll(line, "\n", " ")
}

// ExitStatus returns the exit code for this problem.
func (p *ProblemError) ExitStatus() int {
	switch {
	case p.Code == "uncertain":
		return exit.Uncertain
	case p.Code == "loses_quorum":
		return exit.LosesQuorum
	case p.Code == "deadlock":
		return exit.Deadlock
	case p.Status == http.StatusServiceUnavailable:
		return exit.Unavailable
	case p.Status == http.StatusNotFound, p.Status == http.StatusGone, p.Code == "not_held":
		return exit.NotFound
	case p.Status == http.StatusLocked:
		return exit.Held
	case p.Status == http.StatusBadRequest, p.Status == http.StatusRequestEntityTooLarge:
		return exit.Usage
	default:
		return exit.Failure
	}
}
