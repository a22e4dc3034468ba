package presence

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// threadCommand is the argument that makes the test binary run the further arguments as the child of a second thread.
const threadCommand = "in-thread"

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == threadCommand {
		log.Fatal(runInThread(os.Args[2:]))
	}
	m.Run()
}

func runInThread(command []string) error {
	runtime.LockOSThread()
	if syscall.Gettid() == os.Getpid() { // no other goroutine can get the main thread now
		result := make(chan error)
		go func() { result <- runInThread(command) }()
		return <-result
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout = os.Stdout
	return cmd.Run()
}

// startSession is startShell with a new session, as setsid, systemd and container runtimes create one.
func startSession(t *testing.T, script string) (shell, printed int) {
	t.Helper()
	return startScript(t, script, &syscall.SysProcAttr{Setsid: true})
}

// timedStep prints the id of its process group, which timeout founds.
const timedStep = `timeout 1000 sh -c 'echo $PPID; exec sleep 1000'`

func TestStepInAnotherGroupOfTheSessionIsADoubt(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"a child":          timedStep + " & wait",
		"a grandchild":     "(" + timedStep + " & wait) & wait",
		"an orphan":        "(" + timedStep + " &); exec sleep 1000",
		"a thread's child": fmt.Sprintf("exec %q %s %s", os.Args[0], threadCommand, timedStep),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master, step := startSession(t, script)
			defer syscall.Kill(-step, syscall.SIGKILL)
			app := watchPIDFile(t).present(master)
			check(t, syscall.Kill(-master, syscall.SIGKILL)) // so that no process of that group causes the doubt
			if <-app.Absent(); app.IsGone() {
				t.Fatal("the application is gone while its step runs")
			}
			eventually(t, "only the step survives", func() bool { return app.processes.findSurvivor() == step })
			check(t, syscall.Kill(step, syscall.SIGKILL))
			eventually(t, "timeout has ended", supervise.FindProcess(step).HasEnded)
			if app.processes.findSurvivor() == 0 {
				t.Error("the command of timeout is no survivor")
			}
			check(t, syscall.Kill(-step, syscall.SIGKILL))
			awaitGone(t, app)
		})
	}
}

func TestStepOfAnEarlierProcessIsADoubt(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	master, step := startSession(t, timedStep+" & wait")
	defer syscall.Kill(-step, syscall.SIGKILL)
	killWatched(t, file.present(master), false)
	app := file.present(startSleep(t))
	killWatched(t, app, false)
	check(t, syscall.Kill(-step, syscall.SIGKILL))
	awaitGone(t, app)
}

// The shell founds the session and exits, as the first fork of gunicorn's --daemon does.
func TestStepOfADaemonIsADoubt(t *testing.T) {
	t.Parallel()
	founder, step := startSession(t, "("+timedStep+" & wait) &")
	defer syscall.Kill(-step, syscall.SIGKILL)
	eventually(t, "the founder has exited", supervise.FindProcess(founder).HasEnded)
	app := watchPIDFile(t).present(supervise.FindProcess(step).Ancestors[0])
	killWatched(t, app, false)
	check(t, syscall.Kill(-step, syscall.SIGKILL))
	awaitGone(t, app)
}

func TestProcessInAnotherSessionIsNoWorker(t *testing.T) {
	t.Parallel()
	master, daemon := startSession(t, "setsid sh -c 'echo $$; exec sleep 1000' & wait")
	defer syscall.Kill(daemon, syscall.SIGKILL)
	killWatched(t, watchPIDFile(t).present(master), true)
}

// The application runs in the first group of its wrapper's session.
func TestStepOfAWrappersChildIsADoubt(t *testing.T) {
	t.Parallel()
	_, step := startSession(t, "(("+timedStep+" & wait) & wait); exec sleep 1000")
	defer syscall.Kill(-step, syscall.SIGKILL)
	ancestors := supervise.FindProcess(step).Ancestors
	app := watchPIDFile(t).present(ancestors[1])
	check(t, syscall.Kill(ancestors[0], syscall.SIGKILL)) // the application then exits, and leaves only the step
	if <-app.Absent(); app.IsGone() {
		t.Fatal("the application is gone while its step runs")
	}
	check(t, syscall.Kill(-step, syscall.SIGKILL))
	awaitGone(t, app)
}

func TestOtherProgramsOfAWrapperAreNoWorkers(t *testing.T) {
	t.Parallel()
	const other = "timeout 1000 sleep 1000"
	for name, script := range map[string]string{
		"a younger job":           "sleep 1000 & app=$!; " + other + " & echo $app; wait",
		"an older orphan":         "(" + other + " &); sleep 0.05; sleep 1000 & echo $!; wait",
		"the restart, and a step": "sleep 1000 & echo $!; wait; (" + other + " & wait); exit",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wrapper, pid := startSession(t, script)
			defer signalSession(wrapper, syscall.SIGKILL)
			app := watchPIDFile(t).present(pid)
			killWatched(t, app, true)
			eventually(t, "the other program runs in its own group", func() bool { return signalSession(wrapper, 0) > 1 })
			if survivor := app.processes.findSurvivor(); survivor != 0 {
				t.Errorf("process %d counts as a worker", survivor)
			}
		})
	}
}

// signalSession sends a signal to each process group of a session whose leader runs, and returns their number.
func signalSession(session int, sig syscall.Signal) (groups int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		if id, _ := unix.Getsid(pid); id == session && syscall.Kill(-pid, sig) == nil {
			groups++
		}
	}
	return groups
}

// The application and the other program are two jobs of one terminal, or two programs of supervisord.
func TestOtherGroupsOfASharedSessionHaveNoWorkers(t *testing.T) {
	t.Parallel()
	app := startSleep(t)
	startShell(t, "(sleep 1000 & echo $!); exec sleep 1000")
	killWatched(t, watchPIDFile(t).present(app), true)
}

// The application leads only its group, as under supervisord or tini.
func TestStepInASharedSessionIsADoubt(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"a child":          timedStep + " & wait",
		"a grandchild":     "(" + timedStep + " & wait) & wait",
		"a thread's child": fmt.Sprintf("exec %q %s %s", os.Args[0], threadCommand, timedStep),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master, step := startShell(t, script)
			defer syscall.Kill(-step, syscall.SIGKILL)
			app := watchPIDFile(t).present(master)
			check(t, syscall.Kill(-master, syscall.SIGKILL))
			<-app.Absent()
			check(t, syscall.Kill(step, syscall.SIGKILL)) // only its command stays
			if app.AwaitSurvivors() == 0 {
				t.Fatal("the application is gone while its step runs")
			}
			check(t, syscall.Kill(-step, syscall.SIGKILL))
			awaitGone(t, app)
		})
	}
}

func TestStepThatASurvivorStartsInASharedSessionIsADoubt(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "step")
	script := fmt.Sprintf("(until [ -e %q ]; do sleep 0.01; done; %s > %[1]q & wait) & echo $!; wait", file, timedStep)
	master, _ := startShell(t, script)
	app := watchPIDFile(t).present(master)
	killWatched(t, app, false)
	check(t, os.WriteFile(file, nil, 0o600))
	var step int
	eventually(t, "the step runs", func() bool {
		text, _ := os.ReadFile(file)
		_, err := fmt.Sscanln(string(text), &step)
		return err == nil
	})
	defer syscall.Kill(-step, syscall.SIGKILL)
	app.processes.findSurvivor()
	check(t, syscall.Kill(-master, syscall.SIGKILL))
	if app.AwaitSurvivors() == 0 {
		t.Fatal("the application is gone while its step runs")
	}
	check(t, syscall.Kill(-step, syscall.SIGKILL))
	awaitGone(t, app)
}
