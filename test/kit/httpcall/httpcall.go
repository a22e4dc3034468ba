// Package httpcall sends the HTTP requests of tests. It imports only the standard library, so that the tests of any
// package can use it.
package httpcall

import (
	"cmp"
	"context"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
)

// A Request describes an HTTP request. Only URL is required.
type Request struct {
	Method string // GET if empty
	URL    string
	Body   string
	Header http.Header
	Host   string // the Host header; the host of the URL if empty
	Close  bool   // close the connection after the response

	// Via sends the request: a client's Do, or a transport's RoundTrip. The default is http.DefaultClient.Do.
	Via func(*http.Request) (*http.Response, error)
}

// A Response is an HTTP response whose body has been read and closed.
type Response struct {
	http.Response
	Body []byte
}

// Bearer returns a header that authenticates a request with secret.
func Bearer(secret string) http.Header {
	return http.Header{"Authorization": {"Bearer " + secret}}
}

// Send sends r and reads the whole response, unless ctx ends first. Any status counts as success. After an error,
// StatusCode is 0 if no response arrived.
func Send(ctx context.Context, r Request) (Response, error) {
	resp, err := Open(ctx, r)
	if err != nil {
		return Response{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return Response{Response: *resp, Body: body}, err
}

// MustSend calls [Send] with the test's context, and stops the test after an error. Cleanups and other goroutines
// than the test's must call Send instead.
func MustSend(tb testing.TB, r Request) Response {
	tb.Helper()
	resp, err := Send(tb.Context(), r)
	if err != nil {
		tb.Fatal(err)
	}
	return resp
}

// Open sends r and returns when the response's header has arrived. It suits a response that may not end, such as
// an event stream. The caller closes the body.
func Open(ctx context.Context, r Request) (*http.Response, error) {
	var body io.Reader
	if r.Body != "" {
		body = strings.NewReader(r.Body)
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, r.URL, body)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, r.Header)
	req.Host, req.Close = cmp.Or(r.Host, req.Host), r.Close
	if r.Via == nil {
		return http.DefaultClient.Do(req)
	}
	return r.Via(req)
}
