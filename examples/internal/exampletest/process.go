//go:build linux

// Package exampletest runs the programs of the examples, and the servers that they need, in tests.
package exampletest

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A Process is a running program. Call its methods from one goroutine at a time.
type Process struct {
	name   string
	cmd    *exec.Cmd
	in     io.WriteCloser
	exited chan struct{} // closed when the program has exited and its output is read

	mu     sync.Mutex
	output bytes.Buffer
	read   int // offset in output after WaitFor's last match
}

// programVariable makes the test's binary run the example.
const programVariable = "EXAMPLETEST_PROGRAM"

// Main runs the tests of an example, or the example itself if [Program] started this process. Call it as the last
// statement of TestMain.
func Main(m *testing.M, program func()) {
	if os.Getenv(programVariable) != "" {
		program()
		return
	}
	clustertest.Main(m)
}

// Program returns a command that runs the example with additional environment variables, as NAME=VALUE.
func Program(env ...string) *exec.Cmd {
	cmd := Command(os.Args[0])
	cmd.Env = append(append(os.Environ(), programVariable+"=yes"), env...)
	return cmd
}

// Command returns a command that is not killed when the test's context is canceled. The cleanup of [Start] kills it.
func Command(program string, args ...string) *exec.Cmd {
	return exec.CommandContext(context.Background(), program, args...)
}

// Start starts a command in its own process group. If the program still runs when the test ends, the
// whole group is killed. The test's log shows the program's output, headed by name.
func Start(tb testing.TB, name string, cmd *exec.Cmd) *Process {
	tb.Helper()
	p := &Process{name: name, cmd: cmd, exited: make(chan struct{})}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Stdout, cmd.Stderr = p, p
	cmd.WaitDelay = 10 * time.Second // if a descendant keeps the output open
	var err error
	if p.in, err = cmd.StdinPipe(); err != nil {
		tb.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		tb.Fatalf("start %s: %v", name, err)
	}
	go func() { // ends with the process; the cleanup waits for it
		defer close(p.exited)
		_ = cmd.Wait() // [Process.Wait] returns the exit code
	}()
	tb.Cleanup(func() {
		if !p.Exited() {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have just exited
		}
		<-p.exited
		tb.Logf("output of %s:\n%s", name, p.Output())
	})
	return p
}

// Write collects the program's output.
func (p *Process) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(text)
}

// Output returns everything that the program has printed.
func (p *Process) Output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

// Exited reports whether the program has exited.
func (p *Process) Exited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// WaitFor waits until the program prints a match of the pattern, after the match of the previous call. It returns
// the text of the pattern's last group, or the whole match if the pattern has no group.
func (p *Process) WaitFor(tb testing.TB, pattern string) string {
	tb.Helper()
	expression := regexp.MustCompile(pattern)
	var found string
	clustertest.Eventually(tb, clustertest.WaitTimeout, p.name+" prints "+pattern, func() bool {
		exited := p.Exited() // before the match, so that no output is missed
		p.mu.Lock()
		defer p.mu.Unlock()
		match := expression.FindSubmatchIndex(p.output.Bytes()[p.read:])
		if match == nil {
			if exited {
				tb.Fatalf("%s exited without printing %s", p.name, pattern)
			}
			return false
		}
		found = string(p.output.Bytes()[p.read+match[len(match)-2] : p.read+match[len(match)-1]])
		p.read += match[1]
		return true
	})
	return found
}

// PressEnter writes an empty line to the program's standard input. The program may have exited.
func (p *Process) PressEnter() { _, _ = io.WriteString(p.in, "\n") }

// Kill kills the program, but not its descendants, and waits until it has exited.
func (p *Process) Kill(tb testing.TB) {
	tb.Helper()
	if err := p.cmd.Process.Kill(); err != nil {
		tb.Fatalf("kill %s: %v", p.name, err)
	}
	<-p.exited
}

// Terminate sends SIGTERM to the program and its descendants.
func (p *Process) Terminate(tb testing.TB) { p.signalGroup(tb, syscall.SIGTERM) }

// Pause stops the program and its descendants until [Process.Resume], like a machine that is suspended.
func (p *Process) Pause(tb testing.TB) { p.signalGroup(tb, syscall.SIGSTOP) }

// Resume continues a paused program.
func (p *Process) Resume(tb testing.TB) { p.signalGroup(tb, syscall.SIGCONT) }

func (p *Process) signalGroup(tb testing.TB, signal syscall.Signal) {
	tb.Helper()
	if p.Exited() {
		tb.Fatalf("%s has exited", p.name)
	}
	if err := syscall.Kill(-p.cmd.Process.Pid, signal); err != nil {
		tb.Fatalf("send %v to %s: %v", signal, p.name, err)
	}
}

// Wait waits until the program has exited, and returns its exit code.
func (p *Process) Wait(tb testing.TB) int {
	tb.Helper()
	select {
	case <-p.exited:
	case <-time.After(clustertest.WaitTimeout):
		tb.Fatalf("%s does not exit", p.name)
	}
	return p.cmd.ProcessState.ExitCode()
}
