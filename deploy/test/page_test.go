//go:build linux

package deploy

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// guide lists the pages in docs whose commands the tests follow.
var guide = []string{
	"cluster/kubernetes.md", "cluster/kubernetes-sidecar.md", "cluster/kubernetes-setups.md", "cluster/kubernetes-operations.md",
	"cluster/kubernetes-backup.md", "reference/kubernetes-reference.md",
}

// checklist is the one page that the guide links to as a whole. Each version has other steps there.
const checklist = "cluster/upgrading-checklist.md"

// A page has the blocks of the guide, and of each section of another page that the guide links to.
type page struct {
	blocks map[string][]string // by section, as in "cluster/backup.md#after-a-restore", or "#upgrade" for the guide itself
	unused map[string]string   // the section of each block that the test has not asked for
}

// sections returns the text below each heading of a page in docs, by anchor. A block in a list loses its indentation.
func sections(t *testing.T, file string) map[string]string {
	t.Helper()
	texts, anchor, indent, inBlock := map[string]string{}, "", "", false
	for line := range strings.Lines(readText(t, repositoryRoot, "docs", file)) {
		if before, _, ok := strings.Cut(line, "```"); ok && strings.TrimSpace(before) == "" {
			inBlock, indent = !inBlock, before
		} else if !inBlock {
			indent = ""
		}
		if strings.HasPrefix(line, "#") && !inBlock {
			anchor = anchors(line)[0]
		}
		texts[anchor] += strings.TrimPrefix(line, indent)
	}
	return texts
}

func readPage(t *testing.T) *page {
	t.Helper()
	p := &page{blocks: map[string][]string{}, unused: map[string]string{}}
	block, link := regexp.MustCompile("(?s)```\\w*\n(.*?)```"), regexp.MustCompile(`\]\(([\w/.-]+\.md)#?([^)]*)\)`)
	add := func(section, text string) {
		if text == "" {
			t.Errorf("the Kubernetes guide links to %s; want a section of that page", section)
		}
		p.blocks[section] = nil // several links may lead here
		for _, found := range block.FindAllStringSubmatch(text, -1) {
			p.blocks[section], p.unused[found[1]] = append(p.blocks[section], found[1]), section
		}
	}
	texts := map[string]string{}
	for _, file := range guide {
		for anchor, text := range sections(t, file) {
			texts[anchor] += text // a section that has moved leaves its heading and a link behind
			for _, found := range link.FindAllStringSubmatch(text, -1) {
				if target := path.Join(path.Dir(file), found[1]); target != checklist && !slices.Contains(guide, target) {
					add(target+"#"+found[2], sections(t, target)[found[2]])
				}
			}
		}
	}
	for anchor, text := range texts {
		add("#"+anchor, text)
	}
	return p
}

// block returns a block of a section, counted from 0.
func (p *page) block(t *testing.T, section string, i int) string {
	t.Helper()
	if i >= len(p.blocks[section]) {
		t.Fatalf("%s has no block %d", section, i)
	}
	delete(p.unused, p.blocks[section][i])
	return p.blocks[section][i]
}

// A change to another page can fail testChartInKubernetes, which takes minutes. This test finds that at once.
func TestKubernetesPageLinksToNoUntestedBlock(t *testing.T) {
	t.Parallel()
	for block, section := range readPage(t).unused {
		if !strings.HasPrefix(section, "#") && section != jwtSection {
			t.Errorf("the Kubernetes guide links to %s, but no step runs its block:\n%s", section, block)
		}
	}
}
