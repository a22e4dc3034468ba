// Package manual finds the pages and sections of the manual by the names that users type or copy.
package manual

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// The names of the pages with a special role.
const (
	runbook   = "runbook"   // has a section for each alert and notice
	index     = "index"     // has tables that describe the other pages
	changelog = "changelog" // has headings such as "REST", which are about old versions
)

// Commands is the name of the page that has a section for each command, with its help.
const Commands = "reference/cli-reference"

// A Manual is a set of pages.
type Manual struct {
	Pages []*Page // sorted by name
}

// Read parses all files. Their paths are those of the source tree, such as "docs/runbook.md".
func Read(files fs.FS) (*Manual, error) {
	m := &Manual{}
	err := fs.WalkDir(files, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, file)
		m.Pages = append(m.Pages, Parse(pageName(file), string(text)))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the manual: %w", err)
	}
	slices.SortFunc(m.Pages, func(a, b *Page) int { return strings.Compare(a.Name, b.Name) })
	return m, nil
}

// pageName returns the name of the page at a path: in the source tree, in the Debian package, in a link or in a URL.
func pageName(file string) string {
	file = strings.TrimPrefix(path.Clean("/"+file), "/usr/share/doc/lockkeeper") // Clean removes a leading "../"
	if file == "/SECURITY.md" {
		return "security-policy" // "security" is docs/cluster/security.md
	}
	name := strings.TrimSuffix(strings.ToLower(file), ".md")
	if i := strings.LastIndex(name+"/", "/docs/"); i >= 0 {
		name = name[i+len("/docs"):]
		if name == "" || name == "/readme" {
			return index
		}
	}
	return strings.TrimSuffix(strings.TrimPrefix(name, "/"), "/readme")
}

// Page returns the page with a name or a path, or nil. The name may lack the page's directory, as in a link within
// that directory. The number of a decision is enough: "adr/7".
func (m *Manual) Page(name string) *Page {
	name = pageName(name)
	for _, matches := range []func(*Page) bool{
		func(p *Page) bool { return p.Name == name },
		func(p *Page) bool { return path.Base(p.Name) == name },
		func(p *Page) bool { return p.IsDecision() && decisionNumber(p.Name) == decisionNumber(name) },
	} {
		if i := slices.IndexFunc(m.Pages, matches); i >= 0 {
			return m.Pages[i]
		}
	}
	return nil
}

// IsDecision reports whether the page is one of those that the page "adr" lists.
func (p *Page) IsDecision() bool { return decisionNumber(p.Name) > 0 }

// decisionNumber returns 7 for "adr/7" and "adr/0007-a-guard", and 0 for the name of another page.
func decisionNumber(name string) int {
	file, ok := strings.CutPrefix(name, "adr/")
	digits, _, _ := strings.Cut(file, "-")
	if n, err := strconv.Atoi(digits); ok && err == nil {
		return n
	}
	return 0
}

// Find returns the page that a topic names, and its section, which is nil for a whole page. A topic is "PAGE",
// "PAGE#SECTION", or only a section: see [Manual.pageOf]. The error suggests other topics.
func (m *Manual) Find(topic string) (*Page, *Section, error) {
	name, section, hasSection := strings.Cut(withoutPunctuation(topic), "#")
	page := m.Page(name)
	switch {
	case page != nil && section == "":
		return page, nil, nil
	case page != nil:
		if s := page.Section(section); s != nil {
			return page, s, nil
		}
		return nil, nil, m.noSection(page, section)
	case name != "" && (hasSection || strings.Contains(name, "/") || path.Ext(name) == ".md"):
		return nil, nil, m.noPage(name, section)
	case !hasSection:
		section = name
	}
	if page := m.pageOf(section); page != nil {
		return page, page.Section(section), nil
	}
	return nil, nil, m.noTopic(section)
}

// pageOf returns the page that a section's name alone refers to, or nil. It is the runbook, or else the only page with
// that section. Unless the name is a command, that page does not count if only other pages are about the name, or if
// another page has the name with another ending: "upgrade" does not mean kubernetes-operations#upgrade.
func (m *Manual) pageOf(section string) *Page {
	pages := m.pagesWith(section)
	if len(pages) > 0 && pages[0].Name == runbook {
		return pages[0]
	}
	if !strings.ContainsAny(section, "0123456789") { // only a version identifies a section of the changelog
		pages = slices.DeleteFunc(pages, func(p *Page) bool { return p.Name == changelog })
	}
	if len(pages) != 1 {
		return nil
	}
	page, about := pages[0], m.pagesAbout(section)
	hasOwnPage := slices.ContainsFunc(about, func(name string) bool {
		return name != page.Name && stems(path.Base(name)) == stems(section)
	})
	if page.Name != Commands && (hasOwnPage || len(about) > 0 && !slices.Contains(about, page.Name)) {
		return nil
	}
	return page
}

// withoutPunctuation removes the characters that users copy with a path: the rest of a sentence or of a link.
func withoutPunctuation(topic string) string {
	if _, target, ok := strings.Cut(topic, "]("); ok {
		topic = target
	}
	const around = " \t\r\n\"'`()<>"
	return strings.TrimRight(strings.TrimLeft(topic, around), around+".,;:")
}

// pagesWith returns the pages that have a section, in the order of [Manual.searchOrder].
func (m *Manual) pagesWith(section string) []*Page {
	return slices.DeleteFunc(m.searchOrder(), func(p *Page) bool { return p.Section(section) == nil })
}

// searchOrder returns the runbook, the other pages for users, those for maintainers, and the changelog.
func (m *Manual) searchOrder() []*Page {
	rank := func(p *Page) int {
		switch {
		case p.Name == runbook:
			return 0
		case p.Name == changelog:
			return 3
		case p.IsDecision() || path.Dir(p.Name) == "internals":
			return 2
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(m.Pages), func(a, b *Page) int { return rank(a) - rank(b) })
}
