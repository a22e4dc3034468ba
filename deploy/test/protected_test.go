//go:build linux

package deploy

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// testProtectedCompose runs the members of protected.yaml with the certificates that its first service creates.
func testProtectedCompose(t *testing.T, namespaces []*clustertest.Namespace) {
	file := readCompose(t, "protected.yaml")
	certs := t.TempDir()
	command := file.Services["certificates"].Command
	delete(file.Services, "certificates")
	command[slices.Index(command, "/data")] = certs
	for range 2 { // each "docker compose up" runs it again
		runProgram(t, nil, lockkeeperBinary(t), command...)
	}
	tls := file.Services["a"].Volumes[1]
	certs = filepath.Join(certs, tls.Volume.Subpath)
	if keys, _ := filepath.Glob(filepath.Join(certs, "*-ca.key")); tls.Target != "/tls" || len(keys) > 0 {
		t.Errorf("members mount %+v, which has the keys %q of CAs", tls, keys)
	}
	members := startCompose(t, file, namespaces, certs)
	checkProtected(t, members[0], filepath.Join(certs, "http-ca.crt"))
}

// checkProtected checks that a member serves only clients with TLS and an account, which a command in its container
// creates.
func checkProtected(t *testing.T, h *host, ca string) {
	t.Helper()
	if !slices.Contains(h.env, "LOCKKEEPER_ACCOUNT_SHARE=50%") {
		t.Errorf("one account may use all of a limit: %q", h.env)
	}
	const lock = "127.0.0.1:7070/v1/locks/orders"
	secret, err := h.command(t, "account", "create", "billing", "--role", "viewer", "--names", "orders").Output()
	if err != nil {
		t.Fatalf("create an account: %v", err)
	}
	header := "Authorization: Bearer " + strings.TrimSpace(string(secret))
	if got := curl(t, h, "--cacert", ca, "-H", header, "https://"+lock); got != "200" {
		t.Errorf("a client with an account gets the status %s; want 200", got)
	}
	if got := curl(t, h, "--cacert", ca, "https://"+lock); got != "401" {
		t.Errorf("a client without an account gets the status %s; want 401", got)
	}
	if got := curl(t, h, "-H", header, "http://"+lock); got == "200" {
		t.Error("a client without TLS is served")
	}
}

// curl returns the status of the response to a request from h: "000" if there is none.
func curl(t *testing.T, h *host, args ...string) string {
	t.Helper()
	line := slices.Concat(h.namespace.Exec(), []string{"curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "10"}, args)
	out, _ := exec.CommandContext(t.Context(), line[0], line[1:]...).Output() // the status reports errors
	return strings.TrimSpace(string(out))
}
