// Package examples checks the descriptions of the examples.
package examples

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestDescriptions checks that each example has a README.md without broken links, and that this
// directory's README.md links to it.
func TestDescriptions(t *testing.T) {
	overview, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("*/*_test.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("examples: %q, %v", files, err)
	}
	for _, file := range files {
		dir := filepath.Dir(file)
		text, err := os.ReadFile(filepath.Join(dir, "README.md"))
		if err != nil {
			t.Error(err)
			continue
		}
		if !strings.Contains(string(text), "go test -v ./"+dir) {
			t.Errorf("%s/README.md does not have the command that repeats the example", dir)
		}
		if !strings.Contains(string(overview), "]("+dir+"/README.md)") {
			t.Errorf("README.md does not link to %s/README.md", dir)
		}
		for _, link := range regexp.MustCompile(`\]\(([^)#\s]+)(?:#([^)\s]+))?\)`).FindAllStringSubmatch(string(text), -1) {
			if strings.HasPrefix(link[1], "http") {
				continue
			}
			target, err := os.ReadFile(filepath.Join(dir, link[1]))
			if err != nil {
				t.Errorf("%s/README.md has a broken link: %v", dir, err)
			} else if link[2] != "" && !hasHeading(string(target), link[2]) {
				t.Errorf("%s/README.md links to %s#%s, which does not exist", dir, link[1], link[2])
			}
		}
	}
}

// hasHeading reports whether a document has a heading with the anchor that GitHub gives it.
func hasHeading(text, anchor string) bool {
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(text, -1) {
		plain := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(heading[1]), "")
		if strings.ReplaceAll(plain, " ", "-") == anchor {
			return true
		}
	}
	return false
}
