//go:build linux

package robustness

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// prepareWorkers creates the workers' account and starts the proxies.
func (s *suite) prepareWorkers(t *testing.T) {
	t.Helper()
	files := s.cluster.Admin
	files.Secret = filepath.Join(t.TempDir(), "secret")
	certtest.Write(t, files.Secret, []byte(s.cluster.MustRun(t, "account", "create", "worker", "--role", "user", "--names", "recipes")))
	admin := s.cluster.Client(clustertest.ClientOptions{})
	// With LK_TEST_PROGRAM, the members can be of an earlier version.
	_, err := admin.Request(t.Context(), http.MethodPost, "/v1/locks/probe/acquire", fields{"ttl": "2s", "request_id": "probe", "attempt": 1}, 0)
	s.workers = workerSettings{Endpoints: s.startProxies(t), Files: files, Numbered: clustertest.ErrorCode(err) != "bad_request"}
}

// startWorkers starts the clients of the workload "recipes".
func (c *clients) startWorkers(t *testing.T) {
	t.Helper()
	start := func(kind string, n int, open opener, do task) {
		for i := range n {
			c.start(fmt.Sprint(kind, "-", i+1), c.suite.network.Hub, func(x *client) {
				w := &worker{workerSettings: c.suite.workers, name: x.name, stopped: c.stopped}
				w.notify = func(e event) { c.handle(x, e) }
				w.disturbed = func() bool { return !c.suite.report.quietSince(time.Now().Add(-time.Second)) }
				w.run(c.ctx, open, do)
			})
		}
	}
	start("rest", 6, (*worker).openREST, (*worker).useRecipe)
	for i := range 3 {
		start(fmt.Sprint("pair-", i+1), 2, (*worker).openREST, alternate(fmt.Sprint("recipes/pair/", i+1)))
	}
	start("sdk", 3, (*worker).openSDK, (*worker).useRecipe)
	start("rest barriers", 1, (*worker).openREST, (*worker).useBarriers)
	start("sdk barriers", 1, (*worker).openSDK, (*worker).useBarriers)
	c.start("operator", c.suite.network.Hub, c.runOperator)
	for i := range 2 {
		x := &client{name: fmt.Sprint("process-", i+1)}
		c.list, c.programs = append(c.list, x), append(c.programs, c.startWorkerProcess(t, x))
	}
}

// handle handles an event of a worker.
func (c *clients) handle(x *client, e event) {
	switch {
	case e.Done:
		x.cycles.Add(1)
	case e.Belief != nil:
		if err := c.ledger.add(*e.Belief); err != nil && !c.suite.report.failed() {
			c.suite.report.violation(nil, "%v", err)
		}
	case !c.ledger.wasForced(e.Unless):
		c.suite.report.violation(nil, "%s: %s", x.name, e.Violation)
	}
}

// runOperator releases holds by force.
func (c *clients) runOperator(x *client) {
	admin := c.restClient()
	for !c.stopped() {
		name := []string{mutexName, readWriteName, electionName}[rand.IntN(3)]
		if q, err := admin.Queue(c.ctx, name); err == nil && q.Holder != nil && oneIn(8) {
			c.ledger.force(holdID{name, q.Holder.Token}, clock.Boot())
			// The hold may have ended meanwhile.
			_, _ = admin.Request(c.ctx, http.MethodPost, "/v1/locks/"+name+"/release", fields{"force": true, "token": q.Holder.Token}, 0)
		}
		x.cycles.Add(1)
		sleep(c.ctx, 250*time.Millisecond)
	}
}

// workerVariable is the environment variable that makes this test binary a process of workers. It has their
// workerSettings as JSON.
const workerVariable = "ROBUSTNESS_WORKERS"

// startWorkerProcess starts a process with two workers, which faults can pause and kill. They use no proxy.
func (c *clients) startWorkerProcess(t *testing.T, x *client) *program {
	t.Helper()
	settings := c.suite.workers
	settings.Endpoints = c.suite.cluster.Endpoints()
	text, err := json.Marshal(settings)
	if err != nil {
		t.Fatal(err)
	}
	args := append(c.suite.network.Hub.Exec(), os.Args[0])
	// Do not use the test's context: it ends before the cleanup, which must wait for the process.
	cmd := exec.CommandContext(context.Background(), args[0], args[1:]...)
	cmd.Env = append(os.Environ(), workerVariable+"="+string(text))
	return runProgram(t, cmd, x, func(message string) {
		var e event
		if err := json.Unmarshal([]byte(message), &e); err != nil {
			e.Violation = fmt.Sprintf("%s: %v", message, err)
		}
		c.handle(x, e)
	})
}

// runWorkerProcess is the main function of a process of workers. It returns after the end of its standard input.
func runWorkerProcess(settings string) {
	stopping, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for protocol, open := range map[string]opener{"rest": (*worker).openREST, "sdk": (*worker).openSDK} {
		w := &worker{name: fmt.Sprint(protocol, " in process ", os.Getpid())}
		w.stopped, w.disturbed = func() bool { return stopping.Err() != nil }, func() bool { return false }
		w.notify = func(e event) {
			text, _ := json.Marshal(e) // it has only strings and numbers
			childtest.SendToParent("%s", text)
		}
		if err := json.Unmarshal([]byte(settings), &w.workerSettings); err != nil {
			w.violation("%s: %v", workerVariable, err)
			break
		}
		wg.Go(func() { w.run(context.Background(), open, (*worker).useRecipe) })
	}
	childtest.WaitForParent()
	stop()
	wg.Wait()
}

// checkSessionsEnd checks that all sessions end after the clients have stopped: also those of killed processes, and
// those that late attempts have opened.
func (s *suite) checkSessionsEnd(t *testing.T) {
	t.Helper()
	admin := s.cluster.Client(clustertest.ClientOptions{})
	ctx, cancel := context.WithTimeout(t.Context(), cleanupTimeout)
	defer cancel()
	var list struct{ Sessions []fields }
	if !clustertest.PollEvery(ctx, pauseAfterError, func() bool {
		return admin.Do(ctx, http.MethodGet, "/v1/sessions?consistency=linearizable", nil, 0, &list) == nil && len(list.Sessions) == 0
	}) {
		s.report.violation(t, "%v after all clients have stopped, these sessions have not expired: %v", cleanupTimeout, list.Sessions)
	}
}
