//go:build linux

package clustertest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// DelayFsync makes each fsync of the member's current process take d longer, on any file system, until the returned
// function is called or the process ends. It attaches strace, which also slows the other system calls a little.
func (m *Member) DelayFsync(tb testing.TB, d time.Duration) (stop func()) {
	tb.Helper()
	skiptest.RequirePrograms(tb, "strace")
	const calls = "fsync,fdatasync"
	cmd := exec.CommandContext(context.Background(), "strace", "-f", "-p", strconv.Itoa(m.PID()), "-o", "/dev/null",
		"-e", "trace="+calls, "-e", fmt.Sprintf("inject=%s:delay_enter=%d", calls, d.Microseconds()))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	messages, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		tb.Fatal(err)
	}
	first, _ := bufio.NewReader(messages).ReadString('\n') // strace prints it when it has attached to all threads
	var reader sync.WaitGroup
	reader.Go(func() { _, _ = io.Copy(io.Discard, messages) })
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it ends by itself with the member
		reader.Wait()
		_ = cmd.Wait()
	})
	tb.Cleanup(stop)
	if !strings.Contains(first, " attached") {
		skiptest.Skip(tb, "strace cannot attach to %s: %s", m.Name, first)
	}
	return stop
}
