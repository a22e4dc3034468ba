//go:build linux

package manual

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/childtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/httpcall"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

// A sidecarRecipe is a run of the guide's application, beside the guide's sidecar.
type sidecarRecipe struct {
	*run
	process *childtest.Child
}

func sidecarBlock(t *testing.T, marker string) string {
	t.Helper()
	return example{page: "docs/sidecar.md", marker: marker}.block(t).text
}

// newSidecarRecipe starts the sidecar, and prepares the application. Neither the TTL nor max_hold ends a hold during a test.
func newSidecarRecipe(t *testing.T, cluster *clustertest.Cluster, edits ...edit) sidecarRecipe {
	r := sidecarRecipe{run: newRun(t, cluster, program{command: []string{"sh", "-c", sidecarBlock(t, "python3 app.py")}})}
	r.must(os.Symlink(httpRecipe(t, "docs/sidecar.md", edits...).command[1], filepath.Join(r.dir, "app.py")))
	r.process = startGuideSidecar(r.run, "--app-pid-file", "--ttl 1h")
	return r
}

// startGuideSidecar starts a sidecar for the run, with the command of the guide's block and further flags.
func startGuideSidecar(r *run, marker, flags string) *childtest.Child {
	r.sidecar = freeAddress(r.t)
	cmd := sidecarShell(r.t, "exec "+apply(sidecarBlock(r.t, marker),
		edit{`192\.0\.2\.\d:7070`, r.endpoint}, edit{"orders/leader", r.lock}, edit{` &\n`, " " + flags + " --listen " + r.sidecar}))
	cmd.Dir = r.dir
	process := childtest.Start(r.t, cmd)
	awaitSidecar(r.t, r.sidecar, "/readyz")
	return process
}

// sidecarShell returns a shell in which lockkeeper is the program under test.
func sidecarShell(t *testing.T, script string) *exec.Cmd {
	dir := t.TempDir()
	if err := os.Symlink(clustertest.Binary(t), filepath.Join(dir, "lockkeeper")); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", writeProgram(t, "script.sh", script))
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	return cmd
}

// awaitSidecar waits until a path of the sidecar returns 200.
func awaitSidecar(t *testing.T, address, path string) {
	t.Helper()
	clustertest.Eventually(t, poll.Timeout, address+path+" returns 200", func() bool {
		resp, err := httpcall.Send(t.Context(), httpcall.Request{URL: "http://" + address + path})
		return err == nil && resp.StatusCode == http.StatusOK
	})
}

// killApplication kills only the process in the PID file.
func (r *run) killApplication() {
	text, _ := os.ReadFile(filepath.Join(r.dir, "app.pid"))
	if pid, _ := strconv.Atoi(strings.TrimSpace(string(text))); pid > 0 && !r.ended() {
		syscall.Kill(pid, syscall.SIGKILL)
	}
}

// interrupt causes a fault during the first step, and checks that the application fails without another step.
func (r sidecarRecipe) interrupt(fault func()) {
	r.work = func() bool {
		fault()
		return true
	}
	r.start()
	r.want(outcome{worked: 1})
}

func TestSidecarRecipe(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "python3")
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	for name, play := range sharedRules {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newSidecarRecipe(t, cluster)
			play(r.run, newRESTProxy(r.run, &r.sidecar))
			r.wantNothingLeft()
		})
	}
	for _, s := range []struct {
		name  string
		edits []edit
		play  func(sidecarRecipe)
	}{
		{"another thread releases without a token", nil, func(r sidecarRecipe) {
			r.interrupt(func() {
				release := httpcall.Request{Method: http.MethodPost, URL: "http://" + r.sidecar + "/v1/locks/" + r.lock + "/release"}
				if _, err := httpcall.Send(r.t.Context(), release); err != nil {
					r.t.Error(err)
				}
			})
		}},
		{"max_hold leaves no time for a step", []edit{{`max_hold="5m"`, `max_hold="49s"`}}, func(r sidecarRecipe) {
			r.program.prints = "too little time"
			r.start()
			r.want(outcome{})
		}},
		{"the application is killed", nil, func(r sidecarRecipe) { r.interrupt(r.killApplication) }},
		{"the sidecar is killed", nil, func(r sidecarRecipe) {
			r.interrupt(func() {
				r.process.Cmd.Process.Kill()
				<-r.process.Done
			})
			r.remove(r.queue().Holder) // it stays until it expires
		}},
	} {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			r := newSidecarRecipe(t, cluster, s.edits...)
			s.play(r)
			r.wantNothingLeft()
		})
	}
}
