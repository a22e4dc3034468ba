package manual

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A Page is a Markdown file.
type Page struct {
	Name     string // "runbook", "internals/architecture"
	Title    string // its first heading
	Text     string
	Sections []Section

	headings map[string]int // offset of each heading, by its anchor
}

// A Section is a heading with its text. It has several names if headings of one level follow each other without
// text, or if `<a id="name"></a>` precedes its heading.
type Section struct {
	Anchors []string // all its names, as in links: "a-holder-dies"
	Level   int      // 2 for "##"
	Text    string   // with its headings and subsections

	start int // offset in the page
}

// Section returns the section with an anchor or a heading, in any case, or nil. As in a browser, its text begins
// with that heading.
func (p *Page) Section(name string) *Section {
	name = Anchor(name)
	for _, s := range p.Sections {
		if slices.ContainsFunc(s.Anchors, func(anchor string) bool { return Anchor(anchor) == name }) {
			if skip := p.headings[name] - s.start; skip > 0 && skip < len(s.Text) {
				s.Text = s.Text[skip:]
			}
			return &s
		}
	}
	return nil
}

// Anchors returns the names of all sections, in the page's order.
func (p *Page) Anchors() (all []string) {
	for _, s := range p.Sections {
		all = append(all, s.Anchors...)
	}
	return all
}

// Anchor returns the name that GitHub gives to a heading: "a-members-data" for "A member's data".
func Anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

// Parse finds the sections of a Markdown text.
func Parse(name, text string) *Page {
	var ( // no package variables, which each command would compile at its start
		heading = regexp.MustCompile(`^(#{1,6}) +(.*\S)`)
		id      = regexp.MustCompile(`<a id="([^"]+)"></a>`)
		target  = regexp.MustCompile(`\]\([^)]*\)`)
	)
	p := &Page{Name: name, Text: text, headings: map[string]int{}}
	var (
		ids   []string // those since the last text or heading
		empty bool     // the last section has no text yet
		uses  = map[string]int{}
	)
	for line := range Lines(text) {
		var m []string
		if !line.Code {
			for _, found := range id.FindAllStringSubmatch(line.Text, -1) {
				ids = append(ids, found[1])
				line.Text = strings.Replace(line.Text, found[0], "", 1)
			}
			m = heading.FindStringSubmatch(line.Text)
		}
		if strings.TrimSpace(line.Text) == "" {
			continue
		}
		if m != nil {
			if len(p.Sections) == 0 {
				p.Title = m[2]
			}
			if level := len(m[1]); !empty || p.last().Level != level {
				p.Sections = append(p.Sections, Section{Level: level, start: line.offset})
			}
			anchor := numbered(Anchor(target.ReplaceAllString(m[2], "")), uses)
			p.headings[anchor] = line.offset
			p.last().Anchors = append(p.last().Anchors, anchor)
		}
		empty = m != nil
		if len(p.Sections) > 0 { // an id before a paragraph names the section around it
			p.last().Anchors = append(p.last().Anchors, ids...)
			ids = nil
		}
	}
	for i := range p.Sections {
		p.Sections[i].Text = p.sectionText(i)
	}
	return p
}

func (p *Page) last() *Section { return &p.Sections[len(p.Sections)-1] }

// numbered counts a use of anchor, and returns "limits", "limits-1", "limits-2" for equal headings.
func numbered(anchor string, uses map[string]int) string {
	earlier := uses[anchor]
	uses[anchor]++
	if earlier == 0 {
		return anchor
	}
	return fmt.Sprintf("%s-%d", anchor, earlier)
}

// sectionText returns the text from section i to the next one that is not its subsection, without the ids of that one.
func (p *Page) sectionText(i int) string {
	s, later := p.Sections[i], p.Sections[i+1:]
	text := p.Text[s.start:]
	if next := slices.IndexFunc(later, func(other Section) bool { return other.Level <= s.Level }); next >= 0 {
		text = p.Text[s.start:later[next].start]
	}
	for {
		text = strings.TrimSpace(text)
		id := strings.LastIndex(text, `<a id="`)
		if id < 0 || !strings.HasSuffix(text, `"></a>`) {
			return text + "\n"
		}
		text = text[:id]
	}
}

// A Line is a line of a Markdown text.
type Line struct {
	Text string
	Code bool // it is a part of a fenced block, in which "# text" is no heading

	offset int
}

// Lines returns the lines of a Markdown text.
func Lines(text string) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		offset, fence := 0, "" // fence began the current block
		for line := range strings.Lines(text) {
			trimmed := strings.TrimSpace(line)
			rest := strings.TrimLeft(trimmed, "`~")
			marks := strings.TrimSuffix(trimmed, rest)
			code := fence != ""
			switch {
			case !code && len(marks) >= 3 && !strings.Contains(rest, "`"):
				fence, code = marks, true
			case code && rest == "" && strings.HasPrefix(marks, fence):
				fence = ""
			}
			if !yield(Line{line, code, offset}) {
				return
			}
			offset += len(line)
		}
	}
}
