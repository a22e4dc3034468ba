//go:build linux

package clustertest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// ClientOptions configure a [Client]. [NewClient] requires Endpoints, and no other option. [Cluster.Client]
// requires none, and has its own defaults for Endpoints and Dial.
type ClientOptions struct {
	Endpoints      []string      // tried in this order
	Dial           Dial          // connects to the members; if nil, NewClient uses net/http's default dialer
	HTTP           *http.Client  // for members with a certificate; nil: one that uses Dial
	AttemptTimeout time.Duration // timeout of one attempt, in addition to the wait for a lock; 0: 12s
	NoRetry        bool          // never retry a request
}

// A Client is a REST client with retries. If a connection breaks, or a member answers 503 or 429, it sends
// the same request with the same request id to the next member. It counts answers and failures. Its methods
// block until they get a final answer or ctx ends. A Client is safe for concurrent use.
type Client struct {
	options ClientOptions
	http    *http.Client

	mu      sync.Mutex
	current int // index of the endpoint to use
	seen    Stats
}

// Stats has a client's statistics.
type Stats struct {
	Answers map[int]int   // number of answers by HTTP status
	Broken  int           // attempts without an answer
	Refused int           // attempts whose connection was refused; Broken includes them
	Failed  []Failure     // the first 1000 answers with status 5xx
	Longest time.Duration // the longest call with a final answer, including retries, less the wait that it asked for
}

// A Failure is an answer with status 5xx.
type Failure struct {
	Endpoint   string
	Request    string
	Status     int
	Code       string
	RetryAfter string
	Sent, Got  time.Time
}

const maxFailures = 1000

const retryPause = 50 * time.Millisecond

const maxResponseBytes = 16 << 20

// NewClient returns a client. Call Close to free its connections.
func NewClient(o ClientOptions) *Client {
	if o.AttemptTimeout == 0 {
		o.AttemptTimeout = 12 * time.Second
	}
	if o.HTTP == nil {
		o.HTTP = &http.Client{Transport: &http.Transport{DialContext: o.Dial, MaxIdleConnsPerHost: 64}}
	}
	return &Client{options: o, http: o.HTTP, seen: Stats{Answers: map[int]int{}}}
}

// Client returns a client of the cluster. By default it uses the endpoints of all members, and
// connects to them as the cluster does.
func (c *Cluster) Client(o ClientOptions) *Client {
	if o.Endpoints == nil {
		o.Endpoints = c.Endpoints()
	}
	if o.Dial == nil {
		o.Dial = c.dial
	}
	if o.HTTP == nil {
		o.HTTP = c.adminHTTP
	}
	return NewClient(o)
}

// Close closes idle connections. The client can still be used.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Stats returns a copy of the statistics.
func (c *Client) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.seen
	s.Answers = map[int]int{}
	for status, n := range c.seen.Answers {
		s.Answers[status] = n
	}
	s.Failed = append([]Failure(nil), c.seen.Failed...)
	return s
}

// A Problem is an error answer of the API.
type Problem struct {
	Status   int    `json:"status"`
	Code     string `json:"code"`
	Detail   string `json:"detail"`
	Cause    string `json:"cause"`
	Position int    `json:"position"`
	Highest  int64  `json:"highest"`
	Revision int64  `json:"revision"`

	Endpoint   string    `json:"-"`
	RetryAfter string    `json:"-"`
	Sent       time.Time `json:"-"`
}

func (p *Problem) Error() string {
	return fmt.Sprintf("%s answered %d %s: %s", p.Endpoint, p.Status, p.Code, p.Detail)
}

// ErrorCode returns the API's error code, such as "lock_held", if err is a [Problem], and otherwise "".
func ErrorCode(err error) string {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Code
	}
	return ""
}

// RequestID returns a new unique request id.
func RequestID() string { return rand.Text() }

// A request is an API request. Its attempts are equal, except that a field "attempt" in the body counts up.
type request struct {
	method, path string
	body         map[string]any
	wait         time.Duration // how long the server may wait for a lock
}

// encode returns the body of the request's nth attempt, or nil if it has none.
func (r *request) encode(n int) ([]byte, error) {
	if r.body == nil {
		return nil, nil
	}
	body := maps.Clone(r.body)
	if first, ok := body["attempt"].(int); ok {
		body["attempt"] = first + n - 1
	}
	return json.Marshal(body)
}

// A response describes the attempt that was answered.
type response struct {
	endpoint       string
	status         int       // of the answer
	attempts       int       // how many the client has sent, with this one
	sent, received time.Time // when the attempt was sent and answered
}

// do sends a request until it gets a final answer, and decodes the answer's JSON. into must be a pointer.
func (c *Client) do(ctx context.Context, r request, into any) (response, error) {
	start := time.Now()
	for attempts := 1; ; attempts++ {
		body, err := r.encode(attempts)
		if err != nil {
			return response{}, err
		}
		c.mu.Lock()
		index := c.current
		c.mu.Unlock()
		endpoint := c.options.Endpoints[index]
		a, err := c.send(ctx, endpoint, &r, body, into)
		a.attempts = attempts
		p, answered := errors.AsType[*Problem](err)
		retry := answered && (p.Status == http.StatusServiceUnavailable || p.Status == http.StatusTooManyRequests)
		if err == nil || answered && !retry || c.options.NoRetry {
			c.recordDuration(time.Since(start) - r.wait)
			return a, err
		}
		if ctx.Err() != nil {
			return a, errors.Join(ctx.Err(), err)
		}
		c.mu.Lock()
		if c.current == index { // otherwise a concurrent call has already switched to the next endpoint
			c.current = (index + 1) % len(c.options.Endpoints)
		}
		c.mu.Unlock()
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
}

func (c *Client) recordDuration(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen.Longest = max(c.seen.Longest, d)
}

// send makes one attempt at one endpoint.
func (c *Client) send(ctx context.Context, endpoint string, r *request, body []byte, into any) (a response, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.AttemptTimeout+r.wait)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.method, endpoint+r.path, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	a.endpoint, a.sent = endpoint, time.Now()
	resp, err := c.http.Do(req)
	var text []byte
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
		resp.Body.Close()
	}
	a.received = time.Now()
	if err == nil && memberhttp.WantsHTTPS(resp.StatusCode, text) {
		err = errors.New("the member uses HTTPS")
	}
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.seen.Broken++
		if errors.Is(err, syscall.ECONNREFUSED) {
			c.seen.Refused++
		}
		return a, err
	}
	if a.status = resp.StatusCode; a.status/100 == 2 {
		c.recordResponse(r, resp, a, nil)
		return a, json.Unmarshal(text, into)
	}
	p := &Problem{Status: resp.StatusCode, Endpoint: endpoint, Sent: a.sent, RetryAfter: resp.Header.Get("Retry-After")}
	if err := json.Unmarshal(text, p); err != nil {
		p.Detail = string(text)
	}
	c.recordResponse(r, resp, a, p)
	return a, p
}

func (c *Client) recordResponse(r *request, resp *http.Response, a response, p *Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen.Answers[resp.StatusCode]++
	if resp.StatusCode >= 500 && len(c.seen.Failed) < maxFailures {
		c.seen.Failed = append(c.seen.Failed, Failure{
			Endpoint: a.endpoint, Request: r.method + " " + r.path, Status: p.Status, Code: p.Code,
			RetryAfter: p.RetryAfter, Sent: a.sent, Got: a.received,
		})
	}
}

// lockPath returns the path of a route such as /v1/locks/orders/42/acquire. The kind is "locks" or "fences".
func lockPath(kind, name, action string) string {
	parts := strings.Split(name, "/")
	for i, p := range parts {
		parts[i] = url.PathEscape(p)
	}
	return "/v1/" + kind + "/" + strings.Join(parts, "/") + action
}
