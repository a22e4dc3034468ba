package main

import (
	"cmp"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/manual"
)

const sourceTree = "../.."

// sourceFiles returns the files of a tree that git tracks. Without git, it returns all but the results of builds.
func sourceFiles(t *testing.T, tree string) (files []string) {
	t.Helper()
	if out, err := exec.Command("git", "-C", tree, "ls-files", "-z").Output(); err == nil && len(out) > 0 {
		return slices.DeleteFunc(strings.Split(string(out), "\x00"), func(file string) bool {
			info, err := os.Stat(filepath.Join(tree, file))
			return err != nil || info.IsDir()
		})
	}
	err := fs.WalkDir(os.DirFS(tree), ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules", "target"}, entry.Name()):
			return fs.SkipDir
		case entry.Type().IsRegular():
			files = append(files, file)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func readSource(t *testing.T, tree, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(tree, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// linkOrCode matches a span of code, or a link or an image with its target.
var linkOrCode = regexp.MustCompile("`[^`]*`" + `|(?:\]\(|^\[[^]^]+\]: |\b(?:src|srcset|href)=")([^)"\s]+)`)

// relativeLinks returns the targets of a Markdown text's links and images, except URLs.
func relativeLinks(text string) (links []string) {
	for line := range manual.Lines(text) {
		if line.Code || !strings.ContainsAny(line.Text, "]<") {
			continue
		}
		for _, m := range linkOrCode.FindAllStringSubmatch(line.Text, -1) {
			if m[1] != "" && !strings.Contains(m[1], ":") {
				links = append(links, m[1])
			}
		}
	}
	return links
}

// The links of all Markdown files must have a target, and the runbook's index must link to each of its sections.
func TestLinksInDocs(t *testing.T) {
	pages, exists := map[string]*manual.Page{}, map[string]bool{}
	for _, file := range sourceFiles(t, sourceTree) {
		if path.Ext(file) == ".md" {
			pages[file] = manual.Parse(file, readSource(t, sourceTree, file))
		}
		for ; !exists[file]; file = path.Dir(file) {
			exists[file] = true
		}
	}
	found := 0
	for file, page := range pages {
		for _, link := range relativeLinks(page.Text) {
			found++
			target, anchor, _ := strings.Cut(link, "#")
			switch {
			case target == "":
				target = file
			case file != "deploy/package/README.md": // scripts/dist.sh copies that file to the top, and adds the licences
				target = path.Join(path.Dir(file), target)
			case target == "third-party-licences.txt":
				continue
			}
			to := cmp.Or(pages[target], pages[path.Join(target, "README.md")])
			if !exists[target] || anchor != "" && (to == nil || !slices.Contains(to.Anchors(), anchor)) {
				t.Errorf("%s links to %s, which does not exist", file, link)
			}
		}
	}
	if found < 500 {
		t.Errorf("only %d links were found", found)
	}

	runbook := pages["docs/runbook.md"]
	index := runbook.Section("index")
	if index == nil {
		t.Fatal("docs/runbook.md has no index")
	}
	for _, m := range regexp.MustCompile(`(?m)^### (.+)$`).FindAllStringSubmatch(runbook.Text, -1) {
		if !strings.Contains(index.Text, "](#"+manual.Anchor(m[1])+")") {
			t.Errorf("the index of docs/runbook.md has no link to %q", m[1])
		}
	}
}
