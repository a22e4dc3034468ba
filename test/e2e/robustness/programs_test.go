//go:build linux

package robustness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
)

// A program is a client in another process. It stops at the end of its standard input.
type program struct {
	client *client
	child  *childtest.Child
	done   chan struct{} // closed when all its messages are read
}

// startProgram starts a client in another language. Its arguments are the servers, the session timeout in milliseconds,
// its name, and the path and the counter's file of each lock. After each hold it sends "counted LOCK N", with the index
// of the lock. It sends "violation TEXT" if another client has a later token while it holds the lock.
func (c *clients) startProgram(t *testing.T, name string, command []string, locks []*sharedLock) {
	t.Helper()
	var servers []string
	for _, m := range c.suite.cluster.Members {
		servers = append(servers, m.ZooKeeper)
	}
	command = append(c.suite.network.Hub.Exec(), command...)
	command = append(command, strings.Join(servers, ","), strconv.FormatInt(ttl.Milliseconds(), 10), name)
	for _, l := range locks {
		command = append(command, "/"+l.name, l.counter.Path())
	}
	// Do not use the test's context: it ends before the cleanup, which must wait for the process.
	cmd, x := exec.CommandContext(context.Background(), command[0], command[1:]...), &client{name: name}
	p := runProgram(t, cmd, x, func(message string) { c.readMessage(x, message) })
	c.list, c.programs = append(c.list, x), append(c.programs, p)
}

// runProgram starts a client's process, and calls read with each of its messages.
func runProgram(t *testing.T, cmd *exec.Cmd, x *client, read func(message string)) *program {
	t.Helper()
	p := &program{x, childtest.Start(t, cmd), make(chan struct{})}
	go func() { // ends with the program
		defer close(p.done)
		for message := range p.child.Messages {
			read(message)
		}
	}()
	return p
}

// readMessage handles a message of a client in another process.
func (c *clients) readMessage(x *client, message string) {
	var lock, n int
	if _, err := fmt.Sscanf(message, "counted %d %d", &lock, &n); err != nil || lock >= len(c.suite.locks) {
		c.suite.report.violation(nil, "%s: %s", x.name, message)
		return
	}
	c.suite.locks[lock].add(x.name, n)
	x.cycles.Add(1)
}

// stop stops the program, and waits until its messages are read.
func (p *program) stop(t *testing.T, kill bool) {
	t.Helper()
	if kill {
		p.child.Kill()
	} else {
		p.child.Release(t)
		p.child.Wait(t)
	}
	<-p.done
}

// kazooCommand returns the command line of the kazoo client.
func kazooCommand(t *testing.T) []string {
	t.Helper()
	return []string{childtest.KazooPython(t), "testdata/kazoo_counter.py"}
}

// counterVariable is the environment variable with the path of the counter for TestLockedCommand.
const counterVariable = "ROBUSTNESS_COUNTER"

// runCommand counts in commands that "lockkeeper lock" runs.
func (c *clients) runCommand(x *client) {
	runtime.LockOSThread() // Pdeathsig takes effect when the thread ends that has started the process
	defer runtime.UnlockOSThread()
	for !c.stopped() {
		lock := c.pickLock()
		args := append(c.suite.network.Hub.Exec(), c.suite.command, "lock", lock.name, "--ttl", ttl.String(), "--grace", "1s", "--quiet",
			"--endpoints", strings.Join(c.suite.cluster.Endpoints(), ","), "--", os.Args[0], "-test.run=^TestLockedCommand$")
		cmd := exec.CommandContext(c.ctx, args[0], args[1:]...)
		cmd.Env = append(os.Environ(), counterVariable+"="+lock.counter.Path())
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		cmd.WaitDelay = 2 * ttl
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		out, err := cmd.Output() // it fails if the lock is lost or no member answers
		for line := range strings.Lines(string(out)) {
			message, ok := strings.CutPrefix(strings.TrimSpace(line), "says ")
			if text, found := strings.CutPrefix(message, "violation "); found {
				c.suite.report.violation(nil, "%s: %s: %s", lock.name, x.name, text)
			} else if n, err := strconv.Atoi(message); ok && err == nil {
				lock.add(x.name, n)
			}
		}
		if err == nil {
			x.cycles.Add(1)
		}
		sleep(c.ctx, pauseAfterError)
	}
}

// TestLockedCommand is a helper process and no test of its own. It counts twice under the lock of "lockkeeper lock",
// which ends this process before the lock passes on.
func TestLockedCommand(t *testing.T) {
	path := os.Getenv(counterVariable)
	if path == "" {
		t.Skip("runs only in lockkeeper lock")
	}
	token, err := strconv.ParseInt(os.Getenv("LOCKKEEPER_TOKEN"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	counter := clienttest.OpenCounter(t, path)
	for range 2 {
		if err := counter.Increment("command", token, func() error { return nil }); err != nil {
			childtest.SendToParent("violation %v", err)
			return
		}
		childtest.SendToParent("1")
	}
}
