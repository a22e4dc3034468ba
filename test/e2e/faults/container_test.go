//go:build linux

package faults

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// sidecarVerb is the command that runs as a container's entry point.
const sidecarVerb = "sidecar"

// pid1Script runs its arguments as process 1 of new namespaces with their own /proc.
const pid1Script = `mount --make-rprivate / && mount -t proc proc /proc && exec "$@"`

// startDaemonScript starts a daemon in its own session that ignores SIGTERM. The daemon locks the file
// $DAEMON while it runs.
const startDaemonScript = `(setsid flock "$DAEMON" sh -c "trap '' TERM; echo there > $1/daemon; while :; do sleep 0.1; done" > /dev/null 2>&1 &); while ! [ -s "$1"/daemon ]; do sleep 0.02; done; `

// checkNoDaemonScript fails if the daemon is running.
const checkNoDaemonScript = `flock --nonblock "$DAEMON" true`

// A container is a sidecar process with id 1 in its own PID namespace.
type container struct{ *lockProcess }

// runContainer runs a shell script in a new container. The flags are those of "lockkeeper sidecar".
func runContainer(t *testing.T, c *clustertest.Cluster, script string, flags ...string) *container {
	t.Helper()
	return runContainerOn(t, c, nil, script, flags...)
}

// runContainerOn is like runContainer, but on a terminal unless that is nil.
func runContainerOn(t *testing.T, c *clustertest.Cluster, terminal *os.File, script string, flags ...string) *container {
	t.Helper()
	if os.Geteuid() != 0 {
		skiptest.Skip(t, "PID namespaces need root rights")
	}
	k := &container{&lockProcess{dir: t.TempDir(), out: &quorumtest.LogBuffer{}, done: make(chan struct{})}}
	// Reset SIGHUP, because the tests may run under nohup, and child processes inherit ignored signals.
	args := append([]string{"--default-signal=HUP", "sh", "-c", pid1Script, "sh", clustertest.Binary(t), sidecarVerb, "--events", "-", "--endpoints", strings.Join(c.Endpoints(), ",")}, flags...)
	k.cmd = exec.CommandContext(t.Context(), "env", append(args, "--", "sh", "-c", script, "sh", k.dir)...)
	k.cmd.Env = append(os.Environ(), "DAEMON="+filepath.Join(k.dir, "daemon.lock"))
	k.cmd.Stdout, k.cmd.Stderr = k.out, k.out
	k.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS}
	if terminal != nil {
		k.cmd.Stdin, k.cmd.Stdout, k.cmd.Stderr = terminal, terminal, terminal
		k.cmd.SysProcAttr.Setsid, k.cmd.SysProcAttr.Setctty = true, true
	}
	k.start(t)
	return k
}

// daemonVariable returns shell code that sets DAEMON to the file of this container's daemon, for use in
// another container.
func (k *container) daemonVariable() string {
	return `DAEMON='` + filepath.Join(k.dir, "daemon.lock") + `'; `
}

func (k *container) countProcesses() int {
	files, _ := filepath.Glob("/proc/" + strconv.Itoa(k.cmd.Process.Pid) + "/root/proc/[0-9]*/stat")
	return len(files)
}

// workerPID returns the id of the process that keeps the lock alive. guardPID returns that of its child, the
// guard, which starts the command and ends it before the lock can pass on.
func (k *container) workerPID(t *testing.T) int { return childPID(t, k.cmd.Process.Pid) }
func (k *container) guardPID(t *testing.T) int  { return childPID(t, k.workerPID(t)) }

// childPID returns the id of the only child of a process.
func childPID(t *testing.T, pid int) int {
	t.Helper()
	files, err := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/children")
	if err != nil {
		t.Fatal(err)
	}
	var children []string
	for _, file := range files {
		text, _ := os.ReadFile(file)
		children = append(children, strings.Fields(string(text))...)
	}
	if len(children) != 1 {
		t.Fatalf("process %d has the children %q; want one", pid, children)
	}
	child, err := strconv.Atoi(children[0])
	if err != nil {
		t.Fatal(err)
	}
	return child
}

// waitLine waits until the command has written a line to a file.
func (w *lockProcess) waitLine(t *testing.T, file, text string) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the command has written "+text+" to "+file, func() bool {
		written, _ := os.ReadFile(filepath.Join(w.dir, file))
		return bytes.Contains(written, []byte(text+"\n"))
	})
}

// createFile creates an empty file for which the command waits.
func (w *lockProcess) createFile(t *testing.T, file string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, file), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func forceRelease(t *testing.T, c *clustertest.Cluster, name string) {
	t.Helper()
	release := exec.CommandContext(t.Context(), clustertest.Binary(t), "release", name, "--force", "--endpoints", c.Endpoints()[0])
	if out, err := release.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// TestSidecarAsContainerEntryPoint runs "lockkeeper sidecar" with a command, mostly as process 1 of a
// container.
func TestSidecarAsContainerEntryPoint(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	for name, test := range map[string]func(t *testing.T, c *clustertest.Cluster){
		"exit codes":                             testExitCodes,
		"signals":                                testSignals,
		"a signal ends the wait for the lock":    testSignalEndsWait,
		"orphans are reaped":                     testOrphansAreReaped,
		"daemons end before the lock passes on":  testDaemonEndsBeforeRelease,
		"the worker is killed":                   testKilledWorker,
		"the guard is killed":                    testKilledGuard,
		"the command restarts after a lost lock": testRestartAfterLoss,
		"a process started by exec survives":     testExecProcessSurvives,
		"an election":                            testElection,
		"on a terminal":                          testTerminal,
		"in a shared PID namespace":              testSharedPIDNamespace,
		"lockkeeper lock leaves daemons running": testLockCommandLeavesDaemon,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, c)
		})
	}
}

func testExitCodes(t *testing.T, c *clustertest.Cluster) {
	runContainer(t, c, `exit 0`, "--lock", "codes").checkExit(t, 0)
	runContainer(t, c, `test $$ != 1 && test "$LOCKKEEPER_LOCK" = codes && test -n "$LOCKKEEPER_TOKEN" && exit 7`, "--lock", "codes").checkExit(t, 7)
	runContainer(t, c, `kill -KILL $$`, "--lock", "codes").checkExit(t, 137)
	runContainer(t, c, `exit 0`).checkExit(t, 125)
}

func testSignals(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, `for sig in HUP USR1 37; do trap "echo $sig >> $1/seen" $sig; done; trap 'exit 5' TERM; echo > "$1"/ready; while :; do sleep 0.05; done`, "--lock", "signals")
	k.waitFile(t, "ready")
	for sig, name := range map[syscall.Signal]string{syscall.SIGHUP: "HUP", syscall.SIGUSR1: "USR1", 37: "37"} {
		k.signal(t, sig)
		k.waitLine(t, "seen", name)
	}
	k.signal(t, syscall.SIGTSTP) // stops the command but not process 1 and the worker
	k.signal(t, syscall.SIGCONT)
	k.signal(t, syscall.SIGTSTP)
	k.signal(t, syscall.SIGTERM) // also continues the command
	k.checkExit(t, 5)
}

func testSignalEndsWait(t *testing.T, c *clustertest.Cluster) {
	holder := runContainer(t, c, `echo > "$1"/ready; while ! [ -e "$1"/stop ]; do sleep 0.05; done`, "--lock", "waited")
	holder.waitFile(t, "ready")
	k := runContainer(t, c, `echo ran > "$1"/ran`, "--lock", "waited")
	clustertest.Eventually(t, clustertest.WaitTimeout, "the sidecar waits for the lock", func() bool { return strings.Contains(k.out.String(), `"waiting"`) })
	k.signal(t, syscall.SIGTSTP) // must not stop the sidecar, because no shell could resume it
	k.signal(t, syscall.SIGTERM)
	k.checkExit(t, 143)
	runContainer(t, c, `exit 0`, "--lock", "waited", "--wait", "5s").checkExit(t, 112) // 115 if it is too short to join the queue
	holder.createFile(t, "stop")
	holder.checkExit(t, 0)
	if _, err := os.Stat(filepath.Join(k.dir, "ran")); err == nil {
		t.Error("the command ran without the lock")
	}
}

// testOrphansAreReaped creates orphans both from the command and from a process that enters the container.
func testOrphansAreReaped(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, `i=0; while [ $i -lt 100 ]; do (true & setsid true &); i=$((i+1)); done; echo $$ > "$1"/ready; while ! [ -e "$1"/stop ]; do sleep 0.05; done`, "--lock", "orphans")
	k.waitFile(t, "ready")
	entered := exec.CommandContext(t.Context(), "nsenter", "--target", strconv.Itoa(k.cmd.Process.Pid), "--pid", "--mount",
		"sh", "-c", `i=0; while [ $i -lt 100 ]; do (true & setsid sleep 0.1 &); i=$((i+1)); done`)
	if out, err := entered.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// Process 1, the worker, the guard, the command and its sleep remain.
	clustertest.Eventually(t, clustertest.WaitTimeout, "the orphans are gone", func() bool { return k.countProcesses() <= 5 })
	if private := privateMiB(t, k.cmd.Process.Pid); private > 10 {
		t.Errorf("process 1 uses %d MiB of private memory; want at most 10", private)
	}
	k.createFile(t, "stop")
	k.checkExit(t, 0)
}

// privateMiB returns the private dirty memory of a process in MiB.
func privateMiB(t *testing.T, pid int) int {
	t.Helper()
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/smaps_rollup")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "Private_Dirty:")
	fields := strings.Fields(rest)
	if len(fields) == 0 {
		t.Fatalf("Private_Dirty is missing in %s", text)
	}
	kib, err := strconv.Atoi(fields[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("process 1 uses %d KiB of private memory", kib)
	return kib / 1024
}

// testDaemonEndsBeforeRelease lets a container's command leave a daemon. It must be gone when the next
// container has the lock.
func testDaemonEndsBeforeRelease(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, startDaemonScript+`echo > "$1"/ready; while ! [ -e "$1"/stop ]; do sleep 0.05; done; exit 3`, "--lock", "daemon", "--grace", "500ms")
	k.waitFile(t, "ready")
	next := runContainer(t, c, k.daemonVariable()+checkNoDaemonScript, "--lock", "daemon")
	clustertest.Eventually(t, clustertest.WaitTimeout, "the next container waits for the lock", func() bool { return strings.Contains(next.out.String(), `"waiting"`) })
	k.createFile(t, "stop")
	next.checkExit(t, 0)
	k.checkExit(t, 3)
	if !strings.Contains(k.out.String(), "has left processes behind") {
		t.Error("the log does not mention the processes that the command left")
	}
}

// testLockCommandLeavesDaemon shows that checkNoDaemonScript detects a daemon: "lockkeeper lock" does not end
// it.
func testLockCommandLeavesDaemon(t *testing.T, c *clustertest.Cluster) {
	w := &lockProcess{dir: t.TempDir()}
	daemon := `DAEMON="` + filepath.Join(w.dir, "daemon.lock") + `"; `
	w = runLock(t, c, "left", daemon+strings.ReplaceAll(startDaemonScript, "while :; do sleep 0.1; done", "while ! [ -e $1/stop ]; do sleep 0.1; done"))
	w.checkExit(t, 0)
	runLock(t, c, "left", daemon+checkNoDaemonScript).checkExit(t, 1)
	w.createFile(t, "stop")
	runLock(t, c, "left", daemon+`flock --timeout 20 "$DAEMON" true`).checkExit(t, 0) // the daemon has ended
}

func testKilledWorker(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, startDaemonScript+`echo > "$1"/ready; while :; do sleep 1; done`, "--lock", "worker", "--ttl", "3s")
	k.waitFile(t, "ready")
	next := runContainer(t, c, k.daemonVariable()+checkNoDaemonScript, "--lock", "worker")
	if err := syscall.Kill(k.workerPID(t), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	k.checkExit(t, 137)
	next.checkExit(t, 0)
}

func testKilledGuard(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, startDaemonScript+`echo > "$1"/ready; while :; do sleep 1; done`, "--lock", "guard")
	k.waitFile(t, "ready")
	next := runContainer(t, c, k.daemonVariable()+checkNoDaemonScript, "--lock", "guard")
	if err := syscall.Kill(k.guardPID(t), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	k.checkExit(t, 125)
	next.checkExit(t, 0)
}

func testRestartAfterLoss(t *testing.T, c *clustertest.Cluster) {
	for _, kind := range []string{"lock", "elect"} {
		name := "again/" + kind
		k := runContainer(t, c, `trap 'exit 0' TERM; trap 'echo >> "$1"/hangups' HUP; `+startDaemonScript+`rm "$1"/daemon; echo "$LOCKKEEPER_TOKEN" >> "$1"/tokens; while :; do sleep 0.05; done`,
			"--"+kind, name, "--again", "--grace", "500ms")
		k.waitFile(t, "tokens")
		k.signal(t, syscall.SIGHUP) // must not prevent the restart
		k.waitFile(t, "hangups")
		forceRelease(t, c, name)
		clustertest.Eventually(t, clustertest.WaitTimeout, "the command has restarted", func() bool {
			tokens, _ := os.ReadFile(filepath.Join(k.dir, "tokens"))
			return len(strings.Fields(string(tokens))) == 2
		})
		k.signal(t, syscall.SIGTERM)
		k.checkExit(t, 0)
	}
}

// testExecProcessSurvives runs a process in the container as "docker exec" does. After a lost lock the
// sidecar must end the command's daemon, but not this process.
func testExecProcessSurvives(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, `trap 'exit 0' TERM; `+startDaemonScript+`rm "$1"/daemon; echo $LOCKKEEPER_TOKEN >> "$1"/tokens; while :; do sleep 0.05; done`,
		"--lock", "visited", "--again", "--grace", "500ms")
	k.waitFile(t, "tokens")
	entered := exec.CommandContext(t.Context(), "nsenter", "--target", strconv.Itoa(k.cmd.Process.Pid), "--pid", "--mount",
		"sh", "-c", `setsid sh -c "while ! [ -e $1/leave ]; do sleep 0.05; done; echo left > $1/visitor" & wait`, "sh", k.dir)
	if err := entered.Start(); err != nil {
		t.Fatal(err)
	}
	forceRelease(t, c, "visited")
	clustertest.Eventually(t, clustertest.WaitTimeout, "the command has restarted", func() bool {
		tokens, _ := os.ReadFile(filepath.Join(k.dir, "tokens"))
		return len(strings.Fields(string(tokens))) == 2
	})
	k.createFile(t, "leave")
	if err := entered.Wait(); err != nil {
		t.Errorf("the process that entered the container: %v", err)
	}
	k.waitLine(t, "visitor", "left")
	k.signal(t, syscall.SIGTERM)
	k.checkExit(t, 0)
}

func testElection(t *testing.T, c *clustertest.Cluster) {
	k := runContainer(t, c, `test "$LOCKKEEPER_ELECTION_NAME" = led && test -z "$LOCKKEEPER_LOCK" && echo > "$1"/ready; while ! [ -e "$1"/stop ]; do sleep 0.05; done`,
		"--elect", "led", "--value", "10.0.0.7")
	k.waitFile(t, "ready")
	leader := exec.CommandContext(t.Context(), clustertest.Binary(t), "leader", "led", "--value", "--endpoints", c.Endpoints()[0])
	if out, err := leader.Output(); err != nil || string(out) != "10.0.0.7\n" {
		t.Errorf("the leader's value is %q, %v", out, err)
	}
	k.createFile(t, "stop")
	k.checkExit(t, 0)
}

// testTerminal runs a container on a terminal. It must wait for the lock, ignore Ctrl-Z, read the typed text,
// and end with Ctrl-C.
func testTerminal(t *testing.T, c *clustertest.Cluster) {
	holder := runLock(t, c, "typed", `echo $$ > "$1"/outer; while ! [ -e "$1"/stop ]; do sleep 0.05; done`)
	holder.waitFile(t, "outer")
	term := openTerminal(t)
	// The shell starts no program: if Ctrl-Z stops its child between vfork and exec, the shell itself never stops.
	k := runContainerOn(t, c, term.slave, `read line; echo "got $line"; trap 'echo INT; exit 9' INT; echo ready; while :; do read line; done`, "--lock", "typed")
	term.waitText("waiting for typed, next in line")
	term.typeText("\x1a") // Ctrl-Z
	holder.createFile(t, "stop")
	term.typeText("one\n")
	term.waitText("got one")
	term.waitText("ready")
	term.typeText("\x1a")
	term.waitText("stopped: ")
	term.typeText("\x03") // Ctrl-C
	term.waitText("INT")
	k.checkExit(t, 9)
}

// testSharedPIDNamespace runs the sidecar as an ordinary process, as in a pod whose containers share their
// PID namespace. The command's daemon must end all the same.
func testSharedPIDNamespace(t *testing.T, c *clustertest.Cluster) {
	daemon := `DAEMON="` + filepath.Join(t.TempDir(), "daemon.lock") + `"; `
	w := runCommand(t, c, []string{sidecarVerb, "--lock", "shared", "--grace", "500ms"}, daemon+startDaemonScript+`exit 6`)
	w.checkExit(t, 6)
	runLock(t, c, "shared", daemon+checkNoDaemonScript).checkExit(t, 0)
}

// TestSidecarWithoutServiceEndsItsProcessesWithinTheTTL pauses the only member. The command and its daemon
// must be gone before the TTL has passed. The command must run again after another container has had the
// lock.
func TestSidecarWithoutServiceEndsItsProcessesWithinTheTTL(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	const ttl = 4 * time.Second
	k := runContainer(t, c, `trap '' TERM; `+startDaemonScript+`rm "$1"/daemon; echo "$LOCKKEEPER_TOKEN" >> "$1"/tokens; test $(wc -l < "$1"/tokens) = 2 && exit 8; while :; do sleep 1; done`,
		"--lock", "cut", "--ttl", ttl.String(), "--grace", "1s", "--again")
	k.waitFile(t, "tokens")
	next := runContainer(t, c, k.daemonVariable()+checkNoDaemonScript, "--lock", "cut")
	clustertest.Eventually(t, clustertest.WaitTimeout, "the next container waits for the lock", func() bool { return strings.Contains(next.out.String(), `"waiting"`) })
	c.Members[0].Pause(t)
	start := time.Now() // the last keepalive was answered before this
	// Process 1 and the worker remain, and the guard for a moment.
	clustertest.Eventually(t, clustertest.WaitTimeout, "the command and its daemon are gone", func() bool { return k.countProcesses() <= 3 })
	after := time.Since(start)
	if t.Logf("the processes were gone %v after the only member was paused", after); after >= ttl {
		t.Errorf("the processes were gone after %v; want less than the TTL of %v", after, ttl)
	}
	c.Members[0].Resume(t)
	next.checkExit(t, 0)
	k.checkExit(t, 8)
}
