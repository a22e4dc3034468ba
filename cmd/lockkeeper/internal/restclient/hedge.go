package restclient

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

const (
	hedgeDelay    = 250 * time.Millisecond // after which a read is also sent on another connection; it doubles each time
	searchTimeout = 2 * time.Second        // of findMember
)

// chancesAt returns how many connections a request may try at one endpoint.
func (c *Client) chancesAt(endpoint string) int {
	if c.oneMember || strings.HasPrefix(endpoint, memberhttp.SocketPrefix) {
		return 1
	}
	return memberhttp.Chances(len(c.Endpoints))
}

// hedgedGet reads path. The endpoint may stand for several members, so hedgedGet also tries new connections if one
// fails or is slow. It returns the first answer, and leaves that connection open for the next request.
func (c *Client) hedgedGet(ctx context.Context, endpoint, path string) ([]byte, error) {
	type result struct {
		response []byte
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan result)
	var arriving atomic.Int64 // answers that have begun to arrive; further copies would take their bandwidth
	open := 0
	defer func() {
		cancel()
		for range open {
			<-results
		}
	}()
	var firstErr error // later ones are often only the end of ctx
	for started := 0; ; {
		var next <-chan time.Time
		if started < c.chancesAt(endpoint) && (started == 0 || ctx.Err() == nil) && arriving.Load() == 0 {
			if started > 0 {
				c.http.CloseIdleConnections()
			}
			go func() {
				var begun atomic.Int64
				trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { arriving.Add(1 - begun.Swap(1)) }}
				response, err := c.requestOnce(httptrace.WithClientTrace(ctx, trace), http.MethodGet, endpoint, path, nil)
				arriving.Add(-begun.Swap(1))
				results <- result{response, err}
			}()
			next = time.After(hedgeDelay << started)
			started, open = started+1, open+1
		}
		if open == 0 {
			return nil, firstErr
		}
		select {
		case <-next:
		case r := <-results:
			open--
			if r.err == nil || IsFinal(r.err) {
				return r.response, r.err
			}
			if firstErr == nil {
				firstErr = r.err
			}
		}
	}
}

// findMember leaves a connection to a ready member open, if the endpoint has one. It precedes requests that must not be
// sent several times at once. They are sent in any case, and report any error themselves.
func (c *Client) findMember(ctx context.Context, endpoint string) {
	if c.chancesAt(endpoint) == 1 {
		return
	}
	ctx, cancelShare := WithShare(ctx, 2)
	defer cancelShare()
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	_, _ = c.hedgedGet(ctx, endpoint, "/readyz")
}
