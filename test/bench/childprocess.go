package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// A childProcess is the parent's handle of a child. Its methods may be called concurrently.
type childProcess struct {
	address string // that it listens on; of a client: the member's
	cmd     *exec.Cmd
	stdin   io.WriteCloser

	mu    sync.Mutex // held from a command until its answer
	lines *bufio.Scanner
}

// startChild starts a child process and waits until it is ready. The caller must call stop or kill.
func startChild(ctx context.Context, cfg childConfig) (*childProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(cfg)
	if err != nil {
		return nil, err
	}
	p := &childProcess{cmd: exec.CommandContext(ctx, self, "-child", string(text))}
	p.cmd.Stderr = os.Stderr
	p.cmd.Cancel = func() error { return p.stdin.Close() } // signals the child to stop
	p.cmd.WaitDelay = startTimeout
	if p.stdin, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.lines = bufio.NewScanner(stdout)
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	if !p.lines.Scan() {
		return nil, errors.Join(fmt.Errorf("%s exited before it was ready", cfg.Kind), p.stop())
	}
	address, ok := strings.CutPrefix(p.lines.Text(), "ready ")
	if !ok {
		return nil, errors.Join(fmt.Errorf("%s printed %q instead of its address", cfg.Kind, p.lines.Text()), p.stop())
	}
	p.address = address
	return p, nil
}

// request sends a command and returns the answer.
func (p *childProcess) request(line string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := fmt.Fprintln(p.stdin, line); err != nil {
		return "", err
	}
	if !p.lines.Scan() {
		return "", errors.Join(errors.New("the server exited"), p.lines.Err())
	}
	return p.lines.Text(), nil
}

// usage returns the CPU time that the process has used so far, and its current memory.
func (p *childProcess) usage() (u processUsage, err error) {
	text, err := p.request(commandUsage)
	if err != nil {
		return u, err
	}
	return u, json.Unmarshal([]byte(text), &u)
}

// cpu returns the CPU time that the process has used so far, or 0 if the process does not answer.
func (p *childProcess) cpu() time.Duration {
	u, err := p.usage()
	if err != nil {
		return 0
	}
	return time.Duration(u.CPU)
}

// profile starts a CPU profile with the given name in the process, unless dir is empty. stop writes the
// files.
func (p *childProcess) profile(dir, name string) (stop func() error, err error) {
	if dir == "" {
		return func() error { return nil }, nil
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	return func() error { return p.command(commandStopProfile) }, p.command(commandStartProfile + filepath.Join(dir, name))
}

// command sends a command that returns no data.
func (p *childProcess) command(line string) error {
	answer, err := p.request(line)
	if err == nil && answer != "ok" {
		err = errors.New(answer)
	}
	return err
}

// usageAfterGC returns the usage after a garbage collection.
func (p *childProcess) usageAfterGC() (processUsage, error) {
	if err := p.command(commandFreeMemory); err != nil {
		return processUsage{}, err
	}
	return p.usage()
}

// kill kills the process with SIGKILL and waits for its exit.
func (p *childProcess) kill() error {
	err := p.cmd.Process.Kill()
	_ = p.cmd.Wait() // always reports the signal
	return err
}

// stop shuts the process down and waits for its exit.
func (p *childProcess) stop() error {
	_ = p.stdin.Close() // signals the child to stop; fails if it has exited already
	return p.cmd.Wait()
}
