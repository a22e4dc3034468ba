package manual

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/text/suggest"
)

// maxSuggestions is the number of topics that an error lists.
const maxSuggestions = 8

const listHint = "'lockkeeper manual' lists the pages"

// noPage returns the error for an unknown page. section may be empty.
func (m *Manual) noPage(name, section string) error {
	topics := m.similarPages(pageName(name))
	for i, topic := range topics {
		if m.Page(topic).Section(section) != nil {
			topics[i] += "#" + Anchor(section)
		}
	}
	topics = append(topics, m.equalSections(pageName(name))...) // the page may have become a section
	return notFound(fmt.Sprintf("the manual has no page %q", name), topics, listHint+"; examples and code are only in the source tree")
}

// noSection returns the error for a section that page lacks. It may be mistyped, or have moved to another page.
func (m *Manual) noSection(page *Page, section string) error {
	topics := append(similarSections([]*Page{page}, section), m.equalSections(section)...)
	if len(topics) == 0 {
		topics = mentions([]*Page{page}, section)
	}
	hint := fmt.Sprintf("'lockkeeper manual %s --sections' lists its sections", page.Name)
	return notFound(fmt.Sprintf("the page %s has no section %q", page.Name, section), topics, hint)
}

// noTopic returns the error for a word that names neither a page nor one section. It lists the pages about the word first.
func (m *Manual) noTopic(word string) error {
	topics := m.pagesAbout(word)
	sections := m.equalSections(word)
	problem := fmt.Sprintf("the manual has no page %q", word)
	switch {
	case len(sections) == 0:
		problem = fmt.Sprintf("the manual has no page or section %q", word)
	case len(sections) > 1 && len(topics) == 0:
		problem = fmt.Sprintf("several pages have a section %q", word)
	}
	if onlyChangelog(sections) {
		pages := m.searchOrder()
		sections = append(m.similarPages(pageName(word)), similarSections(pages, word)...)
		if len(topics) == 0 && onlyChangelog(sections) {
			sections = append(sections, mentions(pages, word)...)
		}
	}
	for _, topic := range sections {
		if !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	last := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !inChangelog(topic) })
	topics = slices.DeleteFunc(topics, inChangelog)
	return notFound(problem, append(topics, last...), listHint)
}

func inChangelog(topic string) bool {
	page, _, _ := strings.Cut(topic, "#")
	return page == changelog
}

// onlyChangelog reports whether no topic is outside the changelog.
func onlyChangelog(topics []string) bool {
	return !slices.ContainsFunc(topics, func(topic string) bool { return !inChangelog(topic) })
}

// notFound returns an error with a command for each topic, or with hint if there is none.
func notFound(problem string, topics []string, hint string) error {
	if len(topics) == 0 {
		return fmt.Errorf("%s; %s", problem, hint)
	}
	const command = "\n  lockkeeper manual "
	list := command + strings.Join(topics[:min(len(topics), maxSuggestions)], command)
	if len(topics) > maxSuggestions {
		list += fmt.Sprintf("\n  and %d more", len(topics)-maxSuggestions)
	}
	return fmt.Errorf("%s; try:%s", problem, list)
}

func (m *Manual) equalSections(section string) (topics []string) {
	for _, p := range m.pagesWith(section) {
		topics = append(topics, p.Name+"#"+Anchor(section))
	}
	return topics
}

func (m *Manual) similarPages(name string) (topics []string) {
	for _, p := range m.Pages {
		if !p.IsDecision() && (similar(name, p.Name) || similar(name, path.Base(p.Name))) {
			topics = append(topics, p.Name)
		}
	}
	return topics
}

// similarSections omits a page's title, which [Manual.similarPages] covers.
func similarSections(pages []*Page, section string) (topics []string) {
	section = Anchor(section)
	for _, p := range pages {
		for _, s := range p.Sections {
			if i := slices.IndexFunc(s.Anchors, func(anchor string) bool { return similar(section, anchor) }); i >= 0 && s.Level > 1 {
				topics = append(topics, p.Name+"#"+s.Anchors[i])
			}
		}
	}
	return topics
}

// similar reports whether typed is a part of name, or name with another ending or a typing error.
func similar(typed, name string) bool {
	return typed != "" && (strings.Contains(name, typed) || stems(name) == stems(typed) || suggest.Nearest(typed, []string{name}) != "")
}

// mentions returns the sections whose own text contains words, such as an error code or a log message.
func mentions(pages []*Page, words string) (topics []string) {
	words = strings.ToLower(words)
	for _, p := range pages {
		for i, s := range p.Sections {
			own := s.Text
			if i+1 < len(p.Sections) {
				own = p.Text[s.start:p.Sections[i+1].start]
			}
			if words != "" && strings.Contains(strings.ToLower(own), words) {
				topics = append(topics, p.Name+"#"+s.Anchors[0])
			}
		}
	}
	return topics
}

// Complete returns the topics that begin with typed: pages with or without their directory, or after "#", a page's
// sections. If no page matches, it returns sections of the runbook. Each topic keeps the case of typed, because shells
// drop other completions.
func (m *Manual) Complete(typed string) []string {
	name, section, hasSection := strings.Cut(typed, "#")
	if !hasSection {
		var names []string
		for _, p := range m.Pages {
			switch {
			case strings.Contains(typed, "/"):
				names = append(names, p.Name)
			case p.IsDecision():
			case strings.HasPrefix(p.Name, strings.ToLower(typed)):
				names = append(names, p.Name)
			default:
				names = append(names, path.Base(p.Name))
			}
		}
		if topics := completions(typed, strings.TrimPrefix(typed, "docs/"), names); len(topics) > 0 {
			return topics
		}
		name, section = runbook, typed
	}
	if page := m.Page(name); page != nil {
		return completions(typed, section, page.Anchors())
	}
	return nil
}

// completions continues typed, which ends with prefix, with each name that begins with prefix.
func completions(typed, prefix string, names []string) (topics []string) {
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, strings.ToLower(prefix)); ok {
			topics = append(topics, typed+rest)
		}
	}
	return topics
}
