package arch

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const module = "github.com/lockkeeper/lockkeeper"

// A pkg describes a package as go list prints it.
type pkg struct {
	ImportPath   string
	Dir          string
	GoFiles      []string
	TestGoFiles  []string
	XTestGoFiles []string
	Imports      []string // of GoFiles only
	Standard     bool
}

// name returns the import path relative to the module, such as "internal/store/record".
func (p *pkg) name() string { return strings.TrimPrefix(p.ImportPath, module+"/") }

// modulePackages returns the packages of this module, sorted by path.
func modulePackages(t *testing.T) []*pkg {
	t.Helper()
	return goList(t, "./...")
}

// goList runs go list in the module's root. It also lists packages that do not compile.
func goList(t *testing.T, args ...string) []*pkg {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{
		"list", "-e",
		"-json=ImportPath,Dir,GoFiles,TestGoFiles,XTestGoFiles,Imports,Standard",
	}, args...)...)
	cmd.Dir = filepath.Join("..", "..", "..")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list %v: %v\n%s", args, err, &stderr)
	}
	var all []*pkg
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		p := &pkg{}
		if err := dec.Decode(p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("decode the output of go list: %v", err)
		}
		all = append(all, p)
	}
	if len(all) == 0 {
		t.Fatalf("go list %v printed no package", args)
	}
	return all
}
