//go:build linux

package failover

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// A program is a process in the hub. It is killed when the row ends.
type program struct {
	pid    int
	input  io.Writer
	exited chan struct{}
}

// startProgram starts a program with these environment variables, and calls onLine for each line of its standard output.
// All its output goes to the row's log, under the label. Any goroutine may call it.
func (r *row) startProgram(label string, group uint32, command, env []string, onLine func(string)) (*program, error) {
	command = append(r.network.Hub.Exec(), command...)
	cmd := exec.CommandContext(r.t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = drivertest.Repository, logWriter{r.log, label}, time.Second
	cmd.Env = append(env, "PATH="+os.Getenv("PATH")) // no other setting of this machine may change a client
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Credential: &syscall.Credential{Gid: group}}
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &program{pid: cmd.Process.Pid, input: input, exited: make(chan struct{})}
	r.background.Go(func() {
		defer close(p.exited)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if !strings.HasSuffix(lines.Text(), `"done"}`) { // the drivers' answers to checks would fill the log
				r.log.add(label, "%s", lines.Text())
			}
			onLine(lines.Text())
		}
		if err := cmd.Wait(); r.t.Context().Err() == nil {
			r.log.add(label, "has exited: %v", err)
		}
	})
	return p, nil
}

func (p *program) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// byTest labels the test's own steps in the log.
const byTest = "test"

// A log has the steps of a row, and the output of its clients and proxies.
type log struct {
	mu    sync.Mutex
	lines []logLine
}

type logLine struct {
	at          time.Time
	label, text string
}

func (l logLine) String() string {
	return fmt.Sprintf("%s %s: %s\n", l.at.Format("15:04:05.000"), l.label, l.text)
}

func (l *log) add(label, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, logLine{time.Now(), label, fmt.Sprintf(format, args...)})
}

// tail returns the last lines that have this label, or begin with it, as those of the shared JVM do.
func (l *log) tail(label string) string {
	const shown = 12
	lines := l.matching(func(line logLine) bool { return line.label == label || strings.HasPrefix(line.text, label+" ") })
	return strings.Join(lines[max(0, len(lines)-shown):], "")
}

func (l *log) String() string {
	return strings.Join(l.matching(func(logLine) bool { return true }), "")
}

func (l *log) matching(match func(logLine) bool) (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if match(line) {
			lines = append(lines, line.String())
		}
	}
	return lines
}

type logWriter struct {
	log   *log
	label string
}

func (w logWriter) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		w.log.add(w.label, "%s", strings.TrimSpace(line))
	}
	return len(text), nil
}
