package terminal

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// A Line is a line of text on a terminal.
type Line struct {
	Text  string
	Style string // empty: none
}

// The styles of lines, as parameters of the escape sequence SGR. Some terminals show no colours, so a red or yellow line must
// also say in words what is wrong, such as "offline".
const (
	styleBold   = "1"
	StyleRed    = "31"
	StyleYellow = "33"
)

// A TitledTable is a table with a title.
type TitledTable struct {
	Title string
	Empty string // text that replaces the table if it has no rows
	Head  []string
	Rows  []Row
	Wrap  bool // continue long texts of the last column in the next line, instead of cutting them
}

// A Row is a row of a table.
type Row struct {
	Cells []string
	Style string
}

// columnGap is the space between two columns.
const columnGap = "  "

// Count adds a number to the title, because the terminal may not have room for all rows.
func (t *TitledTable) Count(n int) {
	if n > 0 {
		t.Title += fmt.Sprintf(" (%d)", n)
	}
}

// Lines returns the table as lines of at most width columns of the terminal.
func (t *TitledTable) Lines(width int) []Line {
	if len(t.Rows) == 0 {
		return []Line{{Text: Cut(t.Title+": "+t.Empty, width)}}
	}
	widths := make([]int, len(t.Head))
	for _, r := range append([]Row{{Cells: t.Head}}, t.Rows...) {
		for i, cell := range r.Cells {
			widths[i] = max(widths[i], TextWidth(cell))
		}
	}
	narrow(widths, width-len(columnGap)*(len(widths)-1))
	lines := []Line{{Cut(t.Title, width), styleBold}, {Text: joinCells(t.Head, widths)}}
	last := len(widths) - 1
	for _, r := range t.Rows {
		parts := r.Cells[last:]
		if t.Wrap {
			parts = wrap(r.Cells[last], widths[last])
		}
		cells := slices.Clone(r.Cells)
		for _, part := range parts {
			cells[last] = part
			lines = append(lines, Line{joinCells(cells, widths), r.Style})
			cells = make([]string, len(widths)) // the next line has only the rest of the text
		}
	}
	return lines
}

// narrow reduces the largest widths until their sum is at most total. Each stays at least 1.
func narrow(widths []int, total int) {
	sum := 0
	for _, w := range widths {
		sum += w
	}
	for ; sum > total; sum-- {
		widest := slices.Index(widths, slices.Max(widths))
		if widths[widest] == 1 {
			return
		}
		widths[widest]--
	}
}

// joinCells returns a row of a table.
func joinCells(cells []string, widths []int) string {
	var row strings.Builder
	for i, cell := range cells {
		cell = Cut(cell, widths[i])
		row.WriteString(cell)
		if i < len(cells)-1 {
			row.WriteString(strings.Repeat(" ", widths[i]-TextWidth(cell)) + columnGap)
		}
	}
	return strings.TrimRight(row.String(), " ")
}

// wrap breaks a text at spaces into lines of at most width columns. A longer word is a line of its own.
func wrap(text string, width int) []string {
	if TextWidth(text) <= width {
		return []string{text}
	}
	return fill(strings.Fields(text), width)
}

// fill joins words to lines of at most width columns. A longer word is a line of its own.
func fill(words []string, width int) []string {
	var lines []string
	for _, word := range words {
		if last := len(lines) - 1; last >= 0 && TextWidth(lines[last])+1+TextWidth(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// Cut shortens a text to at most width columns.
func Cut(text string, width int) string {
	if TextWidth(text) <= width {
		return text
	}
	used := 1 // for "…"
	for i, r := range text {
		if used += runeWidth(r); used > width {
			return text[:i] + "…"
		}
	}
	return text
}

// TextWidth returns the width of a text on a terminal. Most characters have the width 1.
func TextWidth(text string) int {
	n := 0
	for _, r := range text {
		n += runeWidth(r)
	}
	return n
}

func runeWidth(r rune) int {
	if unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf) {
		return 0 // drawn over the character before it
	}
	switch width.LookupRune(r).Kind() {
	case width.EastAsianWide, width.EastAsianFullwidth:
		return 2
	}
	return 1
}

// FitHeight returns the lines of all parts, at most height. If the parts have more lines, each part gets an equal
// share of the height. The share that one part does not need goes to the others.
func FitHeight(parts [][]Line, height int) []Line {
	shown := make([]int, len(parts))
	for left, changed := height, true; changed; {
		changed = false
		for i, lines := range parts {
			if left > 0 && shown[i] < len(lines) {
				shown[i]++
				left--
				changed = true
			}
		}
	}
	var all []Line
	for i, lines := range parts {
		all = append(all, lines[:shown[i]]...)
	}
	return all
}
