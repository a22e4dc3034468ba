//go:build linux

package compat

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// upgradeAdvice is a part of the reason that a sidecar gives if it finds only members of 0.11.0.
const upgradeAdvice = "upgrade the members before the sidecars"

// Sidecars are upgraded after their members.
func TestReleasedSidecarWorksAtCurrentMembers(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	h := sidecarHolder(t, buildtest.Release(t).Binary, c.Members[0].URL())
	h.lock("released")
	h.release()
	succeed(t, c, "released", 0)
	h.lock("interrupted")
	h.interrupt()
	succeed(t, c, "interrupted", time.Minute)
}

// TestMemberChecksLockDelayBeforeDeadlock sends the request with which a sidecar probes the limit of lock-delays. Its invalid
// deadlock mode keeps it from acquiring, and the field of the refusal shows whether the lock-delay is allowed.
func TestMemberChecksLockDelayBeforeDeadlock(t *testing.T) {
	t.Parallel()
	m := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-lock-delay", "10s"}}).Members[0]
	for _, path := range []string{"/v1/locks/probed/acquire", "/v1/elections/probed/campaign"} {
		for delay, field := range map[string]string{"10s": "deadlock", "11s": "lock_delay"} {
			url := m.URL() + path + "?deadlock=invalid&lock_delay=" + delay
			resp := httpcall.MustSend(t, httpcall.Request{Method: http.MethodPost, URL: url})
			if !strings.Contains(string(resp.Body), fmt.Sprintf(`"field":%q`, field)) {
				t.Errorf("%s with a lock-delay of %s gets %d %s; want a refusal of %s", path, delay, resp.StatusCode, resp.Body, field)
			}
		}
	}
}

// A sidecar cannot release a lock at a member of 0.11.0, so it must not open or renew a session there.
func TestSidecarLeavesMembersThatCannotServeIt(t *testing.T) {
	t.Parallel()
	released := buildtest.Release(t).Binary
	c := clustertest.Start(t, 3, clustertest.Options{Binary: released})
	direct := c.Client(clustertest.ClientOptions{})
	defer direct.Close()
	events := filepath.Join(t.TempDir(), "events")
	address := launchSidecar(t, clustertest.Binary(t), "--endpoints", strings.Join(c.Endpoints(), ","), "--app-always",
		"--lock", "configured", "--ttl", "6s", "--retry-timeout", "1s", "--notify-file", events)
	restartLastMember := func(binary string) {
		m := c.Members[2]
		m.Stop(t)
		m.SetBinary(binary)
		m.Restart(t)
		c.WaitReady(t, m)
	}

	checkOnlyOldMembers(t, c, direct, address)

	restartLastMember(clustertest.Binary(t))
	awaitResponse(t, address+"/readyz", http.StatusOK, "ready")
	awaitResponse(t, address+"/held", http.StatusOK, "configured")
	app := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{"http://" + address}})
	defer app.Close()
	hold, err := app.Request(t.Context(), http.MethodPost, "/v1/locks/requested/acquire", fields{"request_id": clustertest.RequestID()}, 0)
	if err != nil {
		t.Fatalf("acquire with one upgraded member: %v", err)
	}

	restartLastMember(released)
	awaitResponse(t, address+"/readyz", http.StatusServiceUnavailable, upgradeAdvice)
	keepAlive := httpcall.Request{Method: http.MethodPost, URL: "http://" + address + "/v1/locks/requested/keepalive?session=" + hold.Session}
	for _, name := range []string{"requested", "configured"} {
		clustertest.EventuallyEvery(t, 100*time.Millisecond, clustertest.WaitTimeout, name+" is free", func() bool {
			if resp := httpcall.MustSend(t, keepAlive); resp.StatusCode != http.StatusServiceUnavailable && resp.StatusCode != http.StatusGone {
				t.Fatalf("after the downgrade, a keepalive gets %d %s; want 503 or 410", resp.StatusCode, resp.Body)
			}
			queue, err := direct.Queue(t.Context(), name)
			return err == nil && queue.State == "free"
		})
		clustertest.Eventually(t, clustertest.WaitTimeout, "the sidecar reports the loss of "+name, func() bool {
			text, err := os.ReadFile(events)
			return err == nil && strings.Contains(string(text), fmt.Sprintf(`"event":"lost","kind":"lock","name":%q`, name))
		})
	}
}

// checkOnlyOldMembers checks that the sidecar at address refuses requests with the reason, and opens no session.
func checkOnlyOldMembers(t *testing.T, c *clustertest.Cluster, direct *clustertest.Client, address string) {
	t.Helper()
	own, err := direct.OpenSession(t.Context(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	awaitResponse(t, address+"/readyz", http.StatusServiceUnavailable, upgradeAdvice)
	for _, path := range []string{"/v1/locks/requested/acquire", "/v1/sessions/" + own.Session + "/keepalive"} {
		resp := httpcall.MustSend(t, httpcall.Request{Method: http.MethodPost, URL: "http://" + address + path})
		if resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(resp.Body), upgradeAdvice) {
			t.Errorf("%s gets %d %s; want 503 with %q", path, resp.StatusCode, resp.Body, upgradeAdvice)
		}
	}
	if status, err := c.Status(t.Context(), c.WaitLeader(t)); err != nil || status.Sessions != 1 {
		t.Errorf("the cluster has %d sessions, %v; want only that of the test", status.Sessions, err)
	}
}

// startSidecar starts a sidecar of the binary, and returns its address when it is ready.
func startSidecar(t *testing.T, binary string, flags ...string) string {
	t.Helper()
	address := launchSidecar(t, binary, flags...)
	awaitResponse(t, address+"/readyz", http.StatusOK, "ready")
	return address
}

// launchSidecar is startSidecar without the wait.
func launchSidecar(t *testing.T, binary string, flags ...string) string {
	t.Helper()
	address := fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	childtest.Start(t, exec.CommandContext(t.Context(), binary, append([]string{"sidecar", "--listen", address}, flags...)...))
	return address
}

// awaitResponse waits until a GET of target, which is an address with a path, has the status and a body with the text.
func awaitResponse(t *testing.T, target string, status int, text string) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprintf("%s returns %d with %q", target, status, text), func() bool {
		resp, err := httpcall.Send(t.Context(), httpcall.Request{URL: "http://" + target})
		return err == nil && resp.StatusCode == status && strings.Contains(string(resp.Body), text)
	})
}
