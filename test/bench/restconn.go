package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// A restConn is an HTTP client with one connection. Concurrent requests take turns.
type restConn struct {
	client *http.Client
	base   string
}

func newRESTConn(address string) *restConn {
	t := &http.Transport{MaxConnsPerHost: 1, MaxIdleConnsPerHost: 1, DisableCompression: true}
	return &restConn{client: &http.Client{Transport: t}, base: "http://" + address}
}

func (c *restConn) close() { c.client.CloseIdleConnections() }

var jsonType = []string{"application/json"}

// call sends a request, whose response must have a status below 300. It decodes the response into answer, unless that
// is nil.
func (c *restConn) call(ctx context.Context, method, path, body string, answer any) error {
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header["Content-Type"] = jsonType
	resp, err := c.client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode < http.StatusMultipleChoices && answer == nil {
		_, err := io.Copy(io.Discard, resp.Body)
		return err
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s: %s", path, resp.Status, bytes.TrimSpace(text))
	}
	return json.Unmarshal(text, answer)
}

// openSession opens a session and returns its id.
func (c *restConn) openSession(ctx context.Context, ttl time.Duration) (string, error) {
	var answer struct{ Session string }
	err := c.call(ctx, http.MethodPost, "/v1/sessions", fmt.Sprintf(`{"ttl":%q}`, ttl), &answer)
	return answer.Session, err
}

// holderToken returns the token of a lock's holder, or 0 if the lock is free.
func (c *restConn) holderToken(ctx context.Context, name string) (int64, error) {
	var answer struct{ Holder struct{ Token int64 } }
	err := c.call(ctx, http.MethodGet, "/v1/locks/"+name+"?consistency=linearizable", "", &answer)
	return answer.Holder.Token, err
}

// mutex returns the lock called name, for a session.
func (c *restConn) mutex(name, session string) *restMutex {
	path := "/v1/locks/" + name
	return &restMutex{conn: c, acquire: path + "/acquire", release: path + "/release", body: `{"session":"` + session + `"}`}
}

// A restMutex is a mutex of the REST API. Lock does not wait.
type restMutex struct {
	conn             *restConn
	acquire, release string // paths
	body             string
}

// Lock implements mutex.
func (m *restMutex) Lock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, m.acquire, m.body, nil)
}

// Unlock implements mutex.
func (m *restMutex) Unlock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, m.release, m.body, nil)
}
