package manual

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// pagesAbout returns the names of the pages that have a phrase in their title, or in their row of the index. Pages with
// the phrase in the text of their link come first. Otherwise the order is that of the index.
func (m *Manual) pagesAbout(phrase string) []string {
	phrase = stems(phrase)
	page := m.Page(index)
	if page == nil || strings.TrimSpace(phrase) == "" {
		return nil
	}
	link := regexp.MustCompile(`\[([^\]]*)\]\(([^)]*)\)`)
	var named, described []string
	for line := range Lines(page.Text) {
		if !strings.HasPrefix(line.Text, "|") {
			continue
		}
		description := link.ReplaceAllString(line.Text, "")
		for _, found := range link.FindAllStringSubmatch(line.Text, -1) {
			p := m.Page(found[2]) // nil for a link to a section
			switch {
			case p == nil || slices.Contains(named, p.Name) || slices.Contains(described, p.Name):
			case strings.Contains(stems(found[1]), phrase):
				named = append(named, p.Name)
			case strings.Contains(stems(p.Title), phrase) || strings.Contains(stems(description), phrase):
				described = append(described, p.Name)
			}
		}
	}
	return append(named, described...)
}

// stems returns the words of a text in lower case and without their endings, with a space before and after each. So
// "Upgrading" and "upgrades" both become " upgrad ".
func stems(text string) string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' })
	for i := range words {
		for _, ending := range []string{"s", "ing", "e", "i", "y"} {
			if stem, ok := strings.CutSuffix(words[i], ending); ok && len(stem) >= 3 {
				words[i] = stem
			}
		}
	}
	return " " + strings.Join(words, " ") + " "
}
