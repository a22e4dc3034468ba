// Package terminal formats text for people: tables, durations and whole screens.
package terminal

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"golang.org/x/term"

	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
)

// WriteJSON writes v as indented JSON.
func WriteJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(safejson.Writer{W: w})
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// NewTable returns a writer that aligns tab-separated columns. The caller must call Flush.
func NewTable(w io.Writer) *tabwriter.Writer {
	return tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
}

// PrintOmitted ends a truncated list with the number of its missing rows, if there are any.
func PrintOmitted(w io.Writer, n int) {
	if n > 0 {
		fmt.Fprintf(w, "and %d more\n", n)
	}
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Columns returns the width of the terminal w: 80 if it does not know its size, and 0 if w is no terminal.
func Columns(w io.Writer) int {
	f, ok := w.(*os.File)
	if !ok || !IsTerminal(f) {
		return 0
	}
	columns, _, err := term.GetSize(int(f.Fd()))
	if err != nil || columns <= 0 {
		return 80
	}
	return columns
}

// Printable returns a client's text for a table or a message: at most 80 characters, and "-" for an empty text.
// See [Escaped].
func Printable(text string) string {
	if text == "" {
		return "-"
	}
	text = Escaped(text)
	if runes := []rune(text); len(runes) > 80 {
		return string(runes[:79]) + "…"
	}
	return text
}

// Escaped replaces the characters of a client's text that would move the cursor or the columns, or change the
// direction of the text after them.
func Escaped(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return '?'
		}
		return r
	}, text)
}

// Ago returns the time since t, such as "1m30s", or "now" for less than a second, and "-" for the zero time.
func Ago(now, t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	d := max(now.Sub(t), 0)
	switch {
	case d < time.Second:
		return "now"
	case d < time.Hour:
		return d.Truncate(time.Second).String()
	default:
		return d.Truncate(time.Minute).String()
	}
}

// DurationText is [Ago] for sentences: "held for a moment".
func DurationText(now, since time.Time) string {
	if now.Sub(since) < time.Second {
		return "a moment"
	}
	return Ago(now, since)
}

// HoldText is [DurationText] for a hold. If its start is unknown, since is the time when the holder joined the queue.
func HoldText(now, since time.Time, unknown bool) string {
	if unknown {
		return "at most " + DurationText(now, since)
	}
	return DurationText(now, since)
}
