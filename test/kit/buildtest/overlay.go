//go:build linux

package buildtest

import (
	"encoding/json"
	"net/url"
	"os"
	"path/filepath"
	"testing"
)

// Overlay returns a flag for the go command that adds or replaces files of a source tree without writing to it.
// The keys of files are paths in the tree.
func Overlay(tb testing.TB, tree string, files map[string]string) string {
	tb.Helper()
	tree, err := filepath.Abs(tree)
	if err != nil {
		tb.Fatal(err)
	}
	dir := tb.TempDir()
	replace := map[string]string{}
	for path, content := range files {
		file := filepath.Join(dir, url.PathEscape(path))
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			tb.Fatal(err)
		}
		replace[filepath.Join(tree, path)] = file
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		tb.Fatal(err)
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, text, 0o600); err != nil {
		tb.Fatal(err)
	}
	return "-overlay=" + list
}
