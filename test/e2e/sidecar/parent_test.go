//go:build linux

package sidecar

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A shell starts its own sidecar, as in the README. The sidecar's hook still runs when the shell dies.
func TestSidecarThatItsApplicationStartsRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	for name, launcher := range map[string]string{"session": "setsid", "script": "env"} {
		t.Run("the shell is a "+name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			config := fmt.Sprintf("locks: [{name: hook-%s, on-gain: {command: [sh, -c, 'echo $$ > %s/hook; exec sleep 1000'], timeout: 1h}}]",
				name, dir)
			if err := os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600); err != nil {
				t.Fatal(err)
			}
			shell := `echo $$ > "$0/shell"; "$@" --app-pid $$ & echo $! > "$0/sidecar"; wait`
			wrapper := []string{"sh", "-c", `"$@" > "$0/log" 2>&1; :`, dir, launcher, "sh", "-c", shell, dir}
			client, _ := startWrapped(t, cluster, wrapper, "--config", filepath.Join(dir, "config"))
			defer syscall.Kill(awaitPID(t, dir, "sidecar"), syscall.SIGKILL)
			awaitPID(t, dir, "hook")
			if _, err := client.Request(t.Context(), http.MethodPost, "/v1/locks/"+name+"/acquire", map[string]any{}, 0); err != nil {
				t.Fatal(err)
			}
			if err := syscall.Kill(awaitPID(t, dir, "shell"), syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			var log []byte
			clustertest.Eventually(t, clustertest.WaitTimeout, "the lock is free, and the log has the exit", func() bool {
				log, _ = os.ReadFile(filepath.Join(dir, "log"))
				queue, err := client.Queue(t.Context(), name)
				return err == nil && queue.Contenders == 0 && strings.Contains(string(log), "app_gone")
			})
			if text := string(log); strings.Contains(text, "process group") || strings.Contains(text, "still runs") {
				t.Errorf("the log has a warning or a doubt:\n%s", text)
			}
		})
	}
}

// Each child of process 1 looks like an orphan. With "set -m", bash gives each a process group, as supervisord does.
func TestSidecarBelowProcessOneTellsStepsFromOtherPrograms(t *testing.T) {
	t.Parallel()
	container := []string{"unshare", "--pid", "--fork", "--mount-proc", "--kill-child", "setsid"}
	needWrapper(t, container)
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	const (
		other = `timeout 1000 sh -c 'echo $$ > other; exec sleep 1000'`
		work  = `until [ -e stop ]; do sleep 0.05; done`
	)
	for name, c := range map[string]struct {
		script string
		doubt  bool
	}{
		"wrapper":    {script: `( (` + other + ` &); ` + work + `) & echo $! > app`, doubt: true},
		"supervisor": {script: `set -m; (` + work + `) & echo $! > app; ` + other + ` & :`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			wrapper := slices.Concat(container, []string{"bash", "-c", `cd "$0"; ` + c.script + `; "$@"; :`, dir})
			client, log := startWrapped(t, cluster, wrapper, "--app-pid-file", "app")
			awaitPID(t, dir, "other")
			if _, err := client.Request(t.Context(), http.MethodPost, "/v1/locks/"+name+"/acquire", map[string]any{}, 0); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "stop"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			awaitLog(t, log, "app_gone.*\n")
			if c.doubt {
				awaitLog(t, log, "the session stays until it expires")
			}
			clustertest.Eventually(t, clustertest.WaitTimeout, "the lock is held only in a doubt", func() bool {
				queue, err := client.Queue(t.Context(), name)
				return err == nil && (queue.Contenders > 0) == c.doubt
			})
			if strings.Contains(log.String(), "still runs") != c.doubt {
				t.Errorf("want a doubt: %t", c.doubt)
			}
		})
	}
}

// Without the capability to trace, and outside the mount's group, root sees only its own processes.
func TestSidecarWarnsIfProcHidesTheApplication(t *testing.T) {
	t.Parallel()
	container := []string{"unshare", "--pid", "--fork", "--mount-proc", "--kill-child"}
	needWrapper(t, container)
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	for name, c := range map[string]struct {
		hidepid int
		warns   bool
	}{"visible": {0, false}, "unreadable": {1, true}, "invisible": {2, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script := fmt.Sprintf(`mount -o remount,hidepid=%d,gid=65533 /proc || exit
setpriv --reuid 65534 sleep 1000 &
until grep -q sleep /proc/$!/comm; do sleep 0.01; done
setpriv --bounding-set -sys_ptrace "$@" --app-pid $!; :`, c.hidepid)
			_, log := startWrapped(t, cluster, slices.Concat(container, []string{"sh", "-c", script, "sh"}))
			awaitLog(t, log, "app_present")
			if regexp.MustCompile("level=WARN.*hidepid").MatchString(log.String()) != c.warns {
				t.Errorf("want a warning that names hidepid: %t", c.warns)
			}
		})
	}
}

// awaitPID waits until a file has a line, and returns the process id in it.
func awaitPID(t *testing.T, dir, name string) (pid int) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the file "+name+" has a process id", func() bool {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		line, complete := strings.CutSuffix(string(text), "\n")
		pid, _ = strconv.Atoi(line)
		return complete && pid > 0
	})
	return pid
}
