//go:build linux

package clustertest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"
)

// A SessionInfo is a session as the API returns it.
type SessionInfo struct {
	Session  string    `json:"session"`
	TTL      Duration  `json:"ttl"`
	Deadline time.Time `json:"deadline"` // by the member's clock
	Revision int64     `json:"revision"`

	Sent time.Time `json:"-"` // when the client sent the request that was answered
}

// A Duration is a duration that JSON has as text, such as "30s".
type Duration time.Duration

// UnmarshalText parses text with [time.ParseDuration].
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	*d = Duration(v)
	return err
}

// A Hold is a held lock or a place in its queue, as the API returns it.
type Hold struct {
	Name     string    `json:"name"`
	Session  string    `json:"session"`
	Token    int64     `json:"token"`
	State    string    `json:"state"` // "held", "waiting" or "released"
	TTL      Duration  `json:"ttl"`
	Deadline time.Time `json:"deadline"` // of the session, by the member's clock
	Position int       `json:"position"` // number of holders and waiters ahead; 0: the session holds the lock
	Ticket   string    `json:"ticket"`   // identifies the place in the queue in requests to /v1/tickets
	Repeated bool      `json:"repeated"` // an earlier request with the same id had this effect already
	Revision int64     `json:"revision"`

	DeadlineAfterMS int64 `json:"deadline_after_ms"` // from the request's arrival; 0: the member has not sent it

	Endpoint string    `json:"-"` // URL of the member that answered
	Sent     time.Time `json:"-"` // when the client sent the request that was answered
	Status   int       `json:"-"` // the answer's HTTP status
	Attempts int       `json:"-"` // how often the client has sent the request; also set after an error
	Tokens   []int64   `json:"-"` // the tokens of all holds in the answer, sorted by name
}

// SafeTime returns the time until which the client may rely on the hold, by the rule of docs/programs/http-api.md.
func (h Hold) SafeTime() time.Time {
	lasts := cmp.Or(time.Duration(h.DeadlineAfterMS)*time.Millisecond, time.Duration(h.TTL))
	return h.Sent.Add(lasts - lasts/1000)
}

// String describes the hold for a test's messages.
func (h Hold) String() string { return fmt.Sprintf("%s %s with token %d", h.Name, h.State, h.Token) }

// An Acquire has the options for acquiring a lock. The zero value does not wait, and opens a new session.
type Acquire struct {
	Session   string
	TTL       time.Duration // of the new session; 0: the server's default
	Wait      time.Duration
	RequestID string // empty: a new one
	Owner     string
	Reason    string
	Compat    string        // "all": the request creates the aliases for kazoo itself
	LockDelay time.Duration // how long nobody gets the lock after the session has expired
}

// A Queue is a lock's holder and waiters, as the API returns it.
type Queue struct {
	Name       string       `json:"name"`
	State      string       `json:"state"`      // "free", "held", or "resting" during a lock-delay
	Holder     *QueueEntry  `json:"holder"`     // nil: none; only the first, if several readers hold the lock
	Waiters    []QueueEntry `json:"waiters"`    // at most 1000
	Contenders int          `json:"contenders"` // number of all holders and waiters
	Revision   int64        `json:"revision"`
}

// A QueueEntry is the holder or a waiter in a queue.
type QueueEntry struct {
	Token    int64  `json:"token"`
	Session  string `json:"session"`
	State    string `json:"state"`
	Position int    `json:"position"`
	Owner    string `json:"owner"`
	Protocol string `json:"protocol"` // "rest", "stream" or "zookeeper"
	Znode    string `json:"znode"`
}

// All returns Holder, if there is one, and Waiters.
func (q *Queue) All() []QueueEntry {
	if q.Holder == nil {
		return q.Waiters
	}
	return append([]QueueEntry{*q.Holder}, q.Waiters...)
}

// A Fence has the highest token that was checked against it. It rejects lower ones.
type Fence struct {
	Name     string `json:"name"`
	Highest  int64  `json:"highest"`
	Revision int64  `json:"revision"`
}

// OpenSession opens a session. The caller must keep it alive.
func (c *Client) OpenSession(ctx context.Context, ttl time.Duration) (SessionInfo, error) {
	var info SessionInfo
	a, err := c.do(ctx, request{method: http.MethodPost, path: "/v1/sessions", body: map[string]any{"ttl": ttl.String(), "request_id": RequestID()}}, &info)
	info.Sent = a.sent
	return info, err
}

// KeepSessionAlive sends a keepalive for a session.
func (c *Client) KeepSessionAlive(ctx context.Context, session string) (SessionInfo, error) {
	var info SessionInfo
	a, err := c.do(ctx, request{method: http.MethodPost, path: "/v1/sessions/" + session + "/keepalive"}, &info)
	info.Sent = a.sent
	return info, err
}

// Session returns a session with a linearizable read.
func (c *Client) Session(ctx context.Context, session string) (SessionInfo, error) {
	var info SessionInfo
	_, err := c.do(ctx, request{method: http.MethodGet, path: "/v1/sessions/" + session + "?consistency=linearizable"}, &info)
	return info, err
}

// CloseSession closes a session.
func (c *Client) CloseSession(ctx context.Context, session string) error {
	_, err := c.do(ctx, request{method: http.MethodDelete, path: "/v1/sessions/" + session}, &struct{}{})
	return err
}

// body returns the request's JSON body. An enqueue has no "wait".
func (a *Acquire) body(wait bool) map[string]any {
	body := map[string]any{"request_id": a.RequestID}
	if a.RequestID == "" {
		body["request_id"] = RequestID()
	}
	if a.Session != "" {
		body["session"] = a.Session
	}
	if a.TTL != 0 {
		body["ttl"] = a.TTL.String()
	}
	if wait && a.Wait != 0 {
		body["wait"] = a.Wait.String()
	}
	if a.Owner != "" {
		body["owner"] = a.Owner
	}
	if a.Reason != "" {
		body["reason"] = a.Reason
	}
	if a.LockDelay != 0 {
		body["lock_delay"] = a.LockDelay.String()
	}
	if a.Compat != "" {
		body["compat"] = a.Compat
	}
	return body
}

// Acquire acquires a lock. It waits for at most a.Wait.
func (c *Client) Acquire(ctx context.Context, name string, a Acquire) (Hold, error) {
	return c.hold(ctx, request{method: http.MethodPost, path: lockPath("locks", name, "/acquire"), body: a.body(true), wait: a.Wait})
}

// Enqueue joins a lock's queue and returns without waiting for the lock.
func (c *Client) Enqueue(ctx context.Context, name string, a Acquire) (Hold, error) {
	return c.hold(ctx, request{method: http.MethodPost, path: lockPath("locks", name, "/enqueue"), body: a.body(false)})
}

// KeepAlive sends a keepalive for the session that holds or waits for a lock, and returns the state of the
// hold.
func (c *Client) KeepAlive(ctx context.Context, name, session string) (Hold, error) {
	return c.hold(ctx, request{method: http.MethodPost, path: lockPath("locks", name, "/keepalive"), body: map[string]any{"session": session}})
}

// Release releases a lock or leaves its queue.
func (c *Client) Release(ctx context.Context, name, session string, token int64) (Hold, error) {
	return c.hold(ctx, request{method: http.MethodPost, path: lockPath("locks", name, "/release"), body: map[string]any{"session": session, "token": token}})
}

func (c *Client) hold(ctx context.Context, r request) (Hold, error) {
	var answer struct {
		Hold
		Holds []Hold `json:"holds"` // of a request for several locks
	}
	a, err := c.do(ctx, r, &answer)
	if len(answer.Holds) == 0 {
		answer.Holds = []Hold{answer.Hold}
	}
	h := answer.Holds[0]
	for _, each := range answer.Holds {
		h.Tokens = append(h.Tokens, each.Token)
	}
	h.Endpoint, h.Sent, h.Status, h.Attempts = a.endpoint, a.sent, a.status, a.attempts
	return h, err
}

// Request is like [Client.Do] for a request whose answer has fields of a [Hold]. Of several holds, it returns the first,
// with the Tokens of all.
func (c *Client) Request(ctx context.Context, method, path string, body map[string]any, wait time.Duration) (Hold, error) {
	return c.hold(ctx, request{method: method, path: path, body: body, wait: wait})
}

// SessionHolds returns a session's holds and waits with a linearizable read.
func (c *Client) SessionHolds(ctx context.Context, session string) ([]Hold, error) {
	var answer struct{ Holds []Hold }
	_, err := c.do(ctx, request{method: http.MethodGet, path: "/v1/sessions/" + session + "/holds?consistency=linearizable"}, &answer)
	return answer.Holds, err
}

// Queue returns a lock's queue with a linearizable read.
func (c *Client) Queue(ctx context.Context, name string) (Queue, error) {
	var q Queue
	_, err := c.do(ctx, request{method: http.MethodGet, path: lockPath("locks", name, "") + "?consistency=linearizable&limit=1000"}, &q)
	return q, err
}

// CheckFence checks a token against a fence, and raises the fence to it.
func (c *Client) CheckFence(ctx context.Context, name string, token int64) (Fence, error) {
	var f Fence
	_, err := c.do(ctx, request{method: http.MethodPost, path: lockPath("fences", name, "/check"), body: map[string]any{"token": token}}, &f)
	return f, err
}

// Fence returns a fence with a linearizable read.
func (c *Client) Fence(ctx context.Context, name string) (Fence, error) {
	var f Fence
	_, err := c.do(ctx, request{method: http.MethodGet, path: lockPath("fences", name, "") + "?consistency=linearizable"}, &f)
	return f, err
}

// Ready returns the readiness of the client's first endpoint. It does not retry.
func (c *Client) Ready(ctx context.Context) (Readiness, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.AttemptTimeout)
	defer cancel()
	var r Readiness
	var err error
	if r.StatusCode, err = getJSON(ctx, c.http, c.options.Endpoints[0]+"/readyz", &r); err != nil {
		return r, fmt.Errorf("get the readiness of %s: %w", c.options.Endpoints[0], err)
	}
	return r, nil
}

// Do sends any other request and decodes the answer into the value that into points to. A nil body sends
// none. The wait is the time for which the request asks the server to wait.
func (c *Client) Do(ctx context.Context, method, path string, body map[string]any, wait time.Duration, into any) error {
	_, err := c.do(ctx, request{method: method, path: path, body: body, wait: wait}, into)
	return err
}
