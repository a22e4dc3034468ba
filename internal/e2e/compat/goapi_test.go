//go:build linux

package compat

import (
	"encoding/json"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
)

// allowedChanges maps incompatible changes of the Go API that break no program to the reason why. The key is
// the change as the test reports it.
var allowedChanges = map[string]string{}

// TestGoAPIRemains compares the exported names of package sdk and the packages below it with those of the
// release.
func TestGoAPIRemains(t *testing.T) {
	t.Parallel()
	before := exportedPackages(t, buildtest.Release(t).Tree)
	now := exportedPackages(t, sourceTree)
	if len(before) < 3 || before[module+"/sdk"].Scope().Lookup("Dial") == nil {
		t.Fatalf("the release has the packages %v; want sdk and those below it", before)
	}
	used := map[string]bool{}
	for path, old := range before {
		current, ok := now[path]
		if !ok {
			t.Errorf("package %s is missing", path)
			continue
		}
		for _, change := range apidiff.Changes(old, current).Changes {
			message := strings.TrimPrefix(path, module+"/") + ": " + change.Message
			switch {
			case change.Compatible:
			case allowedChanges[message] != "":
				used[message] = true
			default:
				t.Errorf("programs written for the release may no longer compile: %s", message)
			}
		}
	}
	for message := range allowedChanges {
		if !used[message] {
			t.Errorf("remove this entry of allowedChanges, which matches no change: %s", message)
		}
	}
}

// exportedPackages returns package sdk and those below it in a source tree, by path, with their exported
// names.
func exportedPackages(t *testing.T, tree string) map[string]*types.Package {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-json=ImportPath,Export", "./sdk/...")
	cmd.Dir = tree
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false -trimpath", "GOWORK=off")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list the packages of %s: %v", tree, err)
	}
	files := map[string]string{}
	for d := json.NewDecoder(strings.NewReader(string(out))); d.More(); {
		var p struct{ ImportPath, Export string }
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		files[p.ImportPath] = p.Export
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	pkgs := map[string]*types.Package{}
	for path := range files {
		if path != module+"/sdk" && !strings.HasPrefix(path, module+"/sdk/") {
			continue
		}
		if pkgs[path], err = from.Import(path); err != nil {
			t.Fatal(err)
		}
	}
	return pkgs
}
