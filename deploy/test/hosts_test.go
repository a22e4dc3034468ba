//go:build linux

package deploy

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// lockkeeperBinary returns the path of the lockkeeper binary.
func lockkeeperBinary(t *testing.T) string { return clustertest.Binary(t) }

// A host simulates a container or pod. It has its own network namespace, and a file that replaces /etc/hosts.
// All hosts of a test share this file, which simulates DNS.
type host struct {
	name      string // its DNS name
	namespace *clustertest.Namespace
	hostsFile string // replaces /etc/hosts
	env       []string
	args      []string

	cmd *exec.Cmd
	log strings.Builder
}

// command returns a command that runs lockkeeper on h.
func (h *host) command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	return h.program(lockkeeperBinary(t), args...)
}

// program returns a command that runs a program on h.
func (h *host) program(name string, args ...string) *exec.Cmd {
	const script = `mount --bind "$HOSTS" /etc/hosts; unset HOSTS; exec "$@"`
	line := slices.Concat(h.namespace.Exec(), []string{"unshare", "--mount", "sh", "-euc", script, "sh", name}, args)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = slices.Concat(h.env, []string{"PATH=" + os.Getenv("PATH"), "HOSTS=" + h.hostsFile})
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (h *host) start(t *testing.T) {
	t.Helper()
	cmd := h.command(t, h.args...)
	cmd.Stdout, cmd.Stderr = &h.log, &h.log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	h.cmd = cmd
	t.Cleanup(func() { h.stop(syscall.SIGKILL) })
}

// stop sends sig to the member and waits for its exit.
func (h *host) stop(sig syscall.Signal) {
	if h.cmd != nil {
		_ = h.cmd.Process.Signal(sig)
		_ = h.cmd.Wait()
		h.cmd = nil
	}
}

// health runs the container's health check and reports whether it succeeds.
func (h *host) health(t *testing.T, args ...string) bool {
	t.Helper()
	return h.command(t, append([]string{"health"}, args...)...).Run() == nil
}

// paced returns a condition that pauses after each failed check. It is for checks that start programs, which
// would otherwise use a whole core.
func paced(done func() bool) func() bool {
	return func() bool {
		if done() {
			return true
		}
		time.Sleep(300 * time.Millisecond)
		return false
	}
}

// waitReady waits until all members are ready. If that takes too long, it logs their output and fails the
// test.
func waitReady(t *testing.T, hosts ...*host) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
	defer cancel()
	for _, h := range hosts {
		if !clustertest.Poll(ctx, paced(func() bool { return h.health(t, "--ready") })) {
			for _, h := range hosts {
				h.stop(syscall.SIGKILL)
				t.Logf("%s:\n%s", h.namespace.Address, h.log.String())
			}
			t.Fatal("members are not ready")
		}
	}
}

// writeHosts writes the current addresses of hosts to their common hosts file.
func writeHosts(t *testing.T, hosts ...*host) {
	t.Helper()
	text := "127.0.0.1 localhost\n"
	for _, h := range hosts {
		text += h.namespace.Address + " " + h.name + "\n"
	}
	if err := os.WriteFile(hosts[0].hostsFile, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// createSecrets creates certificates for all names with 'cert create'. It returns a directory whose subdirectory tls has
// the files of the members' Secret.
func createSecrets(t *testing.T, names []string) string {
	t.Helper()
	dir := t.TempDir()
	runProgram(t, nil, lockkeeperBinary(t), "cert", "create", dir, "--member", "lockkeeper="+strings.Join(names, ","))
	for from, to := range map[string]string{
		"member.crt": "tls/tls.crt", "member.key": "tls/tls.key", "members-ca.crt": "tls/ca.crt",
	} {
		to = filepath.Join(dir, to)
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Link(filepath.Join(dir, "lockkeeper", from), to)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
