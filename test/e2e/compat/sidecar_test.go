//go:build linux

package compat

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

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

func TestCurrentSidecarWorksAtReleasedMembers(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Binary: buildtest.Release(t).Binary})
	h := sidecarHolder(t, clustertest.Binary(t), c.Members[0].URL())
	h.lock("released")
	h.release()
	succeed(t, c, "released", 0)
}

// TestLimitOfLockDelaysAmongBothVersions starts sidecars at a member of the other version. A released sidecar learns the limit
// from the refusal of a request with an invalid deadlock mode, so members must check the lock-delay first. A released member's
// handshake lacks the limit, so a current sidecar learns it only from its acquire.
func TestLimitOfLockDelaysAmongBothVersions(t *testing.T) {
	t.Parallel()
	released, current := buildtest.Release(t).Binary, clustertest.Binary(t)
	const refusal = "is 11s; this server takes up to 10s"
	for _, tt := range []struct {
		name, sidecar, member string
		flags                 string // with --app-connection, no application runs, and so no acquire
		status                int
		text                  string
	}{
		{"a released sidecar is ready at the limit", released, current, "--lock-delay 10s --app-connection", http.StatusOK, "ready"},
		{"a released sidecar finds a longer delay", released, current, "--lock-delay 11s --app-connection", http.StatusServiceUnavailable, refusal},
		{"a released member's handshake refuses nothing", current, released, "--lock-delay 11s --app-connection", http.StatusOK, "ready"},
		{"a released member refuses the acquire", current, released, "--lock-delay 11s --app-always", http.StatusServiceUnavailable, refusal},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := clustertest.Start(t, 1, clustertest.Options{Binary: tt.member, Flags: []string{"--max-lock-delay", "10s"}}).Members[0]
			for _, claim := range []string{"--lock", "--elect"} {
				address := launchSidecar(t, tt.sidecar, append(strings.Fields(tt.flags), claim, "job", "--endpoints", m.URL())...)
				awaitResponse(t, address+"/readyz", tt.status, tt.text)
			}
		})
	}
}

// launchSidecar starts a sidecar of the binary, and returns its address.
func launchSidecar(t *testing.T, binary string, flags ...string) string {
	t.Helper()
	address := fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	childtest.Start(t, exec.CommandContext(t.Context(), binary, append([]string{"sidecar", "--listen", address}, flags...)...))
	return address
}

// startSidecar is launchSidecar, but waits until the sidecar is ready.
func startSidecar(t *testing.T, binary string, flags ...string) string {
	t.Helper()
	address := launchSidecar(t, binary, flags...)
	awaitResponse(t, address+"/readyz", http.StatusOK, "ready")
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
