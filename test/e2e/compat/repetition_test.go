//go:build linux

package compat

import (
	"net/http"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A repeatableHold is a hold whose acquire had a request id. The fixtures contain it as JSON.
type repeatableHold struct {
	Path  string
	Body  fields // of the acquire
	Last  bool   // no later hold has this path
	Token int64
}

type repeatableHolds []repeatableHold

// holdForRepetition acquires a lock, a permit, and a reentrant lock twice, each with a request id.
func holdForRepetition(t *testing.T, c *clustertest.Cluster) repeatableHolds {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	session, err := client.OpenSession(t.Context(), sessionTTL)
	if err != nil {
		t.Fatal(err)
	}
	holds := repeatableHolds{
		{Path: "/v1/locks/repeated/lock", Body: fields{}, Last: true},
		{Path: "/v1/semaphores/repeated/permit", Body: fields{"limit": 1}, Last: true},
		{Path: "/v1/locks/repeated/reentrant", Body: fields{"reentrant": true}},
		{Path: "/v1/locks/repeated/reentrant", Body: fields{"reentrant": true}, Last: true},
	}
	for i, h := range holds {
		h.Body["session"], h.Body["request_id"] = session.Session, clustertest.RequestID()
		hold, err := client.Request(t.Context(), http.MethodPost, h.Path+"/acquire", h.Body, 0)
		if err != nil {
			t.Fatalf("acquire %s: %v", h.Path, err)
		}
		holds[i].Token = hold.Token
	}
	return holds
}

// check checks that repeated requests find the holds, and that each release by request id ends exactly one.
func (holds repeatableHolds) check(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	post := func(path string, body fields) (clustertest.Hold, error) {
		return client.Request(t.Context(), http.MethodPost, path, body, 0)
	}
	for _, h := range holds {
		if again, err := post(h.Path+"/acquire", h.Body); err != nil || again.Token != h.Token {
			t.Errorf("the repeated acquire of %s gets token %d, %v; want %d", h.Path, again.Token, err, h.Token)
		}
		other, err := post(h.Path+"/acquire", fields{})
		if !slices.Contains([]string{"lock_held", "no_permits"}, clustertest.ErrorCode(err)) {
			t.Errorf("another client gets token %d, %v for %s; want a refusal", other.Token, err, h.Path)
		}
		if _, err := post(h.Path+"/release", fields{"session": h.Body["session"], "request_id": h.Body["request_id"]}); err != nil {
			t.Errorf("release %s: %v", h.Path, err)
		}
		if !h.Last {
			continue
		}
		if next, err := post(h.Path+"/acquire", fields{}); err != nil || next.Token <= h.Token {
			t.Errorf("after the release of %s, another client gets token %d, %v; want one above %d", h.Path, next.Token, err, h.Token)
		}
	}
}
