package arch

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxLinesWithoutMap is the size above which a package needs a map of its files. Tests do not count.
const maxLinesWithoutMap = 1500

// publicPackages have their map in doc.go, after the package clause. The public documentation would show a package comment,
// and also a README.md.
var publicPackages = []string{"sdk", "sdk/fence", "sdk/sdktest", "sidecar"}

// goFileName matches the name of a Go file that is not part of a path.
var goFileName = regexp.MustCompile(`(?:^|[^\w/*])(\w+\.go)\b`)

// notSources matches the names of hidden directories, and of those with test data or the results of builds and runs.
var notSources = regexp.MustCompile(`^(\..*|testdata|bin|dist|out|target|node_modules)$`)

func TestQuickLargePackagesHaveAMapOfTheirFiles(t *testing.T) {
	for dir, files := range sourceFilesByDirectory(t) {
		lines := 0
		for _, file := range files {
			lines += strings.Count(readIfPresent(t, dir, file), "\n")
		}
		place, text := "README.md", readIfPresent(t, dir, "README.md")
		if slices.Contains(publicPackages, dir) {
			place = "doc.go"
			_, text, _ = strings.Cut(readIfPresent(t, dir, place), "\npackage ")
		}
		_, fileMap, hasMap := strings.Cut(text, "# Files\n")
		if !hasMap {
			if lines > maxLinesWithoutMap {
				t.Errorf(`%s has %d lines: map its jobs to its files in %s, under the heading "Files"`, dir, lines, place)
			}
			continue
		}
		var named []string
		for _, match := range goFileName.FindAllStringSubmatch(fileMap, -1) {
			named = append(named, match[1])
		}
		for _, file := range files {
			if file != "doc.go" && !slices.Contains(named, file) {
				t.Errorf("the map in %s/%s lacks %s: add the file to its job", dir, place, file)
			}
		}
		for _, file := range named {
			if !slices.Contains(files, file) {
				t.Errorf("the map in %s/%s names %s, which is not a source file of that package", dir, place, file)
			}
		}
	}
}

// sourceFilesByDirectory returns the names of the Go files of all modules and all platforms, without tests.
func sourceFilesByDirectory(t *testing.T) map[string][]string {
	t.Helper()
	files := map[string][]string{}
	err := fs.WalkDir(os.DirFS(repository), ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && notSources.MatchString(entry.Name()):
			return fs.SkipDir
		case strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go"):
			files[path.Dir(file)] = append(files[path.Dir(file)], entry.Name())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// readIfPresent returns the text of a file in the repository, or "" if the file does not exist.
func readIfPresent(t *testing.T, dir, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, dir, file))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return string(text)
}
