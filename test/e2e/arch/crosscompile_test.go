package arch

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// portablePackages are the packages that build on macOS and Windows, with their tests.
var portablePackages = []string{"./cmd/lockkeeper", "./sdk", "./sdk/fence", "./sdk/sdktest"}

// TestNoRaceCommandAndSDKCompileOnMacOSAndWindows type-checks the portable packages and their imports from
// source. This takes seconds. Compiling them takes minutes and finds no more errors.
func TestNoRaceCommandAndSDKCompileOnMacOSAndWindows(t *testing.T) {
	for _, system := range []string{"darwin", "windows"} {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			typeCheck(t, system, "amd64")
		})
	}
}

// TestNoRaceCommandAndSDKCompileFor32Bits finds constants that overflow an int.
func TestNoRaceCommandAndSDKCompileFor32Bits(t *testing.T) { typeCheck(t, "linux", "arm") }

// typeCheck type-checks the portable packages for an operating system and an architecture.
func typeCheck(t *testing.T, system, arch string) {
	cmd := exec.CommandContext(t.Context(), "go", append([]string{
		"list", "-e", "-deps", "-test", "-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly,Module,Error",
	}, portablePackages...)...)
	cmd.Dir = filepath.Join("..", "..", "..")
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	checked := typeChecker{}
	for dec := json.NewDecoder(out); ; { // go list prints a package after its imports
		p := &sourcePackage{}
		if err := dec.Decode(p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("decode the output of go list: %v", err)
		}
		if p.Error != nil {
			t.Errorf("%s: %s", p.ImportPath, p.Error.Err)
		}
		if !strings.HasSuffix(p.ImportPath, ".test") { // the generated main package of a test
			checked.add(t, p, arch)
		}
	}
	if err := cmd.Wait(); err != nil || len(checked) < 100 {
		t.Fatalf("go list printed %d packages, want at least 100: %v\n%s", len(checked), err, &stderr)
	}
}

// A sourcePackage describes a package as go list prints it for another operating system.
type sourcePackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string      // import path in the source to ImportPath
	Module     *struct{ Path string } // nil: the standard library
	Error      *struct{ Err string }
}

// A typeChecker has the packages that are type-checked so far, by ImportPath.
type typeChecker map[string]*types.Package

// add type-checks a package. It reports no errors in the standard library.
func (s typeChecker) add(t *testing.T, p *sourcePackage, arch string) {
	if p.ImportPath == "unsafe" {
		s[p.ImportPath] = types.Unsafe
		return
	}
	fromModule := p.Module != nil // not from the standard library, which needs the compiler's own rules
	fset := token.NewFileSet()
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Errorf("%s: %v", p.ImportPath, err)
			return
		}
		files = append(files, file)
	}
	conf := types.Config{
		Importer: importer{s, p.ImportMap}, Sizes: types.SizesFor("gc", arch),
		IgnoreFuncBodies: !fromModule,
		Error: func(err error) {
			if fromModule {
				t.Error(err)
			}
		},
	}
	s[p.ImportPath], _ = conf.Check(p.ImportPath, fset, files, nil) // conf.Error reports the errors
}

// An importer resolves the imports of one package.
type importer struct {
	checked typeChecker
	renamed map[string]string // the package's ImportMap
}

func (i importer) Import(path string) (*types.Package, error) {
	if actual, ok := i.renamed[path]; ok {
		path = actual
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list did not print package %q", path)
}
