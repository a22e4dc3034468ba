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

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A sidecarRecipe is a run of the guide's application, beside the guide's sidecar.
type sidecarRecipe struct{ *run }

// The sidecar's guides.
const (
	sidecarGuide = "docs/programs/sidecar.md"
	leaderGuide  = "docs/programs/sidecar-leader.md"
)

// newSidecarRecipe starts the sidecar, and prepares the application. Neither the TTL nor max_hold ends a hold during a test.
func newSidecarRecipe(t *testing.T, cluster *clustertest.Cluster, edits ...edit) sidecarRecipe {
	start := example{page: sidecarGuide, marker: "python3 app.py"}.block(t).text
	r := sidecarRecipe{run: newRun(t, cluster, program{command: []string{"sh", "-c", start}})}
	r.must(os.Symlink(httpRecipe(t, sidecarGuide, edits...).command[1], filepath.Join(r.dir, "app.py")))
	guideSidecar(sidecarGuide, "--app-pid-file", "--ttl 1h")(r.run)
	return r
}

// guideSidecar returns a function that starts a sidecar for a run, with the command of the guide's block and further flags.
func guideSidecar(page, marker, flags string) func(*run) {
	return func(r *run) {
		r.sidecar = freeAddress(r.t)
		cmd := sidecarShell(r.t, "exec "+apply(example{page: page, marker: marker}.block(r.t).text,
			edit{`192\.0\.2\.\d:7070`, r.endpoint}, edit{"orders/leader", r.lock}, edit{` &\n`, " " + flags + " --listen " + r.sidecar}))
		cmd.Dir = r.dir
		r.sidecarProcess = childtest.Start(r.t, cmd)
		awaitSidecar(r.t, r.sidecar, "/readyz")
	}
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
			r.work = func() bool {
				release := httpcall.Request{Method: http.MethodPost, URL: "http://" + r.sidecar + "/v1/locks/" + r.lock + "/release"}
				if _, err := httpcall.Send(r.t.Context(), release); err != nil {
					r.t.Error(err)
				}
				return true
			}
			r.start()
			r.want(outcome{worked: recipeSteps, succeeded: true})
		}},
		{"max_hold ends the hold", []edit{{`max_hold="5m"`, `max_hold="1s"`}, {`    for item in`, "    time.sleep(1.1)\n$0"}}, func(r sidecarRecipe) {
			r.start()
			r.want(outcome{})
		}},
		{"the application is killed", nil, func(r sidecarRecipe) { r.interrupt(r.killApplication) }},
		{"the sidecar is killed", nil, func(r sidecarRecipe) {
			r.interrupt(func() {
				r.sidecarProcess.Cmd.Process.Kill()
				<-r.sidecarProcess.Done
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
