//go:build linux

package zkclients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// A tenant is a client with an account, which uses one member with all protocols.
type tenant struct {
	name, secret, secretFile string
	member                   *clustertest.Member
}

func newTenant(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, name string) *tenant {
	t.Helper()
	var result clustertest.Result
	clustertest.Eventually(t, waitTimeout, "the account is created", func() bool { // all members must have registered
		result = c.Run(t, "account", "create", name, "--role", "user", "--names", "*", "--endpoints", memberhttp.SocketPrefix+filepath.Join(m.DataDir, "admin.sock"))
		return result.Code == 0
	})
	a := &tenant{name, strings.TrimSpace(result.Out), filepath.Join(t.TempDir(), "secret"), m}
	if err := os.WriteFile(a.secretFile, []byte(a.secret), 0o600); err != nil {
		t.Fatal(err)
	}
	return a
}

// request returns the status and the body of the answer, or the status 0. An event stream stays open until ctx ends.
func (a *tenant) request(ctx context.Context, method, path, body string) (int, string) {
	r := httpcall.Request{Method: method, URL: a.member.URL() + "/v1/" + path, Body: body, Header: httpcall.Bearer(a.secret)}
	answer, err := httpcall.Open(ctx, r)
	if err != nil {
		return 0, err.Error()
	}
	if strings.HasPrefix(answer.Header.Get("Content-Type"), "text/event-stream") {
		context.AfterFunc(ctx, func() { _ = answer.Body.Close() })
		return answer.StatusCode, ""
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}

func (a *tenant) expect(t *testing.T, method, path string, status int, text string) {
	t.Helper()
	if got, body := a.request(t.Context(), method, path, ""); got != status || !strings.Contains(body, text) {
		t.Errorf("%s: %s %s: %d %s; want %d with %q", a.name, method, path, got, body, status, text)
	}
}

func (a *tenant) sdk(t *testing.T) *sdk.Client {
	t.Helper()
	client, err := sdk.Dial(t.Context(), []string{a.member.URL()}, sdk.WithSecretFile(a.secretFile))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close(context.WithoutCancel(t.Context())) })
	return client
}

// watch sets watches of long paths over a new connection until one is rejected, and returns their number.
func (a *tenant) watch(t *testing.T) (n int) {
	t.Helper()
	c := dial(t, a.member)
	if err := c.AddAuth("digest", []byte(a.name+":"+a.secret)); err != nil {
		t.Fatal(err)
	}
	for ; n < 1000; n++ {
		if _, _, _, err := c.ExistsW(fmt.Sprintf("/%09799d", n)); err != nil { // each counts 10,000 bytes
			break
		}
	}
	acl := make([]zk.ACL, 40_000)
	for i := range acl {
		acl[i] = zk.ACL{Perms: zk.PermAll, Scheme: "digest", ID: fmt.Sprint(i, ":x")}
	}
	if _, err := c.Create("/long-acl", nil, 0, acl); !errors.Is(err, zk.ErrInvalidACL) {
		t.Errorf("a long ACL: %v", err)
	}
	return n
}

// TestAccountShare lets one account use as much of each limit as it gets, on three members with limited memory. Another
// account must still be served.
func TestAccountShare(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{Flags: []string{
		"--require-account", "--anonymous", "viewer", "--account-share", "50%", "--max-waiting", "4", "--max-event-streams", "4", "--max-sessions", "40",
		"--max-database-bytes", "2MiB", "--zookeeper-max-total-watch-bytes", "1000000",
	}})
	for _, m := range cluster.Members {
		if err := unix.Prlimit(m.PID(), unix.RLIMIT_DATA, &unix.Rlimit{Cur: 1000 << 20, Max: 1000 << 20}, nil); err != nil {
			t.Fatal(err)
		}
	}
	leader := cluster.WaitLeader(t)
	follower := cluster.Others(leader)[0]
	hog, other := newTenant(t, cluster, follower, "hog"), newTenant(t, cluster, follower, "other")

	t.Run("waits", func(t *testing.T) {
		hog.expect(t, "POST", "locks/held/acquire?ttl=1h", 200, "")
		var waits sync.WaitGroup
		t.Cleanup(waits.Wait)
		wait := func(a *tenant, queued int) {
			for range 2 {
				waits.Go(func() { a.request(t.Context(), "POST", "locks/held/acquire?wait=10m", "") })
			}
			clustertest.Eventually(t, waitTimeout, "the requests wait", func() bool {
				_, body := a.request(t.Context(), "GET", "locks/held", "")
				return strings.Count(body, `"state":"waiting"`) == queued
			})
		}
		wait(hog, 2)
		hog.expect(t, "POST", "locks/held/acquire?wait=10m", 429, "--account-share 50% of --max-waiting 4")
		if _, err := hog.sdk(t).Mutex("held").Lock(t.Context()); !errors.Is(err, sdk.ErrTooManyWaits) {
			t.Errorf("a wait over a stream: %v", err)
		}
		wait(other, 4) // and the rejected requests have left the queue
		other.expect(t, "POST", "locks/free/acquire?wait=10m&ttl=1h", 200, "")
	})
	t.Run("event streams", func(t *testing.T) {
		hog.expect(t, "GET", "events", 200, "")
		hog.expect(t, "GET", "events", 200, "")
		hog.expect(t, "GET", "events", 429, "--max-event-streams")
		if _, err := hog.sdk(t).Events(t.Context(), "", ""); !errors.Is(err, sdk.ErrTooManyStreams) {
			t.Errorf("a subscription over a stream: %v", err)
		}
		other.expect(t, "GET", "events", 200, "")
	})
	t.Run("watches", func(t *testing.T) {
		if first, second, others := hog.watch(t), hog.watch(t), other.watch(t); first != 50 || second != 1 || others != 49 {
			t.Errorf("one account gets %d and %d watches, and another %d; want 50, 1 and 49", first, second, others)
		}
	})
	t.Run("storage", func(t *testing.T) {
		value, n := strings.Repeat("x", 60_000), 0
		for status := 200; status == 200 && n < 100; n++ {
			status, _ = hog.request(t.Context(), "PUT", fmt.Sprint("data/v", n), value)
		}
		if n != 19 {
			t.Errorf("value %d is rejected, want the 19th", n)
		}
		leader.Stop(t)
		leader.Restart(t)
		cluster.WaitReady(t, cluster.Members...)
		cluster.WaitLeader(t)
		hog.expect(t, "PUT", "data/more", 507, "--account-share")
		other.expect(t, "PUT", "data/more", 200, "")
		hog.expect(t, "DELETE", "data/v0", 200, "")
		hog.expect(t, "DELETE", "data/v1", 200, "")
		hog.expect(t, "PUT", "data/again", 200, "")
	})
	t.Run("sessions", func(t *testing.T) {
		var opened atomic.Int32
		var burst sync.WaitGroup
		for range 60 {
			burst.Go(func() {
				if status, _ := hog.request(t.Context(), "POST", "sessions?ttl=1h", ""); status == 200 {
					opened.Add(1)
				}
			})
		}
		if burst.Wait(); opened.Load() == 0 || opened.Load() >= 20 { // the account has a session already
			t.Errorf("%d sessions are opened, want fewer than 20", opened.Load())
		}
		hog.expect(t, "POST", "locks/free2/acquire", 429, "--account-share")
		other.expect(t, "POST", "locks/free2/acquire", 200, "")
	})
}
