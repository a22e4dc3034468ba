package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A program is a running server with a binary of its own, such as lockkeeper or redis-server.
type program struct {
	name  string
	cmd   *exec.Cmd
	lines *bufio.Reader // standard output
	log   string        // path of the file with its standard error
}

// startProgram starts a binary and writes its standard error to a file in dir. The caller must call stop.
func startProgram(ctx context.Context, dir, path string, args ...string) (*program, error) {
	p := &program{name: filepath.Base(path), cmd: exec.CommandContext(ctx, path, args...)}
	p.cmd.Cancel = func() error { return p.cmd.Process.Signal(syscall.SIGTERM) }
	p.cmd.WaitDelay = startTimeout
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	p.log = filepath.Join(dir, p.name+".log")
	f, err := os.Create(p.log)
	if err != nil {
		return nil, err
	}
	defer f.Close() // the program has its own descriptor
	p.cmd.Stderr = f
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.lines = bufio.NewReader(stdout)
	return p, p.cmd.Start()
}

// readLine waits for the program's next line on standard output.
func (p *program) readLine() (string, error) {
	text, err := p.lines.ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("%s: %w; its log: %s", p.name, err, p.logTail())
	}
	return text, nil
}

// discardOutput discards the program's output until it exits.
func (p *program) discardOutput() { _, _ = io.Copy(io.Discard, p.lines) }

// logTail returns the end of the program's log for error messages.
func (p *program) logTail() string {
	const most = 2000
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-most):])
}

// cpu returns the CPU time that the program has used so far, or 0 if it is unknown.
func (p *program) cpu() time.Duration { return processCPU(p.cmd.Process.Pid) }

// stop shuts the program down with SIGTERM and waits for its exit.
func (p *program) stop() error {
	err := p.cmd.Process.Signal(syscall.SIGTERM)
	p.discardOutput()
	if wait := p.cmd.Wait(); wait != nil && err == nil {
		var exit *exec.ExitError
		if !errors.As(wait, &exit) || exit.ExitCode() >= 0 && exit.ExitCode() != javaExitOnSIGTERM { // a program that our signal ended has no exit code
			err = fmt.Errorf("%s: %w; its log: %s", p.name, wait, p.logTail())
		}
	}
	return err
}

// kill kills the program with SIGKILL and waits for its exit.
func (p *program) kill() error {
	err := p.cmd.Process.Kill()
	p.discardOutput()
	_ = p.cmd.Wait() // reports the signal
	return err
}

// javaExitOnSIGTERM is the exit code of a Java program after an orderly shutdown by SIGTERM.
const javaExitOnSIGTERM = 128 + int(syscall.SIGTERM)

// processCPU returns the CPU time that a process has used so far, in user and kernel mode. Linux derives the
// id of a process's clock from its pid.
func processCPU(pid int) time.Duration {
	const scheduled = 2 // CPUCLOCK_SCHED, the precise one of a process's three clocks
	var t unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|scheduled), &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
