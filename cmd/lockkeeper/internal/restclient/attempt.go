package restclient

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// busyPause is the time before a read is repeated that a member has refused with 429.
const busyPause = 250 * time.Millisecond

// attempt is [Client.Request] for Do. It repeats a read for as long as the member is busy and ctx leaves time. After an
// error, maybeDone reports whether the request is a change that may have been made.
func (c *Client) attempt(ctx context.Context, method, endpoint, path string, body []byte) (response []byte, maybeDone bool, err error) {
	if method == http.MethodGet {
		response, err = c.read(ctx, endpoint, path)
		return response, false, err
	}
	c.findMember(ctx, endpoint)
	var connected atomic.Bool // from then on, the request may be on its way
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	response, err = c.Request(ctx, method, endpoint, path, body)
	return response, err != nil && connected.Load() && !isRefusal(err), err
}

func (c *Client) read(ctx context.Context, endpoint, path string) ([]byte, error) {
	if c.waits {
		return c.requestOnce(ctx, http.MethodGet, endpoint, path, nil)
	}
	for {
		response, err := c.Request(ctx, http.MethodGet, endpoint, path, nil)
		problem, ok := errors.AsType[*ProblemError](err)
		deadline, _ := ctx.Deadline()
		if !ok || problem.Status != http.StatusTooManyRequests || time.Until(deadline) < 2*busyPause {
			return response, err
		}
		select {
		case <-time.After(busyPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// isRefusal reports whether err proves that a request has changed nothing.
func isRefusal(err error) bool {
	if problem, ok := errors.AsType[*ProblemError](err); ok {
		return problem.ExitStatus() != exit.Uncertain
	}
	if other, ok := errors.AsType[*notMemberError](err); ok {
		return other.status < 500 // a proxy answers 502 or 504 if it loses the member's answer
	}
	_, rejected := errors.AsType[*memberhttp.Error](err)
	return rejected || errors.Is(err, errNotHTTP)
}

// uncertainError lists the errors of a change that one of the members may have made.
func uncertainError(errs []error) error {
	return exit.With(exit.Uncertain, errors.New("the change may have been made, but no member has confirmed it; "+
		"check the result before you try again:"+listErrors(errs)))
}
