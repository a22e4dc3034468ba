//go:build linux

// Package churn checks that no program's memory grows with the number of names, request ids, owners and sessions that it
// has seen. README.md describes the tests.
package churn

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// An object is the body of a request.
type object = map[string]any

// A response has the fields that the tests read.
type response struct {
	Token           int64
	Ticket, Session string
	Holds           []response
	status          int
}

// An api sends REST requests to a member or a sidecar, and keeps its connections open.
type api struct {
	url  string
	http *http.Client
}

func newAPI(t *testing.T, url string) api {
	t.Helper()
	client := &http.Client{Timeout: poll.Timeout, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	t.Cleanup(client.CloseIdleConnections)
	return api{url, client}
}

// call sends a request, and returns an error unless the response has one of the statuses. The default is any success.
func (a api) call(ctx context.Context, method, path string, body object, statuses ...int) (r response, err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return r, err
		}
	}
	resp, err := httpcall.Send(ctx, httpcall.Request{Method: method, URL: a.url + path, Body: string(text), Via: a.http.Do})
	if err != nil {
		return r, err
	}
	r.status = resp.StatusCode
	if statuses == nil && resp.StatusCode/100 == 2 || slices.Contains(statuses, resp.StatusCode) {
		_ = json.Unmarshal(resp.Body, &r) // not every response is such an object
		return r, nil
	}
	return r, fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, resp.Body)
}

// startSidecar runs a command line that starts a sidecar, with the test as its application. It returns the sidecar's API and
// process id.
func startSidecar(t *testing.T, member *clustertest.Member, command ...string) (sidecar api, pid int) {
	t.Helper()
	address, pidFile := fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0]), filepath.Join(t.TempDir(), "pid")
	writeFile(t, pidFile, strconv.Itoa(os.Getpid()))
	command = append(command, "--endpoints", member.HTTP, "--listen", address, "--app-pid-file", pidFile)
	child := childtest.Start(t, exec.CommandContext(t.Context(), command[0], command[1:]...))
	sidecar = newAPI(t, "http://"+address)
	poll.Require(t, 50*time.Millisecond, poll.Timeout, "the sidecar is ready", func() bool {
		_, err := sidecar.call(t.Context(), http.MethodGet, "/readyz", nil)
		return err == nil
	})
	return sidecar, child.Cmd.Process.Pid
}

// inParallel calls round with the numbers from first up to end, in several goroutines. An error fails the test.
func inParallel(t *testing.T, workers, first, end int, round func(ctx context.Context, i int) error) {
	t.Helper()
	group, ctx := errgroup.WithContext(t.Context())
	for w := range workers {
		group.Go(func() error {
			for i := first + w; i < end; i += workers {
				if err := round(ctx, i); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
