//go:build linux

package zkclients

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A clientProcess runs the ZooKeeper clients of one language side by side: testdata/java or testdata/python.
// All tests share it, because it takes longer to start than most tests run. Its protocol is described in
// Peers.java.
type clientProcess struct {
	command func(t *testing.T) []string // returns the command line

	mu      sync.Mutex
	cmd     *exec.Cmd
	in      io.WriteCloser
	done    chan struct{} // closed when its output has ended
	lastID  int
	clients map[string]*zkClient // running clients by id
}

var (
	javaProcess   = &clientProcess{command: curatorCommand}
	pythonProcess = &clientProcess{command: kazooCommand}
)

func curatorCommand(t *testing.T) []string {
	t.Helper()
	return javaCommand(compileCuratorPrograms(t), "Peers")
}

// python is Debian's interpreter, which finds Debian's kazoo.
const python = "/usr/bin/python3"

// importKazoo returns an error if kazoo is not installed.
var importKazoo = sync.OnceValue(func() error {
	return exec.CommandContext(context.Background(), python, "-c", "import kazoo").Run()
})

func needKazoo(t *testing.T) {
	t.Helper()
	if importKazoo() != nil {
		skiptest.SkipMissing(t, "kazoo (python3-kazoo)")
	}
}

func kazooCommand(t *testing.T) []string {
	t.Helper()
	needKazoo(t)
	return []string{python, "-B", "testdata/python/peers.py"}
}

// appendArgs returns a copy of a command with more arguments.
func appendArgs(command []string, args ...string) []string {
	return append(append([]string(nil), command...), args...)
}

// start starts the process unless it runs. The caller holds p.mu.
func (p *clientProcess) start(t *testing.T) {
	t.Helper()
	if p.cmd != nil {
		return
	}
	args := p.command(t)
	// Do not use the test's context: later tests use the process too.
	cmd := exec.CommandContext(context.Background(), args[0], args[1:]...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if p.in, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.cmd, p.done, p.clients = cmd, make(chan struct{}), map[string]*zkClient{}
	go p.readMessages(out) // ends with the process; close waits for it
}

// readMessages passes the output of the process on to its clients.
func (p *clientProcess) readMessages(out io.Reader) {
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		verb, rest, _ := strings.Cut(lines.Text(), " ")
		id, text, _ := strings.Cut(rest, " ")
		p.mu.Lock()
		c := p.clients[id]
		if verb == "ended" {
			delete(p.clients, id)
		}
		p.mu.Unlock()
		switch {
		case c == nil: // not a client's message
		case verb == "ended":
			c.setEnded(text)
		case verb == "say":
			select {
			case c.messages <- text:
			default: // the test does not read its messages
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.clients {
		c.setEnded("its process has ended")
	}
	close(p.done)
}

// send writes one line to the process.
func (p *clientProcess) send(verb, id, text string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := fmt.Fprintf(p.in, "%s %s %s\n", verb, id, text)
	return err
}

// close kills the process.
func (p *clientProcess) close() {
	p.mu.Lock()
	cmd, done := p.cmd, p.done
	p.mu.Unlock()
	if cmd != nil {
		_ = cmd.Process.Kill()
		<-done
		_ = cmd.Wait() // returns an error because the process was killed
	}
}

// A zkRecipe names a program for a ZooKeeper client in testdata/java or testdata/python. Most use one recipe
// of the client library, such as a lock. The program "suite" tests the whole library.
type zkRecipe struct {
	process *clientProcess
	name    string
}

func curator(recipe string) zkRecipe { return zkRecipe{javaProcess, recipe} }
func kazoo(recipe string) zkRecipe   { return zkRecipe{pythonProcess, recipe} }

// messageBuffer is how many unread messages of a client are kept.
const messageBuffer = 128

// A zkClient is a ZooKeeper client in another language, with its own session. It runs one recipe, sends a
// message after each step, and waits for the test's lines between steps.
type zkClient struct {
	process  *clientProcess
	id       string
	messages chan string

	ended   chan struct{} // closed when the client has ended
	failure string        // empty after success; set before ended is closed
}

func (c *zkClient) setEnded(failure string) {
	c.failure = failure
	close(c.ended)
}

// startClient starts a client that runs a recipe with the given arguments. It ends when the test ends.
func startClient(t *testing.T, cluster *clustertest.Cluster, recipe zkRecipe, args ...string) *zkClient {
	t.Helper()
	p := recipe.process
	p.mu.Lock()
	defer p.mu.Unlock()
	p.start(t)
	p.lastID++
	c := &zkClient{process: p, id: fmt.Sprint(p.lastID), messages: make(chan string, messageBuffer), ended: make(chan struct{})}
	p.clients[c.id] = c
	if _, err := fmt.Fprintln(p.in, "start", c.id, connectString(cluster), recipe.name, strings.Join(args, " ")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		select {
		case <-c.ended:
			return
		default:
		}
		_ = p.send("end", c.id, "")
		select { // wait, so that the client can close its session before the members stop
		case <-c.ended:
		case <-time.After(waitTimeout):
		}
	})
	return c
}

// expect waits for the client's next message, which must be want.
func (c *zkClient) expect(t *testing.T, want string) {
	t.Helper()
	if got := c.read(t, fmt.Sprintf("want %q", want)); got != want {
		t.Fatalf("the client's next message is %q; want %q", got, want)
	}
}

// read returns the client's next message. It adds hint to the failure if there is none.
func (c *zkClient) read(t *testing.T, hint string) string {
	t.Helper()
	got, err := c.receive(waitTimeout)
	if err != nil {
		t.Fatalf("no message from the client, %s: %v", hint, err)
	}
	return got
}

// receive returns the client's next message, or io.EOF if the client has ended successfully.
func (c *zkClient) receive(timeout time.Duration) (string, error) {
	expired := time.After(timeout)
	for ended := false; ; {
		select {
		case got := <-c.messages:
			return got, nil
		default:
		}
		switch {
		case ended && c.failure == "":
			return "", io.EOF
		case ended:
			return "", fmt.Errorf("the client has ended: %s", c.failure)
		}
		select {
		case got := <-c.messages:
			return got, nil
		case <-c.ended:
			ended = true // but return its remaining messages first
		case <-expired:
			return "", context.DeadlineExceeded
		}
	}
}

// checkWaiting fails the test if the client has sent a message or ended.
func (c *zkClient) checkWaiting(t *testing.T) {
	t.Helper()
	select {
	case got := <-c.messages:
		t.Fatalf("the client sends %q; want it to wait", got)
	case <-c.ended:
		t.Fatalf("the client has ended; want it to wait: %s", c.failure)
	default:
	}
}

// send sends the client a line.
func (c *zkClient) send(t *testing.T, line string) {
	t.Helper()
	if err := c.process.send("line", c.id, line); err != nil {
		t.Fatal(err)
	}
}

// call sends the client a line and returns its next message.
func (c *zkClient) call(t *testing.T, line string) string {
	t.Helper()
	c.send(t, line)
	return c.read(t, fmt.Sprintf("after %q", line))
}

// release lets the client release everything that it holds.
func (c *zkClient) release(t *testing.T) {
	t.Helper()
	c.send(t, "release")
	c.expect(t, "released")
}
