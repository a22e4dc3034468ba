//go:build linux

package compat

import (
	"bytes"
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

// allowedChanges maps incompatible changes of the Go API to the reason why they are accepted. The key is the start of
// the change as the test reports it.
var allowedChanges = map[string]string{}

// TestNoRaceGoAPIRemains compares the exported names of the packages that programs can import with those of the releases.
func TestNoRaceGoAPIRemains(t *testing.T) {
	t.Parallel()
	now := exportedPackages(t, sourceTree, "./...")
	second := exportedPackages(t, buildtest.Tree(t, buildtest.Second), "./...")
	// The engine's packages changed between the releases, so only these can match both.
	first := exportedPackages(t, buildtest.Tree(t, buildtest.First), "./sdk/...", "./server", "./sidecar", "./httpapi/wire")
	if len(first) < 6 || second["lock"] == nil {
		t.Fatalf("the releases have the packages %v and %v; want more", first, second)
	}
	for name := range now {
		if second[name] == nil && !strings.HasPrefix(name, "sdk/") {
			t.Errorf("package %s is new, and could never change again: move it below internal", name)
		}
	}
	used := map[string]bool{}
	for commit, packages := range map[string]map[string]*types.Package{buildtest.First: first, buildtest.Second: second} {
	changes:
		for _, change := range incompatibleChanges(packages, now) {
			for start := range allowedChanges {
				if strings.HasPrefix(change, start) {
					used[start] = true
					continue changes
				}
			}
			t.Errorf("programs written for commit %.7s may no longer compile: %s", commit, change)
		}
	}
	for start := range allowedChanges {
		if !used[start] {
			t.Errorf("remove this entry of allowedChanges, which matches no change: %s", start)
		}
	}
}

func incompatibleChanges(before, now map[string]*types.Package) (list []string) {
	for name, old := range before {
		if now[name] == nil {
			list = append(list, name+": removed")
			continue
		}
		for _, change := range apidiff.Changes(old, now[name]).Changes {
			// The array wire.Codes grows with each new error code, which changes its type.
			if !change.Compatible && (name != "httpapi/wire" || !strings.HasPrefix(change.Message, "Codes: changed from [")) {
				list = append(list, name+": "+change.Message)
			}
		}
	}
	return list
}

// exportedPackages returns the packages of a source tree that match the patterns and that programs can import. The
// keys are their paths in the module, such as "sdk/fence".
func exportedPackages(t *testing.T, tree string, patterns ...string) map[string]*types.Package {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-deps", "-json=ImportPath,Name,Export,DepOnly,GoFiles"}, patterns...)...)
	cmd.Dir = tree
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false -trimpath", "GOWORK=off")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list the packages of %s: %v", tree, err)
	}
	files, pkgs := map[string]string{}, map[string]*types.Package{}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); { // go list prints a package after its imports
		var p struct {
			ImportPath, Name, Export string
			DepOnly                  bool
			GoFiles                  []string
		}
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		files[p.ImportPath] = p.Export
		if p.DepOnly || p.Name == "main" || len(p.GoFiles) == 0 || strings.Contains(p.ImportPath+"/", "/internal/") {
			continue
		}
		if pkgs[strings.TrimPrefix(p.ImportPath, module+"/")], err = from.Import(p.ImportPath); err != nil {
			t.Fatal(err)
		}
	}
	return pkgs
}
