package console

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestLibrariesAreThoseThatWereFetched(t *testing.T) {
	list, err := os.ReadFile("vendor/SHA256SUMS")
	if err != nil {
		t.Fatal(err)
	}
	files, err := fs.Glob(embedded, "vendor/*")
	if err != nil {
		t.Fatal(err)
	}
	var sums []string
	for _, name := range files {
		text, err := embedded.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, fmt.Sprintf("%x  %s", sha256.Sum256(text), path.Base(name)))
	}
	want := strings.Split(strings.TrimSpace(string(list)), "\n")
	slices.Sort(sums)
	slices.Sort(want)
	if !slices.Equal(sums, want) {
		t.Errorf("httpapi/console/vendor has\n%s\nand SHA256SUMS lists\n%s\nfetch the libraries again with: make console-deps", strings.Join(sums, "\n"), strings.Join(want, "\n"))
	}
}

// Browsers load the files as they are. So each import must be the relative path of a file that exists.
func TestImportsAndLinksExist(t *testing.T) {
	f, err := Load()
	if err != nil {
		t.Fatal(err)
	}
	reference := regexp.MustCompile(`(?:from\s*|import\s*|href=|src=)["']([^"'#$]+)["']`)
	found := 0
	for name, file := range f.byName {
		if !strings.HasSuffix(name, ".js") && !strings.HasSuffix(name, ".html") {
			continue
		}
		for _, match := range reference.FindAllSubmatch(file.text, -1) {
			found++
			target := path.Join(path.Dir(name), string(match[1]))
			if _, ok := f.byName[target]; !ok {
				t.Errorf("%s refers to %s, which does not exist", name, match[1])
			}
		}
	}
	if found < 50 {
		t.Errorf("found only %d references; want at least 50", found)
	}
}
