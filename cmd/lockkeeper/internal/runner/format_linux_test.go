package runner

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOnlyAFormatThatTheKernelRejectsIsUnknown(t *testing.T) {
	for text, want := range map[string]bool{
		"":                  true,
		"echo\n":            true,
		"\n#!/bin/sh\n":     true,
		"\ufeff#!/bin/sh\n": true,
		"#!/bin/sh\n":       false,
		"\x7fELF":           false,
	} {
		path := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		if got := hasUnknownFormat(path); got != want {
			t.Errorf("%q: unknown is %v; want %v", text, got, want)
		}
	}
}

func TestLoadingAProgramDoesNotRunIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n: >\"$0\".ran\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := loadProgram(path); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path + ".ran"); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("the program has run: %v", err)
	}
	if err := exec.CommandContext(t.Context(), path).Run(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path + ".ran"); err != nil {
		t.Errorf("a run leaves no trace either: %v", err)
	}
}
