package arch

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const repository = "../../.."

// Git for Windows sets core.autocrlf. With CRLF, the OpenAPI description would lose the fields that it includes.
func TestCheckoutKeepsLineEnds(t *testing.T) {
	skiptest.RequirePrograms(t, "git")
	for _, file := range []string{
		"httpapi/openapi/paths.yaml", "docs/reference/cli.md", "scripts/version.sh", "internal/model/job/testdata/not-before.txt",
	} {
		text, err := exec.Command("git", "-C", repository, "-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:"+file).Output()
		if err != nil {
			t.Fatalf("check out %s: %v", file, err)
		}
		if bytes.Contains(text, []byte("\r\n")) {
			t.Errorf("%s gets CRLF; see .gitattributes", file)
		}
	}
}

// The make of macOS ignores .SHELLFLAGS.
func TestMakeRunFailsIfTheMemberDoesNotStart(t *testing.T) {
	skiptest.RequirePrograms(t, "make")
	dir := t.TempDir() // has no bin/lockkeeper
	makefile, err := filepath.Abs(filepath.Join(repository, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("make", "-C", dir, "-f", makefile, "-o", "build", "run", ".SHELLFLAGS=-c", "GATE=").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "bin/lockkeeper") || strings.Contains(string(out), "web console") {
		t.Errorf("make run ended with %v, and printed\n%swant only the member's failure", err, out)
	}
}
