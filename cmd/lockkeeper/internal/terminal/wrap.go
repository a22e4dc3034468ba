package terminal

import (
	"regexp"
	"slices"
	"strings"
)

// These expressions match the start of a line, up to the column at which its text continues in the next line.
var (
	marginPattern = regexp.MustCompile(`^ *(?:(?:[-*>|]|\d+\.) +)?`) // the indentation, and the mark of a list, quote or table
	termPattern   = regexp.MustCompile(`^ +\S.*?  +`)                // a flag, command or exit code before its description
)

// minTextWidth is the width that a description needs to stay next to its term.
const minTextWidth = 30

// WrapLine breaks a line of Markdown at spaces, so that it fits into the given columns. It keeps the line's indentation
// and its final newline. It breaks no word, and no `code` that fits into one line.
func WrapLine(line string, columns int) string {
	text := strings.TrimRight(line, "\r\n")
	if TextWidth(text) <= columns {
		return line
	}
	margin := marginPattern.FindString(text)
	return hang(margin, text[len(margin):], columns) + line[len(text):]
}

// WrapHelp fits a command's help into the given columns. It refills paragraphs, and the descriptions of flags, commands
// and exit codes. Examples and other indented commands stay unchanged, so that users can copy them.
func WrapHelp(help string, columns int) string {
	var wrapped []string
	examples := false
	for lines := strings.Split(help, "\n"); len(lines) > 0; {
		first := lines[0]
		if first != "" && !isIndented(first) {
			examples = first == "Examples:" || first == "Usage:"
		}
		margin, isProse := helpMargin(first)
		isProse = isProse && !examples
		n := 1
		for isProse && n < len(lines) && continues(lines[n], margin) {
			n++
		}
		block := lines[:n]
		lines = lines[n:]
		if !isProse || !slices.ContainsFunc(block, func(line string) bool { return TextWidth(line) > columns }) {
			wrapped = append(wrapped, block...)
			continue
		}
		text := strings.Join(block, " ")[len(margin):]
		if narrow := "        "; columns-len(margin) < minTextWidth && len(margin) > len(narrow) {
			wrapped = append(wrapped, strings.TrimRight(margin, " "))
			margin = narrow
		}
		wrapped = append(wrapped, hang(margin, text, columns))
	}
	return strings.Join(wrapped, "\n")
}

// helpMargin returns the part of a line of help that precedes its prose. ok is false for an empty line or a command.
func helpMargin(line string) (margin string, ok bool) {
	margin = marginPattern.FindString(line)
	if !isIndented(line) || strings.TrimSpace(margin) != "" {
		return margin, line != ""
	}
	margin = termPattern.FindString(line)
	return margin, margin != "" && !strings.HasPrefix(line[len(margin):], "#") // "#" begins a command's comment
}

// continues reports whether line continues the prose that began after margin.
func continues(line, margin string) bool {
	indent := strings.Repeat(" ", len(margin))
	rest, ok := strings.CutPrefix(line, indent)
	return ok && rest != "" && !isIndented(rest) && marginPattern.FindString(rest) == ""
}

func isIndented(line string) bool { return strings.IndexAny(line, " \t") == 0 }

// hang returns margin and text in lines of the given columns. All lines of text begin in the same column.
func hang(margin, text string, columns int) string {
	width := columns - TextWidth(margin)
	lines := fill(joinCode(strings.Fields(text), width), width)
	return margin + strings.Join(lines, "\n"+strings.Repeat(" ", TextWidth(margin)))
}

// joinCode joins the words of each span in backticks, unless the span is wider than width.
func joinCode(words []string, width int) (joined []string) {
	start, backticks := 0, 0
	for i, word := range words {
		backticks += strings.Count(word, "`")
		if backticks%2 == 1 {
			continue
		}
		if span := strings.Join(words[start:i+1], " "); TextWidth(span) <= width {
			joined = append(joined, span)
		} else {
			joined = append(joined, words[start:i+1]...)
		}
		start = i + 1
	}
	return append(joined, words[start:]...)
}
