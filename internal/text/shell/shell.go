// Package shell writes the commands that messages advise. Users paste them into a shell, and other people may have chosen
// the names in them.
package shell

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// plainWord matches the words that need no quotes. zsh expands a leading "=", and PowerShell splits at a comma.
var plainWord = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[\pL\pN_@%+:./-][\pL\pM\pN_@%+=:./-]*$`)
})

// outsideQuotes moves characters out of single quotes. Within them, fish gives a meaning to the backslash.
var outsideQuotes = strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`)

// Quote returns word as one types it in a shell. An ordinary word, such as orders/42, stays as it is.
//
// Characters that are invisible, or that control a terminal, become escapes within $'…'. A shell that is older than
// POSIX.1-2024 may read another word then, but executes no part of it.
func Quote(word string) string {
	switch {
	case plainWord().MatchString(word):
		return word
	case !strings.ContainsFunc(word, isUnprintable):
		return "'" + outsideQuotes.Replace(word) + "'"
	}
	quoted := []byte("$'")
	for word != "" {
		r, size := utf8.DecodeRuneInString(word)
		for _, b := range []byte(word[:size]) {
			if isUnprintable(r) || r == '\'' || r == '\\' {
				quoted = fmt.Appendf(quoted, `\%03o`, b)
			} else {
				quoted = append(quoted, b)
			}
		}
		word = word[size:]
	}
	return string(quoted) + "'"
}

func isUnprintable(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }

// A Command is a command line of lockkeeper.
type Command struct {
	name        string
	args, flags []string
}

// Lockkeeper returns the command with this name, such as "member remove", and these arguments.
func Lockkeeper(name string, args ...string) Command { return Command{name: name, args: args} }

// With returns c with further flags and their values, such as "--role", "user".
func (c Command) With(flags ...string) Command {
	c.flags = slices.Concat(c.flags, flags)
	return c
}

// Line returns the command line, with each word quoted as needed. If an argument begins with a dash, the arguments follow
// the flags and "--".
func (c Command) Line() string {
	words := slices.Concat(c.args, c.flags)
	if slices.ContainsFunc(c.args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(c.flags, []string{"--"}, c.args)
	}
	for i, word := range words {
		words[i] = Quote(word)
	}
	return strings.Join(slices.Insert(words, 0, "lockkeeper", c.name), " ")
}

// String returns the command line for a sentence: in single quotes, unless it has some itself. If a user copied the outer
// quotes of such a line too, they would cancel the inner ones.
func (c Command) String() string {
	line := c.Line()
	if strings.Contains(line, "'") {
		return line
	}
	return "'" + line + "'"
}
