//go:build linux && !portableguard

package supervise

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Init asks the kernel to kill the worker when Init dies. The kernel stores this request for the worker's
// first thread, so that thread must exec the shell. Locking it before main runs keeps the main goroutine on
// it.
func init() {
	if len(os.Args) == 3 && os.Args[1] == "init" {
		runtime.LockOSThread()
	}
}

// isWorker reports whether Init has started this process. The process that calls Init must call isWorker first.
func isWorker() bool {
	const variable = "LK_TEST_WORKER"
	defer os.Setenv(variable, "1")
	return os.Getenv(variable) != ""
}

// runInit is the process that startInit starts. It runs twice with the same arguments: as init, and as its
// worker, which becomes a shell.
func runInit(script string) int {
	if isWorker() {
		fmt.Fprintln(os.Stderr, syscall.Exec("/bin/sh", []string{"sh", "-c", script}, os.Environ()))
		return 1
	}
	status, err := Init(context.Background())
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		return 1
	case status.Signaled():
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// An initProcess is an init whose worker is a shell.
type initProcess struct {
	*exec.Cmd
	dir string // working directory of the shell
}

func startInit(t *testing.T, script string) *initProcess {
	t.Helper()
	// No test context: it would kill the init before its descendants. The test run may ignore SIGHUP (nohup),
	// and its children would inherit that.
	p := &initProcess{exec.CommandContext(context.Background(), "env", "--default-signal=HUP", os.Args[0], "init", script), t.TempDir()}
	p.Dir, p.Stderr = p.dir, os.Stderr
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if p.ProcessState == nil {
			var all []process
			visitDescendants(p.Process.Pid, func(p process) { all = append(all, p) })
			for _, p := range all {
				p.signal(syscall.SIGKILL)
			}
			_ = p.Process.Kill()
			_ = p.Wait()
		}
	})
	return p
}

// ends waits until the process ends, and checks its exit code.
func (p *initProcess) ends(t *testing.T, code int) {
	t.Helper()
	ended := time.AfterFunc(testTimeout, func() { _ = p.Process.Kill() })
	defer ended.Stop()
	if err := p.Wait(); err != nil {
		if _, ok := errors.AsType[*exec.ExitError](err); !ok {
			t.Fatal(err)
		}
	}
	if got := p.ProcessState.ExitCode(); got != code {
		t.Errorf("exit code = %d; want %d", got, code)
	}
}

func TestInitReturnsTheWorkersExitCode(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]int{"exit 0": 0, "exit 7": 7, "kill -KILL $$": 137, "kill -TERM $$": 143} {
		startInit(t, script).ends(t, want)
	}
}

func TestInitForwardsSignals(t *testing.T) {
	t.Parallel()
	const realTime = firstRealtimeSignal + 2
	p := startInit(t, `for sig in HUP INT QUIT USR1 USR2 WINCH CONT IO `+strconv.Itoa(realTime)+`; do trap "echo $sig >> seen" $sig; done
trap 'exit 4' TERM; echo $$ > ready; while :; do sleep 0.01; done`)
	waitForFile(t, p.dir+"/ready")
	for i, sig := range []syscall.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH, syscall.SIGIO, syscall.SIGCONT, realTime,
	} {
		if err := p.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		for len(waitForFile(t, p.dir+"/seen")) <= i { // each signal must arrive once, before the next is sent
			if t.Failed() {
				return
			}
		}
	}
	want := fmt.Sprintf("HUP INT QUIT USR1 USR2 WINCH IO CONT %d", realTime)
	if got := strings.Join(waitForFile(t, p.dir+"/seen"), " "); got != want {
		t.Errorf("the worker received %s; want %s", got, want)
	}
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.ends(t, 4)
}

func TestInitContinuesAStoppedWorker(t *testing.T) {
	t.Parallel()
	p := startInit(t, `echo $$ > ready; kill -TSTP $$; kill -TTIN $$; exit 5`)
	p.ends(t, 5)
}

// The worker's children leave 200 orphans.
func TestInitReapsOrphans(t *testing.T) {
	t.Parallel()
	p := startInit(t, `i=0; while [ $i -lt 200 ]; do (true & true &); i=$((i+1)); done; echo $$ > ready; while ! [ -e stop ]; do sleep 0.01; done; exit 6`)
	worker := waitForFile(t, p.dir+"/ready")[0]
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for begun := time.Now(); ; <-tick.C {
		var left []string
		for _, child := range childrenOf(p.Process.Pid) {
			if strconv.Itoa(child) != worker {
				left = append(left, strconv.Itoa(child))
			}
		}
		if len(left) == 0 {
			break
		}
		if time.Since(begun) > testTimeout {
			t.Fatalf("these orphans were not reaped: %q", left)
		}
	}
	if err := os.WriteFile(p.dir+"/stop", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p.ends(t, 6)
}

func TestWorkerDiesWithInit(t *testing.T) {
	t.Parallel()
	p := startInit(t, `echo $$ > ready; exec sleep 600`)
	worker := waitForFile(t, p.dir+"/ready")[0]
	if err := p.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	waitForExit(t, worker, testTimeout)
}

// The signal arrives before Init handles signals, so ctx has already ended.
func TestInitForwardsAnEarlySignal(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestEarlySignalChild$")
	cmd.Env = append(os.Environ(), "SUPERVISE_EARLY=1")
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("signal 15")) {
		t.Errorf("%v: %s", err, out)
	}
}

// TestEarlySignalChild is not a test. It is the init of TestInitForwardsAnEarlySignal, and its worker.
func TestEarlySignalChild(t *testing.T) {
	if os.Getenv("SUPERVISE_EARLY") == "" {
		t.Skip("runs only as a child of another test")
	}
	if isWorker() { // the worker, which SIGTERM kills
		_ = unix.Pause()
		return
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	status, err := Init(ctx)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("signal %d\n", status.Signal())
}
