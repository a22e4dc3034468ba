package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// startServe runs a member as a process, which the test may kill.
func startServe(t *testing.T) (endpoint string, member *exec.Cmd) {
	t.Helper()
	address := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	ports := freeport.Ports(t, 3)
	endpoint = "http://" + address(ports[0])
	member = exec.CommandContext(t.Context(), "lockkeeper", "serve", "--data-dir", t.TempDir(), "--zookeeper-listen", "off",
		"--http-listen", address(ports[0]), "--client-listen", address(ports[1]), "--peer-listen", address(ports[2]))
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = member.Process.Kill()
		_ = member.Wait()
	})
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for {
		if status, _, err := request(ctx, "GET", endpoint+"/readyz", ""); err == nil && status == 200 {
			return endpoint, member
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			t.Fatal("the member is not ready")
		}
	}
}

// A terminalProcess is a pseudo-terminal on which a command runs.
type terminalProcess struct {
	keyboard *os.File // also the source of the output
	device   *os.File
	cmd      *exec.Cmd
	output   bytes.Buffer
	found    int // end of the text that waitFor has found
}

// startOnTerminal runs lockkeeper on a new terminal of 100 columns and 30 lines.
func startOnTerminal(t *testing.T, args ...string) *terminalProcess {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		skiptest.Skip(t, "open a pseudo-terminal: %v", err)
	}
	t.Cleanup(func() { keyboard.Close() })
	conn, err := keyboard.SyscallConn() // keyboard.Fd would disable deadlines
	if err != nil {
		t.Fatal(err)
	}
	var number int
	var ioctlErr error
	err = conn.Control(func(fd uintptr) {
		if ioctlErr = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0); ioctlErr != nil {
			return
		}
		if ioctlErr = unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Row: 30, Col: 100}); ioctlErr != nil {
			return
		}
		number, ioctlErr = unix.IoctlGetInt(int(fd), unix.TIOCGPTN)
	})
	if err != nil || ioctlErr != nil {
		t.Fatalf("set up the terminal: %v, %v", err, ioctlErr)
	}
	device, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { device.Close() })
	p := &terminalProcess{keyboard: keyboard, device: device, cmd: exec.CommandContext(t.Context(), "lockkeeper", args...)}
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = device, device, device
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	p.cmd.Env = append(os.Environ(), "TERM=xterm")
	return p
}

func (p *terminalProcess) mode(t *testing.T) *unix.Termios {
	t.Helper()
	mode, err := unix.IoctlGetTermios(int(p.device.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	return mode
}

// waitFor reads the output until text appears, after the text of the previous call.
func (p *terminalProcess) waitFor(t *testing.T, text string) {
	t.Helper()
	if err := p.keyboard.SetReadDeadline(time.Now().Add(poll.Timeout)); err != nil {
		t.Fatal(err)
	}
	for part := make([]byte, 4096); ; {
		if at := strings.Index(p.output.String()[p.found:], text); at >= 0 {
			p.found += at + len(text)
			return
		}
		n, err := p.keyboard.Read(part)
		p.output.Write(part[:n])
		if err != nil {
			t.Fatalf("%q does not appear: %v; the output is\n%q", text, err, p.output.String())
		}
	}
}

func TestTopRestoresTheTerminal(t *testing.T) {
	endpoint, _ := startServe(t)
	for _, tc := range []struct {
		name string
		end  func(p *terminalProcess) error
	}{
		{"q", func(p *terminalProcess) error { _, err := p.keyboard.WriteString("q"); return err }},
		{"Ctrl-C", func(p *terminalProcess) error { _, err := p.keyboard.WriteString("\x03"); return err }},
		{"SIGTERM", func(p *terminalProcess) error { return p.cmd.Process.Signal(syscall.SIGTERM) }},
		{"SIGHUP", func(p *terminalProcess) error { return p.cmd.Process.Signal(syscall.SIGHUP) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := startOnTerminal(t, "top", "--endpoints", endpoint)
			before := p.mode(t)
			if err := p.cmd.Start(); err != nil {
				t.Fatal(err)
			}
			p.waitFor(t, terminal.EnterScreen)
			p.waitFor(t, "member1")
			if cmp.Equal(before, p.mode(t)) {
				t.Error("top does not read single keys")
			}
			if err := tc.end(p); err != nil {
				t.Fatal(err)
			}
			p.waitFor(t, terminal.LeaveScreen)
			if err := p.cmd.Wait(); err != nil {
				t.Errorf("top ended with %v", err)
			}
			if diff := cmp.Diff(before, p.mode(t)); diff != "" {
				t.Errorf("top changed the mode of the terminal (-before +after):\n%s", diff)
			}
		})
	}
}

func TestTopKeepsTheLastDataWhenNoMemberAnswers(t *testing.T) {
	endpoint, member := startServe(t)
	p := startOnTerminal(t, "top", "--endpoints", endpoint, "--interval", "500ms")
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.waitFor(t, "member1")
	if err := member.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	p.waitFor(t, "the last update failed")
	p.waitFor(t, "connection refused")
	p.waitFor(t, "member1")
	if _, err := p.keyboard.WriteString("q"); err != nil {
		t.Fatal(err)
	}
	p.waitFor(t, terminal.LeaveScreen)
	if err := p.cmd.Wait(); err != nil {
		t.Errorf("top ended with %v", err)
	}
}
