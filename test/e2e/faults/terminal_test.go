//go:build linux

package faults

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// openPTY opens a pseudo-terminal. Text written to master is typed on the terminal.
func openPTY(t *testing.T) (master, slave *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY|syscall.O_NONBLOCK, 0)
	if err != nil {
		skiptest.Skip(t, "open a pseudo-terminal: %v", err)
	}
	t.Cleanup(func() { _ = master.Close() })
	raw, err := master.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var number int
	var failed error
	err = raw.Control(func(fd uintptr) {
		if failed = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0); failed == nil {
			number, failed = unix.IoctlGetInt(int(fd), unix.TIOCGPTN)
		}
	})
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = slave.Close() })
	return master, slave
}

// A terminal is a pseudo-terminal that keeps the text it shows.
type terminal struct {
	t             *testing.T
	master, slave *os.File
	text          *quorumtest.LogBuffer
}

func openTerminal(t *testing.T) *terminal {
	t.Helper()
	s := &terminal{t: t, text: &quorumtest.LogBuffer{}}
	s.master, s.slave = openPTY(t)
	read := make(chan struct{})
	go func() { // ends when the terminal is closed
		defer close(read)
		for buffer := make([]byte, 4096); ; {
			n, err := s.master.Read(buffer)
			if err != nil {
				return
			}
			_, _ = s.text.Write(buffer[:n])
		}
	}()
	t.Cleanup(func() {
		_ = s.slave.Close()
		_ = s.master.Close()
		<-read
		if t.Failed() {
			t.Logf("the terminal shows:\n%q", s.text)
		}
	})
	return s
}

// waitText waits until the terminal shows a text.
func (s *terminal) waitText(text string) {
	s.t.Helper()
	clustertest.Eventually(s.t, clustertest.WaitTimeout, "the terminal shows "+text, func() bool { return strings.Contains(s.text.String(), text) })
}

func (s *terminal) typeText(text string) {
	s.t.Helper()
	if _, err := s.master.WriteString(text); err != nil {
		s.t.Fatal(err)
	}
}

// TestCommandUsesTheTerminal runs "lockkeeper lock" on a terminal. Its command must read the typed text,
// keep running after Ctrl-Z, because no shell could resume it, and end with Ctrl-C.
func TestCommandUsesTheTerminal(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	term := openTerminal(t)
	holder := runLock(t, c, "terminal", `echo $$ > "$1"/outer; while ! [ -e "$1"/stop ]; do sleep 0.05; done`, "--owner", "host-7")
	holder.waitFile(t, "outer")

	cmd := exec.CommandContext(t.Context(), clustertest.Binary(t), "lock", "terminal", "--endpoints", c.Endpoints()[0], "--", "sh", "-c",
		`read line; echo "got $line"; read line; echo "then $line"; trap 'echo INT; exit 9' INT; echo ready; while :; do sleep 0.1; done`)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.slave, term.slave, term.slave
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	term.waitText("waiting for terminal, next in line, held by host-7")
	term.waitText("s so far") // the progress line was updated
	if err := os.WriteFile(holder.dir+"/stop", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	holder.checkExit(t, 0)
	term.typeText("one\n")
	term.waitText("got one")
	term.typeText("\x1a") // Ctrl-Z
	term.typeText("two\n")
	term.waitText("then two")
	term.waitText("ready")
	term.typeText("\x03") // Ctrl-C
	term.waitText("INT")
	_ = cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != 9 {
		t.Errorf("exit code %d; want the command's 9", code)
	}
}

// TestScriptHasTheTerminalAfterItsCommand matters for the portable guard, which lends the terminal to the command.
func TestScriptHasTheTerminalAfterItsCommand(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	const (
		script       = `chmod +x job; $LOCK ./job; echo "lock $?" >>log; read -r line; echo "got $line" >>log`
		jobStart     = "#!/bin/sh\n" + notePIDs
		inForeground = `read -r _ _ _ _ group _ _ foreground _ </proc/$$/stat; [ $group = $foreground ]`
	)
	for _, tt := range []struct{ name, job, want string }{
		{"the command has it from its start", jobStart + inForeground, "lock 0"},
		{"the command cannot start", "no program", "lock 126"},
		{"the guard is killed", jobStart + "kill -KILL $PPID; exec sleep 600", "lock 125"},
		{"only lock gets SIGINT", jobStart + "kill -INT $caller; while :; do sleep 0.05; done", "lock 130"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := startShell(t, lockPrefix(t, c, "--ttl 5m"), script, tt.job)
			s.press("sh script\n", tt.want)
			s.press("secret\n", "got secret", "status 0")
		})
	}
}
