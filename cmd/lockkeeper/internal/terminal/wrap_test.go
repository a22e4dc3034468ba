package terminal

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWrapLine(t *testing.T) {
	for _, tc := range []struct{ name, line, want string }{
		{"a line that fits is unchanged", "a  b   cdefghijk\n", "a  b   cdefghijk\n"},
		{"prose breaks at spaces", "one two three four five\n", "one two three\nfour five\n"},
		{"an item hangs", "  1. one two three four", "  1. one two\n     three four"},
		{"a row hangs", "| one | two three four |", "| one | two\n  three four |"},
		{"code stays together", "then run `ls -l /tmp`.", "then run\n`ls -l /tmp`."},
		{"long code breaks", "`one two three four five`", "`one two three\nfour five`"},
		{"a lone backtick loses no word", "one ` two three four", "one ` two three\nfour"},
		{"a long word stays whole", "see https://example.com/a now", "see\nhttps://example.com/a\nnow"},
		{"wide characters count twice", "日本語 日本語 日本語", "日本語 日本語\n日本語"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := WrapLine(tc.line, 16); got != tc.want {
				t.Errorf("WrapLine(%q) = %q; want %q", tc.line, got, tc.want)
			}
		})
	}
}

func TestWrapHelp(t *testing.T) {
	const commands = `
  lockkeeper serve   # a comment that is too long for the line
  lockkeeper lock a-long-name -- a-long-command --all

Examples:
  printf '%s  %s' one two | lockkeeper lock a -- cat
`
	const help = `A paragraph is refilled if one of its lines is too
long.

These lines
fit.

Exit codes:
  112  a description continues below its own first
       word
  113  short
` + commands + `
Flags:
      --a-long-flag duration   leaves no room next to it
`
	const want = `A paragraph is refilled if one of its
lines is too long.

These lines
fit.

Exit codes:
  112  a description continues below its
       own first word
  113  short
` + commands + `
Flags:
      --a-long-flag duration
        leaves no room next to it
`
	if diff := cmp.Diff(want, WrapHelp(help, 40)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
