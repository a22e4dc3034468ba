//go:build linux

package childtest

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// Python returns the path of a Python interpreter that imports the client in clients/python, and the libraries
// of its tests. The first call in a checkout installs them; see scripts/python-env.sh.
func Python(tb testing.TB) string {
	tb.Helper()
	skiptest.RequirePrograms(tb, "python3")
	output := func(program string, args ...string) string {
		var problems bytes.Buffer
		cmd := exec.CommandContext(tb.Context(), program, args...)
		cmd.Stderr = &problems
		out, err := cmd.Output()
		if err != nil {
			tb.Fatalf("%s: %v\n%s", program, err, &problems)
		}
		return strings.TrimSpace(string(out))
	}
	root := output("go", "list", "-m", "-f", "{{.Dir}}", "github.com/lockkeeper/lockkeeper")
	return output(filepath.Join(root, "scripts", "python-env.sh"))
}

// KazooPython returns the path of an interpreter that can import kazoo.
func KazooPython(tb testing.TB) string {
	tb.Helper()
	const python = "/usr/bin/python3" // Debian's Python, which finds Debian's kazoo
	if err := exec.CommandContext(tb.Context(), python, "-c", "import kazoo").Run(); err != nil {
		skiptest.SkipMissing(tb, "kazoo (python3-kazoo)")
	}
	return python
}
