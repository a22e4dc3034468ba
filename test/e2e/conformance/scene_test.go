//go:build linux

package conformance

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	longTTL  = 10 * time.Minute // never passes in a test, so an expiry cannot hide a forgotten release
	shortTTL = 5 * time.Second  // for scenarios that wait for an expiry

	// settle is how long a scenario waits to show that something does not happen. A slow machine can hide a fault
	// then, but cannot fail a correct client.
	settle = 300 * time.Millisecond

	pollInterval = 25 * time.Millisecond
)

// patience returns how long a scenario waits for something that must happen. It only ends tests that hang.
func patience() time.Duration {
	if os.Getenv(mutantVariable) != "" {
		return 4 * shortTTL // the test is meant to fail
	}
	return clustertest.WaitTimeout
}

// A scene is a test with its cluster and the clients under test. It reads and changes the true state over REST.
type scene struct {
	t       *testing.T
	cluster *clustertest.Cluster
	rest    *clustertest.Client
	clients []client
}

func newScene(t *testing.T, cluster *clustertest.Cluster, clients []client) *scene {
	rest := cluster.Client(clustertest.ClientOptions{})
	t.Cleanup(rest.Close)
	return &scene{t: t, cluster: cluster, rest: rest, clients: clients}
}

// withOwnCluster returns a scene with a new cluster of n members.
func (s *scene) withOwnCluster(n int, o clustertest.Options) *scene {
	return newScene(s.t, clustertest.Start(s.t, n, o), s.clients)
}

// run runs a subtest.
func (s *scene) run(name string, f func(*scene)) {
	s.t.Run(name, func(t *testing.T) { f(&scene{t: t, cluster: s.cluster, rest: s.rest, clients: s.clients}) })
}

// eachClient returns a scenario that runs f for all clients at once, each in a subtest.
func eachClient(f func(*scene, client)) func(*scene) {
	return func(s *scene) {
		var wg sync.WaitGroup
		for _, c := range s.clients {
			wg.Go(func() { s.run(c.name, func(s *scene) { f(s, c) }) })
		}
		wg.Wait()
	}
}

func (s *scene) require(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) eventually(condition string, done func() bool) {
	s.t.Helper()
	clustertest.EventuallyEvery(s.t, pollInterval, patience(), condition, done)
}

// receive waits for a value. The condition completes the message "waiting until …".
func receive[T any](t *testing.T, from <-chan T, condition string) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(patience()):
		t.Fatalf("timed out waiting until %s", condition)
	}
	return v
}

func newName(prefix string) string { return prefix + "/" + rand.Text()[:10] }

// lock, semaphore and election return a command for a new name that admits one holder.
func lock() command { return command{Do: "lock", Name: newName("locks")} }

func semaphore() command {
	return command{Do: "semaphore", Name: newName("semaphores"), Limit: 1, Permits: 1}
}

func election() command {
	return command{Do: "lead", Name: newName("elections"), Value: "192.0.2.7:8080"}
}

// several returns a command for three new locks, which are not in order.
func several() command {
	prefix := newName("locks")
	return command{Do: "lock_all", Name: prefix + "-b", Names: []string{prefix + "-c", prefix + "-b", prefix + "-a"}}
}

// parts returns a command for each lock of a lock_all, and otherwise c itself.
func (c command) parts() (parts []command) {
	if c.Names == nil {
		return []command{c}
	}
	for _, name := range c.Names {
		parts = append(parts, command{Do: "lock", Name: name})
	}
	return parts
}

// within returns c with a timeout.
func (c command) within(timeout time.Duration) command {
	c.TimeoutMS = new(timeout.Milliseconds())
	return c
}

// path returns the REST path of the command's lock or semaphore. Elections and jobs are locks.
func (c command) path() string {
	if c.Do == "semaphore" {
		return "/v1/semaphores/" + c.Name
	}
	return "/v1/locks/" + c.Name
}

func (s *scene) request(method, path string, body map[string]any, into any) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience())
	defer cancel()
	if err := s.rest.Do(ctx, method, path, body, 0, into); err != nil {
		s.t.Fatalf("%s %s: %v", method, path, err)
	}
}

// A contender is a holder or a waiter, as the members report it.
type contender struct {
	Token                                int64
	State, Session, Owner, Reason, Value string
}

// A queue is the true state of a lock, semaphore or election.
type queue struct{ holders, waiters []contender }

func (q queue) tokens() (ofHolders []int64) {
	for _, holder := range q.holders {
		ofHolders = append(ofHolders, holder.Token)
	}
	return ofHolders
}

func (s *scene) queue(c command) (q queue) {
	s.t.Helper()
	var answer struct {
		Holder           *contender
		Holders, Waiters []contender
	}
	s.request(http.MethodGet, c.path()+"?consistency=linearizable", nil, &answer)
	if answer.Holder != nil && len(answer.Holders) == 0 {
		answer.Holders = []contender{*answer.Holder}
	}
	for _, x := range slices.Concat(answer.Holders, answer.Waiters) {
		if x.State == "waiting" {
			q.waiters = append(q.waiters, x)
		} else {
			q.holders = append(q.holders, x)
		}
	}
	return q
}

// await waits until the command's name has these numbers of holders and waiters.
func (s *scene) await(c command, holders, waiters int) (q queue) {
	s.t.Helper()
	s.eventually(fmt.Sprintf("%s has %d holders and %d waiters", c.Name, holders, waiters), func() bool {
		q = s.queue(c)
		return len(q.holders) == holders && len(q.waiters) == waiters
	})
	return q
}

func (s *scene) awaitFree(c command) {
	s.t.Helper()
	for _, part := range c.parts() {
		s.await(part, 0, 0)
	}
}

const forceReason = "the host is gone: größer ✓"

// force releases a hold by force.
func (s *scene) force(c command, token int64) {
	s.t.Helper()
	s.request(http.MethodPost, c.path()+"/release", map[string]any{"force": true, "token": token, "reason": forceReason}, new(struct{}))
}

// A rival is a REST client that holds or waits.
type rival struct {
	scene   *scene
	command command
	Session string
}

const rivalOwner = "the rival"

// rival lets a new session join the queue of the command's name.
func (s *scene) rival(c command) *rival {
	s.t.Helper()
	path, body := c.path(), map[string]any{"ttl": longTTL.String(), "owner": rivalOwner, "request_id": clustertest.RequestID()}
	switch c.Do {
	case "semaphore":
		body["limit"], body["permits"] = c.Limit, c.Permits
	case "lead":
		path = "/v1/elections/" + c.Name
	}
	r := &rival{scene: s, command: c}
	s.request(http.MethodPost, path+"/enqueue", body, r)
	return r
}

// held waits until the rival holds, and returns its token.
func (r *rival) held() (token int64) {
	r.scene.t.Helper()
	r.scene.eventually("the rival holds "+r.command.Name, func() bool {
		for _, holder := range r.scene.queue(r.command).holders {
			if holder.Session == r.Session {
				token = holder.Token
			}
		}
		return token != 0
	})
	return token
}

func (r *rival) release() {
	r.scene.t.Helper()
	r.scene.request(http.MethodPost, r.command.path()+"/release", map[string]any{"session": r.Session}, new(struct{}))
}
