package terminal

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPrintable(t *testing.T) {
	for text, want := range map[string]string{
		"":                      "-",
		"host-7":                "host-7",
		"a\tb\nc\x1b[2J\u009bx": "a?b?c?[2J?x",
		strings.Repeat("ü", 90): strings.Repeat("ü", 79) + "…",
	} {
		if got := Printable(text); got != want {
			t.Errorf("printable(%q) = %q; want %q", text, got, want)
		}
	}
}

func TestPrintableReplacesCharactersThatMoveText(t *testing.T) {
	for text, want := range map[string]string{
		"":                         "-",
		"\x1b[2J\tx\n\u009b1m":     "?[2J?x??1m",
		"a\u202eb\u2066c":          "a?b?c",
		strings.Repeat("é", 81):    strings.Repeat("é", 79) + "…",
		"日本 \u0915\u094d\u0937 ok": "日本 \u0915\u094d\u0937 ok",
	} {
		if got := Printable(text); got != want {
			t.Errorf("printable(%q) = %q; want %q", text, got, want)
		}
	}
}

func TestAgo(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, tc := range []struct {
		since time.Duration
		want  string
	}{{-time.Second, "now"}, {0, "now"}, {90*time.Second + 1, "1m30s"}, {25*time.Hour + 61*time.Second, "25h1m0s"}} {
		if got := Ago(now, now.Add(-tc.since)); got != tc.want {
			t.Errorf("ago(%v) = %q; want %q", tc.since, got, tc.want)
		}
	}
	if got := Ago(now, time.Time{}); got != "-" {
		t.Errorf("ago(never) = %q; want -", got)
	}
}

func TestSplitCommand(t *testing.T) {
	for line, want := range map[string][]string{
		"":                        nil,
		"  ":                      nil,
		"logger lost":             {"logger", "lost"},
		` a  "b c" 'd "e' f\ g `:  {"a", "b c", `d "e`, "f g"},
		`sh -c 'echo "$X" > y'`:   {"sh", "-c", `echo "$X" > y`},
		`a "" ''`:                 {"a", "", ""},
		`pre"fix "'post' "\"q\""`: {"prefix post", `"q"`},
		`'\n' $HOME *`:            {`\n`, "$HOME", "*"},
	} {
		if got, err := SplitCommand(line); err != nil || !slices.Equal(got, want) {
			t.Errorf("splitCommand(%s) = %q, %v; want %q", line, got, err, want)
		}
	}
	for _, line := range []string{`'a`, `"a`, `a\`} {
		if got, err := SplitCommand(line); err == nil {
			t.Errorf("splitCommand(%s) = %q; want an error", line, got)
		}
	}
}
