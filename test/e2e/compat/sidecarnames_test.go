//go:build linux

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// TestProgramsCannotUseTheSidecarsNames checks the SDK's names that are only for package sidecar. A program outside the module
// must have no way to write the last argument of each: neither with the name of its type, nor as an unnamed struct.
func TestProgramsCannotUseTheSidecarsNames(t *testing.T) {
	t.Parallel()
	if err := compileOutside(t, reflect.TypeFor[sdk.Token]()); err != nil {
		t.Fatalf("a program cannot name a type of the SDK: %v", err)
	}
	for name, function := range map[string]any{
		"Client.Forward": (*sdk.Client).Forward, "WithForwarding": sdk.WithForwarding, "WithNewGrant": sdk.WithNewGrant,
	} {
		signature := reflect.TypeOf(function)
		argument := signature.In(signature.NumIn() - 1)
		err := compileOutside(t, argument)
		if err == nil || !strings.Contains(err.Error(), "use of internal package") {
			t.Errorf("compile a program that names the argument of %s: %v; want a refusal of the import", name, err)
		}
		if !slices.ContainsFunc(reflect.VisibleFields(argument), func(f reflect.StructField) bool { return !f.IsExported() }) {
			t.Errorf("a program can pass an unnamed struct to %s, because %s has no unexported field", name, argument)
		}
	}
}

// compileOutside compiles a package outside the module that declares a variable of a named type.
func compileOutside(t *testing.T, named reflect.Type) error {
	t.Helper()
	file := filepath.Join(t.TempDir(), "program.go")
	source := fmt.Sprintf("package program\n\nimport p %q\n\nvar Argument p.%s\n", named.PkgPath(), named.Name())
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	return buildtest.Run(sourceTree, "go", "build", file)
}
