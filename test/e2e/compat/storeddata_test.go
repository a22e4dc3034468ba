//go:build linux

package compat

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// sessionTTL is longer than every test.
const sessionTTL = 30 * time.Minute

// fields is a JSON object.
type fields = map[string]any

// storedData is the data that clients of every protocol have stored in a cluster of the release: locks with
// holders and waiters, semaphores, elections, barriers, data, fences, and znodes with ACLs.
//
// The fixtures contain it as JSON, so its fields keep their names.
type storedData struct {
	Holder, Waiter string            // session ids
	Holds          map[string]int64  // tokens, by the REST path of the lock, semaphore or election
	Tickets        map[string]string // of the waiter, by the same paths
	Resources      map[string]any    // by REST path
	Znodes         map[string]string // all below /stored, as [readZnodes] returns them
	Highest        int64             // the highest token granted
}

// storeData stores data of every kind and reads all of it back.
func storeData(t *testing.T, c *clustertest.Cluster, zookeeper *zk.Conn) *storedData {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	stored := &storedData{Holds: map[string]int64{}, Tickets: map[string]string{}, Resources: map[string]any{}}
	for _, session := range []*string{&stored.Holder, &stored.Waiter} {
		lease, err := client.OpenSession(t.Context(), sessionTTL)
		if err != nil {
			t.Fatal(err)
		}
		*session = lease.Session
	}
	call := func(method, path string, body fields) (h clustertest.Hold) {
		t.Helper()
		if err := client.Do(t.Context(), method, path, body, 0, &h); err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
		stored.Highest = max(stored.Highest, h.Token)
		return h
	}
	for _, recipe := range []struct {
		path, acquire   string
		holding, queued fields // request bodies without the session; queued is nil if there is no waiter
	}{
		{"/v1/locks/stored/lock", "acquire", fields{"owner": "billing", "reason": "nightly", "metadata": fields{"host": "a1"}, "lock_delay": "1s"}, fields{"owner": "shipping"}},
		{"/v1/locks/stored/prices", "acquire", fields{"mode": "read"}, fields{"mode": "write"}},
		{"/v1/locks/stored/compat", "acquire", fields{"compat": "all"}, fields{"compat": "all"}},
		{"/v1/locks/stored/again", "acquire", fields{"reentrant": true, "owner": "ann"}, nil},
		{"/v1/semaphores/stored/encoders", "acquire", fields{"permits": 2, "limit": 3}, fields{"permits": 2}},
		{"/v1/elections/stored/scheduler", "campaign", fields{"value": "a1:80"}, fields{"value": "a2:80", "priority": 3}},
	} {
		recipe.holding["session"] = stored.Holder
		stored.Holds[recipe.path] = call(http.MethodPost, recipe.path+"/"+recipe.acquire, recipe.holding).Token
		if recipe.queued != nil {
			recipe.queued["session"] = stored.Waiter
			stored.Tickets[recipe.path] = call(http.MethodPost, recipe.path+"/enqueue", recipe.queued).Ticket
		}
		stored.Resources[recipe.path] = nil
	}
	call(http.MethodPost, "/v1/multilocks/acquire", fields{"session": stored.Holder, "names": []string{"stored/stock-7", "stored/stock-8"}})
	call(http.MethodPut, "/v1/barriers/stored/deploys", fields{"owner": "ann"})
	call(http.MethodPost, "/v1/double-barriers/stored/start/enter", fields{"session": stored.Holder, "id": "worker-1", "count": 1})
	call(http.MethodPut, "/v1/data/stored/result-41", fields{"done": true})
	token := stored.Holds["/v1/locks/stored/lock"]
	call(http.MethodPut, fmt.Sprintf("/v1/data/stored/result-42?lock=stored/lock&if_token=%d", token), fields{"done": true})
	call(http.MethodPost, "/v1/fences/stored/warehouse/check", fields{"token": stored.Highest})
	for _, path := range []string{
		"/v1/locks?prefix=stored/", "/v1/locks/stored/stock-7", "/v1/locks/stored/stock-8", "/v1/barriers/stored/deploys", "/v1/double-barriers/stored/start", "/v1/data/stored/result-41", "/v1/data/stored/result-42",
		"/v1/fences/stored/warehouse", "/v1/sessions/" + stored.Holder, "/v1/sessions/" + stored.Waiter,
		"/v1/locks/stored/lock/blockers?session=" + stored.Waiter,
	} {
		stored.Resources[path] = nil
	}
	for path := range stored.Resources {
		stored.Resources[path] = readResource(t, client, path)
	}
	for _, id := range []string{stored.Holder, stored.Waiter} {
		session, _ := stored.Resources["/v1/sessions/"+id].(fields)
		for _, name := range []string{"keepalive_age_ms", "keepalive_unknown", "expires_in_ms"} { // only the leader's memory has these
			delete(session, name)
		}
	}
	createZnodes(t, zookeeper)
	stored.Znodes = readZnodes(t, zookeeper)
	return stored
}

// readResource returns a REST resource from a linearizable read.
func readResource(t *testing.T, client *clustertest.Client, path string) (resource any) {
	t.Helper()
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	if err := client.Do(t.Context(), http.MethodGet, path+separator+"consistency=linearizable", nil, 0, &resource); err != nil {
		t.Errorf("GET %s: %v", path, err)
	}
	return resource
}

// checkUnchanged reports all stored data that is missing or different in a cluster.
func (s *storedData) checkUnchanged(t *testing.T, c *clustertest.Cluster, zookeeper *zk.Conn) {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for path, before := range s.Resources {
		for _, difference := range findDifferences("", before, readResource(t, client, path)) {
			t.Errorf("GET %s: %s", path, difference)
		}
	}
	after := readZnodes(t, zookeeper)
	for path, before := range s.Znodes {
		if after[path] != before {
			t.Errorf("the znode %s has changed from\n%s\nto\n%s", path, before, after[path])
		}
		delete(after, path)
	}
	if len(after) > 0 {
		t.Errorf("there are additional znodes: %v", slices.Sorted(maps.Keys(after)))
	}
}

// checkUsable releases all holds and checks that each waiter is granted its lock, and that tokens continue to
// grow.
func (s *storedData) checkUsable(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.CheckFence(t.Context(), "stored/warehouse", s.Highest-1); clustertest.ErrorCode(err) != "stale_token" {
		t.Errorf("the fence accepts a token below the highest that it has seen: %v; want stale_token", err)
	}
	for path, token := range s.Holds {
		release := "/release"
		if strings.Contains(path, "/elections/") {
			release = "/resign"
		}
		if err := client.Do(t.Context(), http.MethodPost, path+release, fields{"session": s.Holder, "token": token}, 0, new(any)); err != nil {
			t.Errorf("release %s: %v", path, err)
		}
		ticket, ok := s.Tickets[path]
		if !ok {
			continue
		}
		var next clustertest.Hold
		err := client.Do(t.Context(), http.MethodGet, "/v1/tickets/"+ticket+"?wait=30s", nil, 30*time.Second, &next)
		if err != nil || next.State != "held" || next.Session != s.Waiter {
			t.Errorf("after the release of %s, its waiter has %+v, %v; want the lock", path, next, err)
		}
	}
	next, err := client.Acquire(t.Context(), "stored/after", clustertest.Acquire{Session: s.Holder})
	if err != nil || next.Token <= s.Highest {
		t.Errorf("a new lock gets token %d, %v; want one above %d", next.Token, err, s.Highest)
	}
}

// volatileFields have another value in each response.
var volatileFields = []string{"revision", "deadline", "deadline_after_ms", "expected_wait", "generation", "member"}

// findDifferences returns the fields and values of an old response that are missing or different in a new
// one. New fields are allowed.
func findDifferences(at string, old, now any) (differences []string) {
	switch old := old.(type) {
	case fields:
		now, ok := now.(fields)
		if !ok {
			return []string{fmt.Sprintf("%s is %v; want an object", at, now)}
		}
		for name, value := range old {
			current, ok := now[name]
			if !ok && name == "door" { // the releases' name of this field
				current, ok = now["protocol"]
			}
			switch {
			case !ok:
				differences = append(differences, fmt.Sprintf("%s.%s is missing", at, name))
			case !slices.Contains(volatileFields, name):
				differences = append(differences, findDifferences(at+"."+name, value, current)...)
			}
		}
	case []any:
		now, _ := now.([]any)
		if len(now) != len(old) {
			return []string{fmt.Sprintf("%s has %d elements; want %d", at, len(now), len(old))}
		}
		for i := range old {
			differences = append(differences, findDifferences(fmt.Sprintf("%s[%d]", at, i), old[i], now[i])...)
		}
	default:
		if !reflect.DeepEqual(old, now) {
			differences = append(differences, fmt.Sprintf("%s is %v; want %v", at, now, old))
		}
	}
	return differences
}

// quietLog discards the ZooKeeper client's log.
type quietLog struct{}

func (quietLog) Printf(string, ...any) {}

// dialZooKeeper opens a session that may read every znode of [createZnodes].
func dialZooKeeper(t *testing.T, c *clustertest.Cluster) *zk.Conn {
	t.Helper()
	var servers []string
	for _, m := range c.Members {
		servers = append(servers, m.ZooKeeper)
	}
	dial := func(network, address string, timeout time.Duration) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout) // the client also dials during the cleanup
		defer cancel()
		return c.Dial(ctx, network, address)
	}
	conn, _, err := zk.Connect(servers, sessionTTL, zk.WithLogger(quietLog{}), zk.WithDialer(dial))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	if err := conn.AddAuth("digest", []byte("ann:secret")); err != nil {
		t.Fatal(err)
	}
	return conn
}

// createZnodes creates a znode of every kind.
func createZnodes(t *testing.T, conn *zk.Conn) {
	t.Helper()
	world, ann := zk.WorldACL(zk.PermAll), zk.DigestACL(zk.PermAll, "ann", "secret")
	checkCreated := func(created string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("create %s: %v", created, err)
		}
	}
	checkCreated(conn.Create("/stored/app", []byte("settings"), 0, world))
	checkCreated(conn.Create("/stored/app/secret", []byte("for ann"), 0, ann))
	checkCreated(conn.Create("/stored/app/live", []byte("a1"), zk.FlagEphemeral, world))
	checkCreated(conn.Create("/stored/app/job-", nil, zk.FlagSequence, world))
	checkCreated(conn.Create("/stored/app/job-", nil, zk.FlagSequence|zk.FlagEphemeral, ann))
	checkCreated(conn.CreateContainer("/stored/app/container", nil, zk.FlagContainer, world))
	checkCreated(conn.Create("/stored/app/container/child", nil, 0, world))
	checkCreated(conn.CreateTTL("/stored/app/ttl", []byte("an hour"), zk.FlagTTL, world, time.Hour))
	checkCreated(conn.Create("/stored/app/ttl/child", nil, 0, world)) // so that its parent never expires in a fixture
	if _, err := conn.Set("/stored/app", []byte("changed"), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.SetACL("/stored/app/ttl", ann, 0); err != nil {
		t.Fatal(err)
	}
}

// readZnodes returns all znodes below /stored, by path, as texts with data, Stat and ACL.
func readZnodes(t *testing.T, conn *zk.Conn) map[string]string {
	t.Helper()
	if _, err := conn.Sync("/"); err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	var walk func(at string)
	walk = func(at string) {
		data, stat, err := conn.Get(at)
		if err != nil {
			t.Fatalf("read the znode %s: %v", at, err)
		}
		acl, _, err := conn.GetACL(at)
		if err != nil {
			t.Fatalf("read the ACL of %s: %v", at, err)
		}
		children, _, err := conn.Children(at)
		if err != nil {
			t.Fatalf("list the children of %s: %v", at, err)
		}
		all[at] = fmt.Sprintf("%q %+v %+v", data, *stat, acl)
		for _, child := range children {
			walk(path.Join(at, child))
		}
	}
	walk("/stored")
	return all
}
