//go:build linux

package faults

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// fullPipe returns a named pipe that has no room for another byte. It is open for reading and writing.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pipe.Close() })
	size, err := unix.FcntlInt(pipe.Fd(), unix.F_GETPIPE_SZ, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := pipe.Write(bytes.Repeat([]byte("\n"), size)); err != nil {
		t.Fatal(err)
	}
	return pipe
}

// readPipe collects the output of a named pipe until stop is called.
func readPipe(t *testing.T, path string) (out *quorumtest.LogBuffer, stop func()) {
	t.Helper()
	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	out, done := &quorumtest.LogBuffer{}, make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.Copy(out, reader) // ends with an error when stop closes reader
	}()
	return out, func() {
		reader.Close()
		<-done
	}
}

// runWithFullPipe runs the program in dir. Its standard output and standard error are a full pipe.
func runWithFullPipe(t *testing.T, c *clustertest.Cluster, dir string, args ...string) *lockProcess {
	t.Helper()
	w := &lockProcess{dir: dir, out: &quorumtest.LogBuffer{}, done: make(chan struct{})}
	pipe := fullPipe(t)
	w.cmd = exec.CommandContext(t.Context(), clustertest.Binary(t), args...)
	w.cmd.Dir, w.cmd.Stdout, w.cmd.Stderr = dir, pipe, pipe
	// The mistyped variable causes a warning before the command begins.
	w.cmd.Env = append(os.Environ(), "LOCKKEEPER_ENDPOINTS="+strings.Join(c.Endpoints(), ","), "LOCKKEEPER_ENDPOINT=x")
	w.start(t)
	return w
}

// TestLeaderWithABlockedLogGrantsLocks also overfills the log's queue, and then reads the pipe.
func TestLeaderWithABlockedLogGrantsLocks(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	m, pipe := c.Others(c.WaitLeader(t))[0], fullPipe(t)
	m.Stop(t)
	m.SetOutput(pipe)
	m.AddFlags("--log-format", "json", "--log-level", "debug")
	m.Restart(t)
	c.WaitReady(t, c.Members...)

	client := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*clustertest.WaitTimeout)
	defer cancel()
	dropped := regexp.MustCompile(`(?s)\nlockkeeper_access_audit_dropped_total [1-9].*\nlockkeeper_server_log_dropped_total [1-9]`)
	for !dropped.MatchString(m.Get(t, "/metrics")) {
		for range 100 { // each request gets a long audit entry
			err := client.Do(ctx, http.MethodDelete, "/v1/members/"+strings.Repeat("n", 8000), nil, 0, &struct{}{})
			if clustertest.ErrorCode(err) != "no_member" {
				t.Fatalf("before a line is dropped, the removal of an unknown member = %.200v", err)
			}
		}
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" leads", func() bool {
		return c.Run(t, "member", "move-leader", m.Name).Code == 0
	})
	c.MustRun(t, "lock", "a", "--", "true")

	log, stopReading := readPipe(t, pipe.Name())
	defer stopReading()
	gap := regexp.MustCompile(`"msg":"lines were dropped, because standard error was not read in time","lines":[1-9]`)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the log reports the gap, and the member has printed its addresses", func() bool {
		text := log.String()
		return gap.MatchString(text) && strings.Contains(text, "lockkeeper ready")
	})
}

func TestMemberWithABlockedLogAndAuditFileStops(t *testing.T) {
	t.Parallel()
	m := clustertest.NewMember(t, "m1", "--audit", "all", "--audit-file", fullPipe(t).Name())
	m.SetOutput(fullPipe(t))
	m.Restart(t)
	c := clustertest.NewCluster(m)
	c.WaitReady(t, m)
	c.MustRun(t, "lock", "a", "--", "true")
	m.Stop(t)
}

func TestSidecarWithABlockedLogReportsALossAndGivesUpTheLead(t *testing.T) {
	t.Parallel()
	c, dir := clustertest.Start(t, 1, clustertest.Options{}), t.TempDir()
	app := &lockProcess{cmd: exec.CommandContext(t.Context(), "sleep", "1000"), out: &quorumtest.LogBuffer{}, done: make(chan struct{})}
	app.start(t)
	const config = "elections:\n- name: e\n" +
		"  on-gain: {command: [sh, -c, 'if [ -e lost ]; then echo > regained; else echo > gained; fi']}\n" +
		"  on-loss: {command: [sh, -c, 'echo > lost']}\n"
	if err := os.WriteFile(filepath.Join(dir, "c.yaml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	sidecar := runWithFullPipe(t, c, dir, "sidecar", "--config", "c.yaml", "--listen", "127.0.0.1:0",
		"--app-pid", strconv.Itoa(app.cmd.Process.Pid), "--notify-file", fullPipe(t).Name())
	sidecar.waitFile(t, "gained")
	c.MustRun(t, "release", "e", "--force")
	sidecar.waitFile(t, "lost")
	sidecar.waitFile(t, "regained")

	app.signal(t, syscall.SIGKILL)
	c.MustRun(t, "elect", "e", "--", "true")
	sidecar.signal(t, syscall.SIGTERM)
	sidecar.checkExit(t, 0)
}

// TestCommandsWithBlockedMessagesEndAfterALoss closes the session, because a barrier has no forced release.
func TestCommandsWithBlockedMessagesEndAfterALoss(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"lock":      {"lock", "a", "--events", "-"},
		"once":      {"once", "a", "--gap", "1h", "--events", fullPipe(t).Name()},
		"elect":     {"elect", "a", "--events", "-"},
		"barrier":   {"barrier", "enter", "a", "--count", "1", "--events", "-"},
		"gate mode": {"sidecar", "--lock", "a", "--events", "-"},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.Start(t, 1, clustertest.Options{})
			w := runWithFullPipe(t, c, t.TempDir(), append(args, "--on-lost", "sh -c 'echo > lost'", "--", "sh", "-c", "echo $$ > pid; exec sleep 1000")...)
			pid := w.waitFile(t, "pid")
			client := c.Client(clustertest.ClientOptions{})
			defer client.Close()
			var list struct{ Sessions []struct{ Session string } }
			if err := client.Do(t.Context(), http.MethodGet, "/v1/sessions", nil, 0, &list); err != nil || len(list.Sessions) != 1 {
				t.Fatalf("sessions = %v, %v; want one", list, err)
			}
			if err := client.CloseSession(t.Context(), list.Sessions[0].Session); err != nil {
				t.Fatal(err)
			}
			w.waitFile(t, "lost")
			w.checkExit(t, 113)
			if isRunning(pid) {
				t.Error("the command still runs")
			}
		})
	}
}

func TestCommandOutputFollowsTheEventAcquired(t *testing.T) {
	t.Parallel()
	w := runLock(t, clustertest.Start(t, 1, clustertest.Options{}), "a", "echo output")
	w.checkExit(t, 0)
	order := fmt.Sprintf(`(?s)%q.*\noutput\n.*%q.*%q`, "acquired", "ended", "released")
	if !regexp.MustCompile(order).MatchString(w.out.String()) {
		t.Errorf("the output does not match %s", order)
	}
}
