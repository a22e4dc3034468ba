//go:build linux

package faults

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// fields are the fields of a REST request.
type fields = map[string]any

// with returns a copy of the fields with more of them.
func with(base, more fields) fields {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

// sceneTTL outlasts a test, so its sessions need no keepalives.
const sceneTTL = 10 * time.Minute

// A scene is a cluster in which a test decides when and where each attempt of a request arrives. Member a gets the
// late attempts and the faults.
type scene struct {
	cluster *clustertest.Cluster
	network *clustertest.Network
	a, b    *clustertest.Member // followers
	rest    *clustertest.Client // repeats requests at b and the leader
}

// namespace returns the network namespace of a member.
func (s *scene) namespace(m *clustertest.Member) *clustertest.Namespace {
	return s.network.Members[slices.Index(s.cluster.Members, m)]
}

// atA returns a client that reaches a even while it is cut off.
func (s *scene) atA(t *testing.T, retry bool) *clustertest.Client {
	c := s.cluster.Client(clustertest.ClientOptions{Endpoints: []string{s.a.URL()}, Dial: s.namespace(s.a).Dial, NoRetry: !retry, AttemptTimeout: clustertest.WaitTimeout})
	t.Cleanup(c.Close)
	return c
}

// dialSDK returns an SDK client whose endpoint is b.
func (s *scene) dialSDK(t *testing.T, connect clustertest.Dial) *sdk.Client {
	t.Helper()
	return dial(t, []string{s.b.URL()}, sdk.WithTTL(sceneTTL), sdk.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: connect}}))
}

// cut cuts a off, after it has caught up.
func (s *scene) cut(t *testing.T) {
	t.Helper()
	s.catchUp(t)
	s.network.Disconnect(t, s.namespace(s.a))
}

func (s *scene) catchUp(t *testing.T) {
	t.Helper()
	if _, err := s.atA(t, true).OpenSession(t.Context(), sceneTTL); err != nil {
		t.Fatal(err)
	}
}

// heal reconnects a and restarts it. A member that stops first finishes the clean-up of its requests.
func (s *scene) heal(t *testing.T) {
	t.Helper()
	s.network.Reconnect(t, s.namespace(s.a))
	s.catchUp(t)
	s.a.Stop(t)
	s.a.Restart(t)
}

func (s *scene) openSession(t *testing.T) string {
	t.Helper()
	info, err := s.rest.OpenSession(t.Context(), sceneTTL)
	if err != nil {
		t.Fatal(err)
	}
	return info.Session
}

// generation returns the generation of a session.
func (s *scene) generation(t *testing.T, session string) int64 {
	t.Helper()
	var info struct{ Generation int64 }
	s.read(t, "sessions/"+session, &info)
	return info.Generation
}

// read decodes the answer to a linearizable read.
func (s *scene) read(t *testing.T, path string, into any) {
	t.Helper()
	if err := s.rest.Do(t.Context(), http.MethodGet, "/v1/"+path+"?consistency=linearizable", nil, 0, into); err != nil {
		t.Fatal(err)
	}
}

// post sends a request that must succeed.
func (s *scene) post(t *testing.T, path string, body fields) clustertest.Hold {
	t.Helper()
	h, err := send(t.Context(), s.rest, path, body).wait()
	if err != nil {
		t.Fatalf("%s %v: %v", path, body, err)
	}
	return h
}

// A call is a request that runs in the background.
type call struct {
	done chan struct{}
	hold clustertest.Hold
	err  error
}

// send starts a POST request to a path below /v1/. It ends with ctx at the latest.
func send(ctx context.Context, client *clustertest.Client, path string, body fields) *call {
	c := &call{done: make(chan struct{})}
	wait, _ := body["wait"].(string)
	go func() {
		defer close(c.done)
		d, _ := time.ParseDuration(wait) // 0 if there is none
		c.hold, c.err = client.Request(ctx, http.MethodPost, "/v1/"+path, body, d)
	}()
	return c
}

func (c *call) wait() (clustertest.Hold, error) {
	<-c.done
	return c.hold, c.err
}

func (c *call) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// An acquireRequest is a request of one kind for names that only it uses.
type acquireRequest struct {
	names            []string
	acquire, release string // paths below /v1/
	body             fields
}

// newRequests returns a request of each kind. They share a new session, except the one that opens its own.
func (s *scene) newRequests(t *testing.T, variant string) []acquireRequest {
	t.Helper()
	session := fields{"session": s.openSession(t)}
	prefix := strings.ToLower(clustertest.RequestID()[:6]) + "/" + variant + "/"
	one := func(kind, name, acquire, release string, body fields) acquireRequest {
		route := kind + "/" + prefix + name + "/"
		return acquireRequest{[]string{prefix + name}, route + acquire, route + release, with(body, fields{"request_id": prefix + name})}
	}
	both := []string{prefix + "multi-1", prefix + "multi-2"}
	return []acquireRequest{
		one("locks", "mutex", "acquire", "release", session),
		one("locks", "one-shot", "acquire", "release", fields{"ttl": sceneTTL.String()}),
		one("locks", "write", "acquire", "release", with(session, fields{"mode": "write"})),
		one("locks", "reentrant", "acquire", "release", with(session, fields{"reentrant": true, "owner": "ann"})),
		one("semaphores", "semaphore", "acquire", "release", with(session, fields{"limit": 1})),
		one("elections", "election", "campaign", "resign", session),
		{both, "multilocks/acquire", "multilocks/release", with(session, fields{"names": both, "request_id": both[0]})},
	}
}

func (r acquireRequest) oneShot() bool { return r.body["session"] == nil }

// resource returns the path of the request's first lock, or of its semaphore.
func (r acquireRequest) resource() string {
	if r.body["limit"] != nil {
		return "semaphores/" + r.names[0]
	}
	return "locks/" + r.names[0]
}

// block takes each request's first name in another session. The returned function closes that session.
func (s *scene) block(t *testing.T, requests ...acquireRequest) (unblock func()) {
	t.Helper()
	session := s.openSession(t)
	for _, r := range requests {
		body := fields{"session": session, "request_id": "block"}
		if r.body["limit"] != nil {
			body["limit"] = 1
		}
		s.post(t, r.resource()+"/acquire", body)
	}
	return func() {
		if err := s.rest.CloseSession(t.Context(), session); err != nil && clustertest.ErrorCode(err) != "session_lost" {
			t.Fatal(err)
		}
	}
}

// release releases a hold of the request. The selector is its token or its request id.
func (s *scene) release(t *testing.T, r acquireRequest, h clustertest.Hold, selector fields) {
	t.Helper()
	body := with(selector, fields{"session": h.Session})
	if len(r.names) > 1 {
		body["names"] = r.names
	}
	_, err := send(t.Context(), s.rest, r.release, body).wait()
	if err != nil && !slices.Contains([]string{"not_held", "hold_lost", "session_lost"}, clustertest.ErrorCode(err)) { // it has ended before
		t.Errorf("%s: %v", r.release, err)
	}
}

// queue returns the numbers of holders and waiters of a lock or a semaphore.
func (s *scene) queue(t *testing.T, resource string) (holders, waiters int) {
	t.Helper()
	var q struct {
		Holder           fields
		Holders, Waiters []fields
	}
	s.read(t, resource, &q)
	return max(len(q.Holders), min(1, len(q.Holder))), len(q.Waiters)
}

func (s *scene) free(t *testing.T, resource string) bool {
	t.Helper()
	holders, waiters := s.queue(t, resource)
	return holders+waiters == 0
}

// waitQueued waits until a lock or semaphore has n waiters, or the call has ended.
func (s *scene) waitQueued(t *testing.T, resource string, n int, c *call) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "a request waits for "+resource, func() bool {
		_, waiters := s.queue(t, resource)
		return waiters >= n || c.ended()
	})
}

// checkHeld checks that a hold has not ended.
func (s *scene) checkHeld(t *testing.T, names []string, h clustertest.Hold) {
	t.Helper()
	holds, err := s.rest.SessionHolds(t.Context(), h.Session)
	for _, name := range names {
		if !slices.ContainsFunc(holds, func(o clustertest.Hold) bool { return o.Name == name && o.Token == h.Token && o.State == "held" }) {
			t.Errorf("the hold of %s with token %d has ended without a release (%v)", name, h.Token, err)
		}
	}
}
