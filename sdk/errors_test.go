package sdk

import (
	"strings"
	"testing"
)

func TestErrorsQuoteControlCharactersOfOtherClients(t *testing.T) {
	for text, want := range map[string]string{
		"café is closed":    "(café is closed)",
		"\x1b[31mred\nline": `("\x1b[31mred\nline")`,
		"\u202eright":       `("\u202eright")`,
	} {
		for _, err := range []error{
			&LostError{Name: "a", Cause: CauseForced, Reason: text},
			&HeldError{Name: "a", Holder: Contender{Token: 1, Owner: text, Reason: text}},
		} {
			if got := err.Error(); !strings.HasSuffix(got, want) || strings.ContainsAny(got, "\x1b\n\u202e") {
				t.Errorf("the message is %q; want the end %s, and no control character", got, want)
			}
		}
	}
}
