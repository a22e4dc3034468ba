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
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
)

// allowedChanges maps incompatible changes of the Go API to the reason why they are accepted. The key is the start of
// the change as the test reports it.
var allowedChanges = map[string]string{
	"httpapi: Config.Jobs: changed from *" + module + "/internal/jobindex.Index to *" +
		module + "/internal/job/jobindex.Index": "only the path of an internal package differs, which programs cannot import",
}

// newNamesFile lists the exported names outside sdk that the last release does not have, each with a reason.
const newNamesFile = "testdata/newnames.txt"

// TestNoRaceGoAPIRemains compares the exported names of the packages that programs can import with those of the releases.
// No name may be missing or have another type. Outside sdk, a new name needs a line in [newNamesFile].
func TestNoRaceGoAPIRemains(t *testing.T) {
	t.Parallel()
	now := exportedPackages(t, sourceTree, "./...")
	used := map[string]bool{}
	for _, commit := range allReleases {
		patterns := []string{"./..."}
		if commit == buildtest.First { // the engine's packages changed after it, so only these can match all releases
			patterns = []string{"./sdk/...", "./server", "./sidecar", "./httpapi/wire"}
		}
		packages := exportedPackages(t, buildtest.Tree(t, commit), patterns...)
		if len(packages) < 6 {
			t.Fatalf("commit %.7s has the packages %v; want more", commit, packages)
		}
		if commit == buildtest.Last {
			checkNewNames(t, addedNames(packages, now))
		}
	changes:
		for _, change := range incompatibleChanges(packages, now) {
			if slices.Contains(allReleases[:2], commit) && strings.HasPrefix(change, "httpapi/wire: Codes: changed from [") {
				continue // this array is shorter in the first two releases
			}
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
			if !change.Compatible {
				list = append(list, name+": "+change.Message)
			}
		}
	}
	return list
}

// addedNames returns the new packages and exported names outside sdk, such as "lock.(*Locker).Steal".
func addedNames(before, now map[string]*types.Package) (names []string) {
	for path, pkg := range now {
		switch {
		case strings.HasPrefix(path+"/", "sdk/"):
		case before[path] == nil:
			names = append(names, path)
		default:
			for _, change := range apidiff.Changes(before[path], pkg).Changes {
				if name, ok := strings.CutSuffix(change.Message, ": added"); ok {
					names = append(names, path+"."+name)
				}
			}
		}
	}
	slices.Sort(names)
	return names
}

// checkNewNames checks that [newNamesFile] has exactly these names, and a reason for each.
func checkNewNames(t *testing.T, added []string) {
	t.Helper()
	text, err := os.ReadFile(newNamesFile)
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, reason, _ := strings.Cut(strings.TrimSpace(line), ":")
		listed[name] = true
		if reason == "" {
			t.Errorf("%s gives no reason for %s: write NAME: REASON", newNamesFile, name)
		}
		if !slices.Contains(added, name) {
			t.Errorf("%s lists %s, which is not a new name: remove the line", newNamesFile, name)
		}
	}
	for _, name := range added {
		if !listed[name] {
			t.Errorf("%s is new, and could never change again: unexport it, move it below internal, or list it in %s", name, newNamesFile)
		}
	}
}

// exportedPackages returns the packages of a source tree that match the patterns and that programs can import. The
// keys are their paths in the module, such as "sdk/fence".
func exportedPackages(t *testing.T, tree string, patterns ...string) map[string]*types.Package {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-deps", "-json=ImportPath,Name,Export,DepOnly,GoFiles"}, patterns...)...)
	cmd.Dir = tree
	cmd.Env = buildtest.Environ()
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
