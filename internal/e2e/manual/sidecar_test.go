//go:build linux

package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
)

// The test types the page's first blocks into one shell. Only the ports and the TTL differ: no lock may expire.
func TestSidecarPageOpensWithCommandsThatWorkAsTyped(t *testing.T) {
	t.Parallel()
	r := newRun(t, clustertest.Start(t, 1, clustertest.Options{}), program{})
	r.lock = "orders/42"
	dir, address, blocks := t.TempDir(), freeAddress(t), blocksOf(t, "docs/sidecar.md")
	r.must(os.Symlink(clustertest.Binary(t), filepath.Join(dir, "lockkeeper")))
	terminal, err := os.Create(filepath.Join(dir, "terminal"))
	r.must(err)
	defer terminal.Close()
	shell := exec.Command("sh")
	shell.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "LOCKKEEPER_ENDPOINTS=" + r.endpoint}
	shell.Dir, shell.Stdout, shell.Stderr, shell.SysProcAttr = dir, terminal, terminal, &syscall.SysProcAttr{Setsid: true}
	keyboard, err := shell.StdinPipe()
	r.must(err)
	r.must(shell.Start())
	defer func() {
		syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		shell.Wait()
		t.Log(readFile(t, terminal.Name()))
	}()
	enter := func(commands, output string) {
		fmt.Fprintln(keyboard, strings.ReplaceAll(commands, "127.0.0.1:7071", address))
		clustertest.Eventually(t, poll.Timeout, "the terminal shows "+output, func() bool {
			return strings.Contains(readFile(t, terminal.Name()), output)
		})
	}

	enter(strings.Replace(blocks[0].text, " sidecar ", " sidecar --ttl 1h --listen "+address+" ", 1), "ready")
	command, output, _ := strings.Cut(strings.TrimPrefix(blocks[1].text, "$ "), "\n")
	enter(command, output)
	if r.queue().Holder == nil {
		t.Fatal("the lock is free")
	}
	enter("lockkeeper locks", r.lock)
	enter("kill $app", "")
	r.wantNothingLeft()
}
