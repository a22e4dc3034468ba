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

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// packagesForPrograms are the packages that the user docs show. The exported names of all others may change.
var packagesForPrograms = []string{"./sdk", "./sdk/fence", "./sdk/sdktest", "./sidecar"}

// allowedChanges maps incompatible changes of these packages to the reason why they are accepted. The key is the change
// as the test reports it. A name that the user docs show also needs a step in docs/cluster/upgrading-checklist.md.
var allowedChanges = map[string]string{
	restframeChange("(*Client).Forward", "func(context.Context, restframe.Request) (restframe.Response, error)"): onlyForTheSidecar,
	restframeChange("WithForwarding", "func(restframe.Forwarding) Option"):                                       onlyForTheSidecar,
	restframeChange("WithNewGrant", "func(restframe.Epoch) LockOption"):                                          onlyForTheSidecar,
}

const onlyForTheSidecar = "its comment has always said that programs cannot use it"

// restframeChange returns the change of a name of the SDK whose signature has types of package restframe, which has moved.
func restframeChange(name, signature string) string {
	in := func(dir string) string { return strings.ReplaceAll(signature, "restframe", module+dir+"restframe") }
	return "sdk: " + name + ": changed from " + in("/httpapi/") + " to " + in("/internal/network/")
}

// TestNoRaceGoAPIRemains compares the exported names of the packages for programs with those of the last release.
// No name may be missing or have another type.
func TestNoRaceGoAPIRemains(t *testing.T) {
	t.Parallel()
	changes := incompatibleChanges(exportedPackages(t, buildtest.Tree(t, buildtest.Last)), exportedPackages(t, sourceTree))
	for _, change := range changes {
		if allowedChanges[change] == "" {
			t.Errorf("programs written for the last release may no longer compile: %s", change)
		}
	}
	for change := range allowedChanges {
		if !slices.Contains(changes, change) {
			t.Errorf("remove this entry of allowedChanges, which matches no change: %s", change)
		}
	}
}

func incompatibleChanges(before, now map[string]*types.Package) (list []string) {
	for name, old := range before {
		for _, change := range apidiff.Changes(old, now[name]).Changes {
			if !change.Compatible {
				list = append(list, name+": "+change.Message)
			}
		}
	}
	return list
}

// exportedPackages returns the [packagesForPrograms] of a source tree. The keys are their paths in the module, such
// as "sdk/fence".
func exportedPackages(t *testing.T, tree string) map[string]*types.Package {
	t.Helper()
	args := append([]string{"list", "-export", "-deps", "-json=ImportPath,Export,DepOnly"}, packagesForPrograms...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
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
			ImportPath, Export string
			DepOnly            bool
		}
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		files[p.ImportPath] = p.Export
		if p.DepOnly {
			continue
		}
		if pkgs[strings.TrimPrefix(p.ImportPath, module+"/")], err = from.Import(p.ImportPath); err != nil {
			t.Fatal(err)
		}
	}
	return pkgs
}
