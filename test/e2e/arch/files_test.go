package arch

import (
	"bytes"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// maxLines is the longest allowed file, tests included. Most files have 80 to 250 lines.
const maxLines = 600

func TestQuickEachPackageHasOneComment(t *testing.T) {
	for _, p := range modulePackages(t) {
		var commented []string
		for _, file := range p.GoFiles {
			parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, file), nil, parser.PackageClauseOnly|parser.ParseComments)
			if err != nil {
				t.Errorf("%s: %v", p.name(), err)
				continue
			}
			if parsed.Doc != nil {
				commented = append(commented, file)
			}
		}
		if len(p.GoFiles) > 0 && len(commented) != 1 {
			t.Errorf("package %s has %d package comments, in %v; want one", p.name(), len(commented), commented)
		}
	}
}

func TestQuickNoFileIsTooLong(t *testing.T) {
	for _, p := range modulePackages(t) {
		for _, file := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			text, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Error(err)
				continue
			}
			if n := bytes.Count(text, []byte("\n")); n > maxLines {
				t.Errorf("%s/%s has %d lines; the limit is %d: split it by subject", p.name(), file, n, maxLines)
			}
		}
	}
}
