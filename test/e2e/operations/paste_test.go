//go:build linux

package operations

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const packageReadme = "deploy/package/README.md"

// standIns replaces the commands that would change this machine. systemctl only reports that it was called.
const standIns = `sudo() { "$@"; }; chown() { :; }; systemctl() { echo "called systemctl $1"; }` + "\n"

// A terminal is an interactive shell into which a reader has pasted a block.
type terminal struct {
	t      *testing.T
	shell  *exec.Cmd
	output strings.Builder
}

// paste starts an interactive shell in dir, and gives it the block. It does not wait for the commands.
func paste(t *testing.T, dir, block string) *terminal {
	t.Helper()
	skiptest.RequirePrograms(t, "bash", "flock")
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	t.Cleanup(cancel)
	term := &terminal{t: t, shell: exec.CommandContext(ctx, "bash", "--norc", "--noediting", "-i")}
	term.shell.Dir, term.shell.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HISTFILE=/dev/null", "PS1=", "PS2="}
	term.shell.Stdin = strings.NewReader(standIns + block + "echo \"the terminal is open, status $?\"\n")
	term.shell.Stdout, term.shell.Stderr = &term.output, &term.output
	term.shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or it would take over the terminal of "go test"
	term.shell.Cancel = func() error { return syscall.Kill(-term.shell.Process.Pid, syscall.SIGKILL) }
	if err := term.shell.Start(); err != nil {
		t.Fatal(err)
	}
	return term
}

// wait waits for the block's end, and returns the output and whether the block has succeeded. The terminal must stay open.
func (term *terminal) wait() (output string, succeeded bool) {
	term.t.Helper()
	err := term.shell.Wait()
	output, status, open := strings.Cut(term.output.String(), "the terminal is open, status ")
	if err != nil || !open {
		term.t.Fatalf("the block has closed the terminal (%v):\n%s", err, output)
	}
	return output, strings.HasPrefix(status, "0")
}

// wantStart checks that the block succeeds, and starts the service.
func (term *terminal) wantStart() {
	term.t.Helper()
	if output, succeeded := term.wait(); !succeeded || !strings.Contains(output, "called systemctl enable") {
		term.t.Fatalf("the block does not start the service:\n%s", output)
	}
}

// wantFailure checks that the block fails with the message, and does not start the service.
func (term *terminal) wantFailure(message string) {
	term.t.Helper()
	if output, succeeded := term.wait(); succeeded || strings.Contains(output, "called systemctl") || !strings.Contains(output, message) {
		term.t.Fatalf("the block must fail with %q, and start no service:\n%s", message, output)
	}
}

// shellBlocks returns the blocks of commands in a file of the repository.
func shellBlocks(t *testing.T, file string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(drivertest.Repository, file))
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range regexp.MustCompile("(?s)```sh\\b[^\n]*\n(.*?) *```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, found[1])
	}
	return blocks
}

// shellBlock returns the file's first block of commands that contains the text.
func shellBlock(t *testing.T, file, text string) string {
	t.Helper()
	blocks := shellBlocks(t, file)
	i := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, text) })
	if i < 0 {
		t.Fatalf("%s has no block with %q", file, text)
	}
	return blocks[i]
}

// TestBlocksStopAtTheirFirstFailure pastes each block of the operators' pages, and lets one of its programs after the other fail.
func TestBlocksStopAtTheirFirstFailure(t *testing.T) {
	t.Parallel()
	mayContinue := map[string][]string{ // by a text of a block, the programs after whose failure it does no harm
		"until lockkeeper health":    {"lockkeeper"},      // the loop retries it
		"get serviceaccount worker":  {"kubectl", "grep"}, // the block creates two independent objects, if they are missing
		"lockkeeper inspect orders/": {"curl"},            // the next command only reads
	}
	// A command after "!" fails if its last program succeeds, so only that program remains. The test of the trial's move
	// runs these commands as they are.
	negation := regexp.MustCompile(`(?m)^! (.*\|\n)?`)
	for _, file := range []string{
		packageReadme, "docs/cluster/backup.md", "docs/cluster/credentials.md", "docs/cluster/install.md", "docs/cluster/jwt.md",
		"docs/cluster/members.md", "docs/cluster/migration.md", "docs/cluster/monitoring.md", "docs/cluster/one-to-three.md",
		"docs/cluster/operations.md", "docs/cluster/proxy.md", "docs/cluster/security.md", "docs/cluster/total-loss.md",
		"docs/cluster/upgrading.md", "docs/cluster/migration-containers.md", "docs/reference/security-reference.md",
	} {
		for _, block := range shellBlocks(t, file) {
			block = negation.ReplaceAllString(block, "")
			var harmless []string
			for text, programs := range mayContinue {
				if strings.Contains(block, text) {
					harmless = programs
				}
			}
			programs, succeeded := pasteWithFailure(t, block, 0)
			if !succeeded {
				t.Errorf("%s: this block fails although all programs succeed:\n%s", file, block)
			}
			for i, program := range programs {
				if slices.Contains(harmless, program) {
					continue
				}
				if called, succeeded := pasteWithFailure(t, block, i+1); succeeded || len(called) > i+1 {
					t.Errorf("%s: this block continues after %s has failed; join its commands with &&:\n%s", file, program, block)
				}
			}
		}
	}
}

// pasteWithFailure pastes a block into a shell in which a handler stands in for all programs. Only its nth call fails,
// counted from 1. It returns the programs that the block has called, and whether the block has succeeded.
func pasteWithFailure(t *testing.T, block string, n int) (called []string, succeeded bool) {
	t.Helper()
	const handler = `unset -f sudo chown systemctl; PATH=/nonexistent; : >calls; : >locks.snapshot
command_not_found_handle() { echo "$1" >>calls; mapfile all <calls; [ ${#all[@]} != %d ]; }
`
	dir := t.TempDir()
	_, succeeded = paste(t, dir, fmt.Sprintf(handler, n)+block).wait()
	calls, err := os.ReadFile(filepath.Join(dir, "calls"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(calls)), succeeded
}
