//go:build linux

package conformance

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// In a clean stop of uvicorn or Node's cluster, a worker exits just after its master. It has a second for that, so the test
// runs alone.
func TestTimedWorkersThatExitAfterTheirMasterRaiseNothing(t *testing.T) {
	s := newScene(t, clustertest.Start(t, 1, clustertest.Options{}), nil)
	s.run("a worker that exits", func(s *scene) {
		server := s.startServer("cat; sleep 0.3")
		server.master.exit()
		s.eventually("the session is closed", func() bool {
			var list struct{ Sessions []struct{} }
			s.request(http.MethodGet, "/v1/sessions", nil, &list)
			return len(list.Sessions) == 0
		})
		s.eventually("the leadership is reported as released", func() bool { return server.count("released") == 1 })
		if events := server.events(); server.count("lost") > 0 || strings.Contains(events, "still runs") {
			s.t.Errorf("the sidecar has reported a loss or a survivor:\n%s", events)
		}
	})
	s.run("a worker that stays", func(s *scene) {
		server := s.startServer("sleep 1000", "--log-level", "error")
		server.master.exit()
		s.eventually("both holds are reported as lost", func() bool { return server.count("lost") == 2 })
		clustertest.Sleep(s.t, settle)
		s.await(server.elected, 1, 0)
		s.await(server.locked, 1, 0)
		s.require(syscall.Kill(-server.master.process.Pid, syscall.SIGKILL))
		s.awaitFree(server.elected)
		s.awaitFree(server.locked)
	})
}

// A workerServer is a master with one worker, and its sidecar. It leads an election, and holds a lock by a request.
type workerServer struct {
	master          *driver
	elected, locked command
	eventFile       string
}

// startServer starts a server whose worker runs a script. The master exits at the end of its input, which the worker shares.
func (s *scene) startServer(worker string, sidecarFlags ...string) *workerServer {
	s.t.Helper()
	server := &workerServer{elected: election(), locked: lock(), eventFile: filepath.Join(s.t.TempDir(), "events")}
	script := "exec 3<&0 >/dev/null 2>&1; (" + worker + ") <&3 & cat"
	server.master = s.launchHealthy(client{name: "master", command: []string{"setsid", "sh", "-c", script}})
	pid := server.master.process.Pid
	s.t.Cleanup(func() { _ = syscall.Kill(-pid, syscall.SIGKILL) }) // the group may have ended
	flags := []string{"--app-pid", fmt.Sprint(pid), "--elect", server.elected.Name, "--notify-file", server.eventFile}
	sidecar, _ := s.startSidecar(append(flags, sidecarFlags...)...)
	s.eventually("the sidecar leads", func() bool { return server.count("gained") == 1 })
	sidecar.request(http.MethodGet, "/leader", nil, new(struct{}))
	sidecar.request(http.MethodPost, server.locked.path()+"/acquire", nil, new(struct{}))
	return server
}

// count returns how often the sidecar has reported an event.
func (w *workerServer) count(event string) int {
	return strings.Count(w.events(), `"event":"`+event+`"`)
}

func (w *workerServer) events() string {
	text, _ := os.ReadFile(w.eventFile) // the sidecar may not have created it yet
	return string(text)
}
