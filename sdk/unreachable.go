package sdk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"syscall"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// An UnreachableError reports why no member could be reached. It matches [ErrUnreachable] and Err. Its text
// explains common mistakes, so programs that use the REST API may also create one, from errors of net/http.
type UnreachableError struct {
	Endpoints []string
	Failures  map[string]error // the last error of each endpoint; none for an endpoint that has not failed yet
	Err       error            // why the attempt ended, for example [context.DeadlineExceeded]
}

func (e *UnreachableError) Error() string {
	reasons := make([]string, len(e.Endpoints))
	for i, endpoint := range e.Endpoints {
		reasons[i] = fmt.Sprintf("%s (%s)", endpoint, failureText(endpoint, e.Failures[endpoint]))
	}
	text := "no member answers at " + strings.Join(reasons, ", ")
	if e.nothingRunsLocally() {
		text += "; if none listens at another address, 'lockkeeper serve' starts one"
	}
	return text
}

// nothingRunsLocally reports whether all endpoints are on this machine and refuse connections.
func (e *UnreachableError) nothingRunsLocally() bool {
	for _, endpoint := range e.Endpoints {
		u, err := url.Parse(endpoint)
		if err != nil || lacksPort(endpoint) || !errors.Is(e.Failures[endpoint], syscall.ECONNREFUSED) {
			return false
		}
		ip, err := netip.ParseAddr(u.Hostname())
		if u.Hostname() != "localhost" && (err != nil || !ip.IsLoopback()) {
			return false
		}
	}
	return true
}

// Is reports whether target is [ErrUnreachable].
func (e *UnreachableError) Is(target error) bool { return target == ErrUnreachable }

// Unwrap returns Err.
func (e *UnreachableError) Unwrap() error { return e.Err }

func (c *Client) unreachableError(cause error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return &UnreachableError{Endpoints: c.endpoints, Failures: maps.Clone(c.dialFailures), Err: cause}
}

// failureText explains briefly why an endpoint could not be reached.
func failureText(endpoint string, err error) string {
	text := ""
	if dialErr, ok := errors.AsType[*dialError](explainDialError(endpoint, nil, err)); ok {
		return dialErr.problem
	}
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound {
		text = "no such host"
	} else if ok && dnsErr.IsTimeout {
		return "the name server does not answer"
	} else if errno, ok := errors.AsType[syscall.Errno](err); ok {
		text = errno.Error()
	} else if err == nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		text = "no answer"
	} else {
		text = err.Error()
	}
	if lacksPort(endpoint) {
		text += "; the URL has no port, and members use " + defaultPort + " by default"
	}
	return text
}

// A dialError explains a failed dial whose cause explainDialError recognises, such as a wrong port or scheme in the
// endpoint.
type dialError struct {
	problem string
	err     error
}

func (e *dialError) Error() string { return e.problem }
func (e *dialError) Unwrap() error { return e.err }

const wrongPort = "this is not Lockkeeper's HTTP port; it is " + defaultPort + " unless --http-listen says otherwise"

// noAnswer lists the reasons to close a connection without a response. With TLS, a full member sends none.
const noAnswer = "it closed the connection without an answer; Lockkeeper's HTTP port is " + defaultPort +
	" unless --http-listen says otherwise; if the port is right, the member is stopping or has reached --max-conns"

// explainDialError replaces the error of an HTTP request if it recognises the cause. The result is a [*RemoteError] if
// the member sent an error, or if the client's own credentials are unusable, and else a [*dialError]. response is nil if
// there was none.
func explainDialError(endpoint string, response *http.Response, err error) error {
	problem, explained := errors.AsType[*memberhttp.Error](err)
	switch {
	case err == nil:
		return nil
	case explained && problem.Field != "": // the problem is the client's own certificate or secret
		return newRemoteError(codeUnauthenticated, problem.Error(), "")
	case explained: // the problem is the member's certificate, or a unix socket
		return &dialError{problem.Error(), err}
	case response == nil && errors.Is(err, http.ErrSchemeMismatch):
		return &dialError{"the member speaks HTTP and not HTTPS; write http" + strings.TrimPrefix(endpoint, "https"), err}
	case response == nil && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)):
		return &dialError{noAnswer, err}
	case response == nil && (strings.Contains(err.Error(), "malformed HTTP response") || strings.Contains(err.Error(), "readLoopPeekFail")):
		// net/http returns the second text for a server that sends data before the request.
		return &dialError{wrongPort, err}
	case response == nil:
		return err
	}
	if response.Body != nil {
		body, _ := io.ReadAll(io.LimitReader(response.Body, 1024)) // package websocket keeps no more
		var problem struct{ Code, Detail, Fix string }
		if json.Unmarshal(body, &problem) == nil && errorsByCode[problem.Code] != nil {
			return newRemoteError(problem.Code, problem.Detail, problem.Fix)
		}
		if memberhttp.WantsHTTPS(response.StatusCode, body) {
			return &dialError{"the member speaks HTTPS; write https" + strings.TrimPrefix(endpoint, "http"), err}
		}
	}
	if response.StatusCode == http.StatusUpgradeRequired {
		return &dialError{"a proxy has dropped the WebSocket's headers; let it pass on Upgrade and Connection (nginx: proxy_http_version 1.1, proxy_set_header Upgrade and Connection)", err}
	}
	if scheme, _, _ := strings.Cut(response.Header.Get("WWW-Authenticate"), " "); scheme != "" && scheme != "Bearer" {
		return &dialError{"a proxy asks for its own login; let requests with an account's secret pass (nginx: auth_basic)", err}
	}
	// A member sets this header in every response with a status below 500. Other responses, and a proxy's own, may lack it.
	switch status := response.StatusCode; {
	case response.Header.Get("Lockkeeper-Revision") != "", status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		return &dialError{"it answered " + response.Status, err}
	case status < http.StatusBadRequest, status == http.StatusNotFound:
		return &dialError{wrongPort + "; a proxy must pass on WebSockets at " + wire.Path, err}
	}
	return &dialError{"it answered " + response.Status + "; if it is a proxy, let it pass on WebSockets (Envoy: upgrade_configs); otherwise " + wrongPort, err}
}
