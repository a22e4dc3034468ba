//go:build linux

package operations

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// A passage is a part of a page of the manual, with the addresses of a clustertest.Network in place of the page's.
type passage struct {
	t          *testing.T
	name, text string
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(drivertest.Repository, "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// readCode returns the fenced blocks and the spans of code of a page, with their backquotes, and without its sentences.
func readCode(t *testing.T, page string) string {
	t.Helper()
	return strings.Join(regexp.MustCompile("(?s)```.*?```|`[^`\n]+`").FindAllString(readPage(t, page), -1), "\n")
}

// readSection returns the text between a heading and the next one.
func readSection(t *testing.T, page, heading string) passage {
	t.Helper()
	_, section, found := strings.Cut(readPage(t, page), "# "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n##")
	return passage{t, page + ", " + heading, strings.ReplaceAll(section, "192.0.2.", "10.77.0.")}
}

// steps returns the introduction, and then the n numbered steps, so that a step's index is its number.
func (p passage) steps(n int) (steps []passage) {
	p.t.Helper()
	for _, text := range regexp.MustCompile(`(?m)^(\*\*)?\d\. `).Split(p.text, -1) {
		steps = append(steps, passage{p.t, p.name, text})
	}
	if len(steps) != n+1 {
		p.t.Fatalf("%s has %d steps; the test follows %d", p.name, len(steps)-1, n)
	}
	return steps
}

// find returns the first group of the pattern's first match. It fails the test if there is none.
func (p passage) find(pattern string) string {
	p.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(p.text)
	if match == nil {
		p.t.Fatalf("%s: this text has no match for %q:\n%s", p.name, pattern, p.text)
	}
	return match[1]
}

// code returns the first text in backquotes that begins with the prefix.
func (p passage) code(prefix string) string {
	p.t.Helper()
	return p.find("`(" + regexp.QuoteMeta(prefix) + "[^`\n]*)`")
}

// block returns the first fenced block that begins with the prefix, without its indentation.
func (p passage) block(prefix string) string {
	p.t.Helper()
	text := p.find("```\\w+\n( *" + regexp.QuoteMeta(prefix) + "[^`]*)```")
	indent := text[:len(text)-len(strings.TrimLeft(text, " "))]
	return regexp.MustCompile("(?m)^"+indent).ReplaceAllString(text, "")
}
