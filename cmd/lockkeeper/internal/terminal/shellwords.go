package terminal

import (
	"fmt"
	"strings"
)

// SplitCommand splits a command line into words at white space, like a shell without expansions. Single and
// double quotes keep a word together. Outside single quotes, a backslash escapes the next character.
func SplitCommand(line string) ([]string, error) {
	var words []string
	var word strings.Builder
	inWord, escaped := false, false
	quote := rune(0)
	for _, r := range line {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			escaped, inWord = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '\'' || r == '"'):
			quote, inWord = r, true
		case quote == 0 && strings.ContainsRune(" \t\n", r):
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			word.WriteRune(r)
			inWord = true
		}
	}
	if quote != 0 || escaped {
		return nil, fmt.Errorf("%q ends inside quotes or after a backslash", line)
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}
