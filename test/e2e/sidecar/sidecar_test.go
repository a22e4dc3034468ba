//go:build linux

package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// The TTLs of the sidecars' sessions.
const (
	minTTL  = 2 * time.Second // the lowest allowed TTL; it ends before the members have elected a new leader
	longTTL = 8 * time.Second // for sessions that must survive an election of the members
)

// A sidecar is a sidecar process in its own network namespace, with an application beside it. Use its methods
// from the test's goroutine; only ask may run concurrently.
type sidecar struct {
	name      string
	namespace *clustertest.Namespace
	dir       string
	args      []string

	process *exec.Cmd
	app     *exec.Cmd
	http    *http.Client // connects from inside the namespace
}

// newSidecar starts a sidecar that campaigns in the election, and an application beside it. Both are killed
// when the test ends.
func newSidecar(t *testing.T, c *clustertest.Cluster, namespace *clustertest.Namespace, name string, ttl time.Duration) *sidecar {
	t.Helper()
	s := &sidecar{name: name, namespace: namespace, dir: t.TempDir()}
	s.http = &http.Client{Transport: &http.Transport{DialContext: namespace.Dial}}
	s.args = append(namespace.Exec(), clustertest.Binary(t), "sidecar", "--endpoints", strings.Join(c.Endpoints(), ","),
		"--ttl", ttl.String(), "--elect", election, "--value", name, "--app-pid-file", s.pidFile(), "--app-every", "20ms")
	t.Cleanup(func() {
		s.http.CloseIdleConnections()
		for _, cmd := range []*exec.Cmd{s.process, s.app} {
			kill(t, cmd)
		}
		if t.Failed() {
			text, _ := os.ReadFile(s.logFile()) // empty if the file does not exist
			t.Logf("log of %s:\n%s", name, text[max(0, len(text)-8<<10):])
		}
	})
	s.startApp(t)
	s.start(t)
	return s
}

func (s *sidecar) pidFile() string { return filepath.Join(s.dir, "pid") }
func (s *sidecar) logFile() string { return filepath.Join(s.dir, "log") }

// startProcess starts a process that dies with the test. It has its own group, so no orphan of another test counts as its worker.
func startProcess(t *testing.T, out io.Writer, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(context.Background(), args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd
}

// kill kills a process and waits for its end. It ignores a process that has already ended.
func kill(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if cmd == nil || cmd.ProcessState != nil {
		return
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Error(err)
	}
	_ = cmd.Wait() // the error only says that the process was killed
}

func (s *sidecar) start(t *testing.T) {
	t.Helper()
	log, err := os.OpenFile(s.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() // the process has its own copy
	s.process = startProcess(t, log, s.args...)
}

// startApp starts an application and writes its pid to the pid file.
func (s *sidecar) startApp(t *testing.T) {
	t.Helper()
	s.app = startProcess(t, nil, "sleep", "1000")
	if err := os.WriteFile(s.pidFile(), fmt.Appendln(nil, s.app.Process.Pid), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (s *sidecar) signal(t *testing.T, sig syscall.Signal) {
	t.Helper()
	if err := s.process.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
}

func (s *sidecar) ask(ctx context.Context, method, path, body string, into any) (status int, err error) {
	resp, err := httpcall.Send(ctx, httpcall.Request{Method: method, URL: "http://127.0.0.1:7071" + path, Body: body, Via: s.http.Do})
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, json.Unmarshal(resp.Body, into)
}

// A state is the response of GET /state.
type state struct {
	Member  string `json:"member"`
	Session string `json:"session"`
	Holds   []struct {
		Name  string `json:"name"`
		Token int64  `json:"token"`
		State string `json:"state"`
	} `json:"holds"`
}

func (s *sidecar) state(t *testing.T) (v state) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	if status, err := s.ask(ctx, http.MethodGet, "/state", "", &v); err != nil || status != http.StatusOK {
		t.Fatalf("state of %s = %d, %v", s.name, status, err)
	}
	return v
}
