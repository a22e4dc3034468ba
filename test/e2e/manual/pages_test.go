//go:build linux

package manual

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// A block is a fenced block of a page.
type block struct {
	page, language, text string
}

var fence = regexp.MustCompile("(?ms)^ *```(\\w*)[^\n]*\n(.*?)^ *```")

func blocksOf(t *testing.T, page string) (blocks []block) {
	t.Helper()
	for _, found := range fence.FindAllStringSubmatch(readPage(t, page), -1) {
		blocks = append(blocks, block{page: page, language: found[1], text: found[2]})
	}
	return blocks
}

func (b block) isShell() bool {
	return slices.Contains([]string{"sh", "bash", "shell", "console", "cron", ""}, b.language)
}

// isScript reports whether the block is a shell script that acquires and releases in separate commands.
func (b block) isScript() bool { return b.isShell() && !strings.Contains(b.text, " -- ") }

func (e example) block(t *testing.T) block {
	t.Helper()
	b, ok := e.findBlock(t)
	if !ok {
		t.Fatalf("%s has no block with %q", e.page, e.marker)
	}
	return b
}

func (e example) findBlock(t *testing.T) (block, bool) {
	t.Helper()
	for _, b := range blocksOf(t, e.page) {
		if strings.Contains(b.text, e.marker) {
			return b, true
		}
	}
	return block{}, false
}

func TestQuickEachShellBlockWithALockHasARow(t *testing.T) {
	takesLock := regexp.MustCompile(`(?s)lockkeeper (acquire |(lock|once|elect|sidecar) .*\s--\s)|(curl|wget) .*/(acquire|enqueue|campaign)\b`)
	hasRow := map[block]bool{}
	for _, e := range examples() {
		hasRow[e.block(t)] = true
	}
	for _, page := range pages(t) {
		for _, b := range blocksOf(t, page) {
			if !b.isShell() || !takesLock.MatchString(b.text) || hasRow[b] {
				continue
			}
			lastLine := b.text[strings.LastIndex(strings.TrimSuffix(b.text, "\n"), "\n")+1:]
			if !slices.ContainsFunc(withoutWork[page], func(part string) bool { return strings.Contains(lastLine, part) }) {
				t.Errorf("%s: add this block to examples or withoutWork in table_test.go:\n%s", page, b.text)
			}
		}
	}
}

func pages(t *testing.T) []string {
	t.Helper()
	found := []string{"README.md", "deploy/package/README.md"}
	err := fs.WalkDir(os.DirFS(drivertest.Repository), "docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// An edition is a version of the manual. The libraries and the binary are always those of the checkout.
type edition string

const (
	current     edition = ""
	lastRelease edition = "last release: "
)

// page returns the name under which readPage finds a page of the edition.
func (e edition) page(path string) string { return string(e) + path }

// formerPages names the last release's page for each page that has been split off it since, and has examples.
var formerPages = map[string]string{
	"guarded-writes.md":    "fencing.md",
	"job-alerts.md":        "jobs.md",
	"jobs-reference.md":    "jobs.md",
	"pipelines.md":         "run-under-a-lock.md",
	"python-frameworks.md": "python.md",
	"sidecar-leader.md":    "sidecar.md",
	"tickets.md":           "http-api.md",
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	path, released := strings.CutPrefix(page, string(lastRelease))
	if !released {
		return readFile(t, filepath.Join(drivertest.Repository, page))
	}
	if name := filepath.Base(path); strings.HasPrefix(path, "docs/") { // that release has all its guides in one directory
		path = filepath.Join("docs", cmp.Or(formerPages[name], name))
	}
	return readFile(t, filepath.Join(buildtest.Tree(t, buildtest.Last), path))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
