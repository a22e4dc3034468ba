//go:build linux

package sidecar

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// pollingMaster writes the PID file $1, and starts a worker. That prints the statuses of a poll and of a keepalive in a loop.
// The worker has a child that it never reaps. If the file $1.next appears, the master starts its successor with that script.
const pollingMaster = `
file=$1 url=$2; shift 2
ask() { curl -s --noproxy '*' -o /dev/null -w '%{http_code}' "$@"; }
(true & exec sleep 1000) &
while :; do echo "$$: $(ask "$@" $url/leader/token) $(ask "$@" -X POST $url/v1/elections/$NAME/keepalive)"; sleep 0.05; done &
echo $$ >$file.new; mv $file.new $file
until mv $file.next $file.started 2>/dev/null; do sleep 0.05; done
sh $file.started $file $url "$@" &
wait`

// A restartedLeader is a sidecar with an election, whose application is pollingMaster.
type restartedLeader struct {
	*sharedSidecar
	name, pidFile string
	polls         *quorumtest.LogBuffer
}

func startRestartedLeader(t *testing.T, c *clustertest.Cluster, wrapper []string, flags ...string) *restartedLeader {
	t.Helper()
	l := &restartedLeader{name: rand.Text(), pidFile: filepath.Join(t.TempDir(), "pid"), polls: &quorumtest.LogBuffer{}}
	flags = append(flags, "--elect", l.name, "--app-pid-file", l.pidFile, "--app-every=20ms", "--ttl=4s", "--grace=0")
	l.sharedSidecar = startShared(t, c, wrapper, flags...)
	return l
}

func (l *restartedLeader) startMaster(user string) *exec.Cmd {
	line := slices.Concat(asUser(user), []string{"env", "NAME=" + l.name, "sh", "-c", pollingMaster, "sh", l.pidFile, l.url}, l.curl)
	master := startProcess(l.t, l.polls, line...)
	l.t.Cleanup(func() {
		_ = syscall.Kill(-master.Process.Pid, syscall.SIGKILL)
		_ = master.Wait()
	})
	return master
}

// awaitPolls waits for five further polls of a master's worker with those statuses. It returns the polls of all workers meanwhile.
func (l *restartedLeader) awaitPolls(master any, statuses string) (polls string) {
	l.t.Helper()
	before, line := len(l.polls.String()), fmt.Sprintf("%v: %s\n", master, statuses)
	clustertest.Eventually(l.t, clustertest.WaitTimeout, "the polls "+line, func() bool {
		polls = l.polls.String()[before:]
		return strings.Count(polls, line) >= 5
	})
	return polls
}

// restart kills a leading master, but not its worker, and starts a new one.
func (l *restartedLeader) restart(user string) (old, next int) {
	master := l.startMaster(user)
	l.awaitPolls(master.Process.Pid, "200 200")
	_ = master.Process.Kill()
	awaitLog(l.t, l.log, "app_gone")
	return master.Process.Pid, l.startMaster(user).Process.Pid
}

func (l *restartedLeader) wantOnlyLeader(old, next any) {
	l.t.Helper()
	l.awaitPolls(next, "200 200")
	for line := range strings.Lines(l.awaitPolls(old, "503 410")) {
		if statuses, isOld := strings.CutPrefix(line, fmt.Sprint(old, ":")); isOld && strings.Contains(statuses, "200") {
			l.t.Fatalf("the surviving worker leads too: %s", line)
		}
	}
	awaitLog(l.t, l.log, "WARN.*did not confirm.*of an earlier start")
}

func TestSurvivingWorkerDoesNotLeadBesideTheRestartedApplication(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "curl")
	needWrapper(t, asUser(otherUser))
	cluster := clustertest.Start(t, 1, clustertest.Options{Protected: true})
	t.Run("of the sidecar's user", func(t *testing.T) {
		t.Parallel()
		l := startRestartedLeader(t, cluster, asUser(sidecarUser))
		l.wantOnlyLeader(l.restart(sidecarUser))
	})
	t.Run("of another user at a Unix socket", func(t *testing.T) {
		t.Parallel()
		socket := filepath.Join(os.TempDir(), rand.Text()) // the path of t.TempDir is too long
		defer os.Remove(socket)
		l := startRestartedLeader(t, cluster, asUser(sidecarUser), "--listen", "unix:"+socket, "--socket-mode=0666")
		l.curl = []string{"--unix-socket", socket}
		l.wantOnlyLeader(l.restart(workerUser))
	})
	t.Run("of a master that has started its successor", func(t *testing.T) {
		t.Parallel()
		l := startRestartedLeader(t, cluster, nil)
		old := l.startMaster(rootUser).Process
		l.awaitPolls(old.Pid, "200 200")
		if err := os.WriteFile(l.pidFile+".next", []byte(pollingMaster), 0o600); err != nil {
			t.Fatal(err)
		}
		var next string
		clustertest.Eventually(t, clustertest.WaitTimeout, "the successor has started", func() bool {
			text, _ := os.ReadFile(l.pidFile)
			next = strings.TrimSpace(string(text))
			return next != fmt.Sprint(old.Pid)
		})
		l.awaitPolls(next, "200 200")
		_ = old.Kill()
		awaitLog(t, l.log, "(?s)app_gone.*gained")
		l.wantOnlyLeader(old.Pid, next)
	})
	for name, wrapper := range map[string][]string{
		"whose files the sidecar may not read":    asUser(sidecarUser),
		"under a kernel that describes no socket": {os.Args[0], noNetlinkCommand},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := startRestartedLeader(t, cluster, wrapper)
			old, next := l.restart(workerUser)
			awaitLog(t, l.log, "WARN.*wait until the surviving workers have ended.*process [0-9]+")
			l.awaitPolls(next, "503 409")
			if strings.Count(l.log.String(), "msg=gained") != 1 {
				t.Error("the sidecar keeps the leadership from other replicas")
			}
			_ = syscall.Kill(-old, syscall.SIGKILL)
			l.awaitPolls(next, "200 200")
		})
	}
}
