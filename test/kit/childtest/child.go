//go:build linux

package childtest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// waitTimeout is how long a test waits for a message or for the end of its child before it fails.
const waitTimeout = poll.Timeout

// messagePrefix begins the output lines that are messages to the parent. All other lines go to the test's log.
const messagePrefix = "says "

// A Child is a process that a test has started. Use its methods from one goroutine at a time.
type Child struct {
	Messages <-chan string   // sent with [SendToParent]; closed when the child's output ends
	Done     <-chan struct{} // closed when the child has ended and no descendant has its output open
	Cmd      *exec.Cmd       // its ProcessState may be read once Done is closed

	in  io.WriteCloser
	err error // result of Cmd.Wait; may be read once Done is closed
}

// Run starts one test of the current test binary in a new process, and kills the process when tb ends. env adds
// variables such as "ROLE=child" to the new process. The test must read them to learn that it is the child.
func Run(tb testing.TB, test string, env ...string) *Child {
	tb.Helper()
	// Not the context of the test: it ends before the test's cleanups, which may still need the child.
	cmd := exec.CommandContext(context.Background(), os.Args[0], "-test.run=^"+test+"$", "-test.count=1")
	cmd.Env = append(os.Environ(), env...)
	return Start(tb, cmd)
}

// Start starts a command as a child, and kills it when tb ends.
func Start(tb testing.TB, cmd *exec.Cmd) *Child {
	tb.Helper()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Stderr = tb.Output()
	in, err := cmd.StdinPipe()
	if err != nil {
		tb.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		tb.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	messages, done := make(chan string, 1024), make(chan struct{})
	c := &Child{Messages: messages, Done: done, Cmd: cmd, in: in}
	go func() { // ends when Done is closed
		defer close(done)
		readMessages(tb, out, messages)
		c.err = cmd.Wait()
	}()
	tb.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-done
	})
	return c
}

// readMessages reads the child's output until its end.
func readMessages(tb testing.TB, out io.Reader, messages chan<- string) {
	defer close(messages)
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		message, ok := strings.CutPrefix(lines.Text(), messagePrefix)
		if !ok {
			fmt.Fprintln(tb.Output(), lines.Text())
			continue
		}
		select {
		case messages <- message:
		default:
			fmt.Fprintf(tb.Output(), "too many unread messages; dropped: %s\n", message)
		}
	}
}

// Next waits for the next message of the child and returns it. expected describes the message in errors.
func (c *Child) Next(tb testing.TB, expected string) string {
	tb.Helper()
	select {
	case message, ok := <-c.Messages:
		if !ok {
			tb.Fatalf("the child ended before the message %q", expected)
		}
		return message
	case <-time.After(waitTimeout):
		tb.Fatalf("timeout: no message %q from the child", expected)
	}
	return ""
}

// Scan waits for the next message of the child and parses it like fmt.Sscanf.
func (c *Child) Scan(tb testing.TB, format string, into ...any) {
	tb.Helper()
	message := c.Next(tb, format)
	if _, err := fmt.Sscanf(message, format, into...); err != nil {
		tb.Fatalf("message of the child = %q; want %q: %v", message, format, err)
	}
}

// Signal sends a signal to the child.
func (c *Child) Signal(tb testing.TB, sig syscall.Signal) {
	tb.Helper()
	if err := c.Cmd.Process.Signal(sig); err != nil {
		tb.Fatal(err)
	}
}

// Kill kills the child and waits until Done is closed.
func (c *Child) Kill() {
	_ = c.Cmd.Process.Kill() // it may have ended already
	<-c.Done
}

// Send writes a line to the child's standard input.
func (c *Child) Send(tb testing.TB, line string) {
	tb.Helper()
	if _, err := io.WriteString(c.in, line+"\n"); err != nil {
		tb.Fatal(err)
	}
}

// Release ends the child's call of [WaitForParent]. In a child that SIGSTOP has stopped, this takes effect
// after SIGCONT.
func (c *Child) Release(tb testing.TB) {
	tb.Helper()
	if err := c.in.Close(); err != nil {
		tb.Fatal(err)
	}
}

// Wait waits until the child has ended, and fails the test if the child has failed.
func (c *Child) Wait(tb testing.TB) {
	tb.Helper()
	select {
	case <-c.Done:
	case <-time.After(waitTimeout):
		tb.Fatal("timeout: the child does not end")
	}
	if c.err != nil {
		tb.Errorf("the child failed: %v", c.err)
	}
}

// SendToParent sends a message from the child to its parent.
func SendToParent(format string, args ...any) {
	fmt.Fprintf(os.Stdout, messagePrefix+format+"\n", args...)
}

// WaitForParent blocks the child until its parent calls [Child.Release].
func WaitForParent() { _, _ = io.Copy(io.Discard, os.Stdin) }
