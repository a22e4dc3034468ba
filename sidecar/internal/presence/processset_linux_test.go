package presence

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, condition string, done func() bool) {
	t.Helper()
	poll.Require(t, 5*time.Millisecond, poll.Timeout, condition, done)
}

// startShell runs a script in a new process group. It returns the id of the shell, and the one that the script prints.
func startShell(t *testing.T, script string) (shell, printed int) {
	t.Helper()
	return startScript(t, script, &syscall.SysProcAttr{Setpgid: true})
}

func startScript(t *testing.T, script string, attributes *syscall.SysProcAttr) (shell, printed int) {
	t.Helper()
	cmd := exec.Command("sh", "-c", script)
	cmd.SysProcAttr = attributes
	out, err := cmd.StdoutPipe()
	check(t, errors.Join(err, cmd.Start()))
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	_, err = fmt.Fscan(out, &printed)
	check(t, err)
	process := supervise.FindProcess(printed)
	eventually(t, "the kernel's next tick", func() bool { return process.StartedBefore(clock.Boot()) })
	return cmd.Process.Pid, printed
}

func startSleep(t *testing.T) int {
	pid, _ := startShell(t, "echo $$; exec sleep 1000")
	return pid
}

func startMaster(t *testing.T) (master, worker int) {
	return startShell(t, "sleep 1000 & echo $!; wait")
}

// startWatch returns after the first check. log returns the monitor's log.
func startWatch(t *testing.T, cfg ProcessConfig) (m *Monitor, log func() string) {
	var text strings.Builder
	m = NewMonitor(slog.New(slog.NewTextHandler(&text, nil)))
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() { m.WatchProcess(t.Context(), 10*time.Millisecond, cfg) })
	m.AwaitCheck(t.Context())
	return m, func() string {
		m.mu.Lock()
		defer m.mu.Unlock()
		return text.String()
	}
}

// A pidFile is a watched PID file.
type pidFile struct {
	t       *testing.T
	path    string
	monitor *Monitor
}

func watchPIDFile(t *testing.T) *pidFile {
	f := &pidFile{t: t, path: filepath.Join(t.TempDir(), "pid")}
	f.monitor, _ = startWatch(t, ProcessConfig{PIDFile: f.path})
	return f
}

func (f *pidFile) write(pid int) {
	check(f.t, errors.Join(os.WriteFile(f.path+".new", fmt.Append(nil, pid), 0o600), os.Rename(f.path+".new", f.path)))
}

// present writes the file, and returns the instance of that process.
func (f *pidFile) present(pid int) (app *Instance) {
	f.write(pid)
	eventually(f.t, "the process is watched", func() bool {
		app, _, _ = f.monitor.Status()
		return app != nil && app.processes.watched.PID == pid
	})
	return app
}

// killWatched kills the watched process, and checks whether that proves the application's end.
func killWatched(t *testing.T, app *Instance, wantGone bool) {
	t.Helper()
	if !app.IsPresent() {
		t.Fatal("the application is absent before its end")
	}
	check(t, app.processes.watched.Signal(syscall.SIGKILL))
	if <-app.Absent(); app.IsGone() != wantGone {
		t.Fatalf("gone: %t, because %s", app.IsGone(), app.Reason())
	}
}

// killLastSurvivor checks that the doubt lasts until that process ends.
func killLastSurvivor(t *testing.T, app *Instance, pid int) {
	t.Helper()
	if got := app.processes.findSurvivor(); got != pid {
		t.Fatalf("the survivor is %d; want %d", got, pid)
	}
	check(t, syscall.Kill(pid, syscall.SIGKILL))
	awaitGone(t, app)
}

func awaitGone(t *testing.T, app *Instance) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if app.AwaitGone(ctx); !app.IsGone() {
		t.Fatal("the doubt does not end")
	}
}

func TestOtherProcessesOfASharedGroupAreNoWorkers(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"a younger sibling": "sleep 0.05; sleep 1000 & app=$!; sleep 1000 & echo $app; wait",
		"an older orphan":   "(sleep 1000 &); sleep 0.05; sleep 1000 & echo $!; wait",
		"the parent":        "sleep 1000 & echo $!; exec sleep 1000",
	} {
		t.Run(name, func(t *testing.T) {
			_, pid := startShell(t, script)
			killWatched(t, watchPIDFile(t).present(pid), true)
		})
	}
}

func TestWorkerInASharedGroupIsADoubt(t *testing.T) {
	t.Parallel()
	_, master := startShell(t, "sh -c 'sleep 1000 & echo $$; wait'; exec sleep 1000")
	app := watchPIDFile(t).present(master)
	killWatched(t, app, false)
}

func TestSurvivorsHaveASecondToExit(t *testing.T) {
	t.Parallel()
	master, worker := startMaster(t)
	app := watchPIDFile(t).present(master)
	killWatched(t, app, false)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if app.AwaitSurvivors(); app.IsGone() || time.Since(began) != time.Second {
			t.Errorf("with a worker that stays: gone after %v: %t; want a doubt after a second", time.Since(began), app.IsGone())
		}
		time.AfterFunc(850*time.Millisecond, func() {
			syscall.Kill(worker, syscall.SIGKILL)
			for process := supervise.FindProcess(worker); !process.HasEnded(); { // without a sleep, so that no time passes
				runtime.Gosched()
			}
		})
		if app.AwaitSurvivors(); !app.IsGone() {
			t.Error("a worker that exits in time causes a doubt")
		}
	})
}

func TestLaterProcessNeitherProlongsADoubtNorGetsTheSignal(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	master, worker := startMaster(t)
	app := file.present(master)
	killWatched(t, app, false)
	later := file.present(startSleep(t))
	check(t, app.Signal(syscall.SIGKILL))
	killLastSurvivor(t, app, worker)
	killWatched(t, later, true)
}

// The worker still serves requests, so it gets holds of the next instance, whose master may fail to bind its port.
func TestWorkerOfAnEarlierMasterIsADoubt(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	master, worker := startMaster(t)
	killWatched(t, file.present(master), false)
	killWatched(t, file.present(startSleep(t)), false)
	app := file.present(startSleep(t))
	killWatched(t, app, false)
	killLastSurvivor(t, app, worker)
	killWatched(t, file.present(startSleep(t)), true)
}

func TestWorkerOfASuccessorIsADoubt(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	app := file.present(startSleep(t))
	successor, worker := startMaster(t)
	file.write(successor)
	killWatched(t, app, false)
	killWatched(t, file.present(successor), false)
	killLastSurvivor(t, app, worker)
}

func TestSuccessorGetsTheSignalWhenItAppearsInThePIDFile(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	master, successor := startMaster(t)
	app := file.present(master)
	killWatched(t, app, false)
	app.Signal(syscall.SIGKILL)
	file.write(successor)
	awaitGone(t, app)
}

func TestSuccessorGetsNoSignalFromBeforeItsStart(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	ignoring, _ := startShell(t, "trap '' TERM; echo $$; exec sleep 1000")
	app := file.present(ignoring)
	check(t, app.Signal(syscall.SIGTERM))
	successor := startSleep(t)
	file.write(successor)
	killWatched(t, app, false)
	file.present(successor)
	killLastSurvivor(t, app, successor)
}

// No goroutine waits for the exit, as in a sidecar that gets no processor time.
func TestRestartBeforeTheExitIsNoticedIsNoSuccessor(t *testing.T) {
	t.Parallel()
	file := &pidFile{t: t, path: filepath.Join(t.TempDir(), "pid")}
	watched := newWatchedProcess(supervise.FindProcess(startSleep(t)))
	defer watched.awaitExit(t.Context(), func() {})
	app := &Instance{processes: newProcessSet(ProcessConfig{PIDFile: file.path}, watched, nil)}
	check(t, watched.Signal(syscall.SIGKILL))
	eventually(t, "the process has ended", watched.HasEnded)
	file.write(startSleep(t))
	if present, survivor := app.IsPresent(), app.processes.findSurvivor(); present || survivor != 0 {
		t.Errorf("present: %t, with the survivor %d; want neither", present, survivor)
	}
}

func TestSuccessorCountsAfterItsPIDFileIsDeleted(t *testing.T) {
	t.Parallel()
	file := watchPIDFile(t)
	app, successor := file.present(startSleep(t)), startSleep(t)
	file.write(successor)
	eventually(t, "the file is read again", func() bool {
		app.processes.mu.Lock()
		defer app.processes.mu.Unlock()
		return len(app.processes.successors) > 0
	})
	check(t, os.Remove(file.path))
	killWatched(t, app, false)
	killLastSurvivor(t, app, successor)
}

// This process is the supervisor. It would also adopt the orphans of parallel tests.
func TestWorkerThatASupervisorInItsGroupAdoptsIsADoubt(t *testing.T) {
	check(t, unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))
	defer unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
	master := exec.CommandContext(t.Context(), "sh", "-c", "sleep 1000 & echo $!; wait")
	out, err := master.StdoutPipe()
	check(t, errors.Join(err, master.Start()))
	t.Cleanup(func() { master.Wait() })
	var worker int
	_, err = fmt.Fscan(out, &worker)
	check(t, err)
	defer syscall.Kill(worker, syscall.SIGKILL)
	app := watchPIDFile(t).present(master.Process.Pid)
	killWatched(t, app, false)
	if got := app.processes.findSurvivor(); got != worker {
		t.Errorf("the survivor is %d; want %d", got, worker)
	}
}
