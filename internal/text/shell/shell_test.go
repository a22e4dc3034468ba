package shell_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

func TestCommandInASentence(t *testing.T) {
	for name, want := range map[string]string{
		"orders/42":    `'lockkeeper inspect orders/42 --semaphore'`,
		"größe/注文":     `'lockkeeper inspect größe/注文 --semaphore'`,
		"-x":           `'lockkeeper inspect --semaphore -- -x'`,
		"-x y":         `lockkeeper inspect --semaphore -- '-x y'`,
		"$(id)":        `lockkeeper inspect '$(id)' --semaphore`,
		"=ls":          `lockkeeper inspect '=ls' --semaphore`,
		`it's a\b`:     `lockkeeper inspect 'it'\''s a'\\'b' --semaphore`,
		"it's\u2028\n": `lockkeeper inspect $'it\047s\342\200\250\012' --semaphore`,
	} {
		if got := shell.Lockkeeper("inspect", name).With("--semaphore").String(); got != want {
			t.Errorf("the command for %q is %s; want %s", name, got, want)
		}
	}
}

// words returns each printable ASCII character in each position, and commands in each kind of quotes.
func words() []string {
	list := []string{"", "$(touch ran)", "`touch ran`", `'; touch ran; '`, `\'; touch ran; \'`, `"; touch ran; "`, "{a,b}", "größe"}
	for c := ' '; c <= '~'; c++ {
		list = append(list, string(c), string(c)+"a", "a"+string(c), "a"+string(c)+"b")
	}
	return list
}

// read returns the words as a shell reads them after Quote. It fails if the shell executes a part of one.
func read(t *testing.T, program string, words []string) []string {
	t.Helper()
	line := `printf '%s\0'`
	for _, word := range words {
		line += " " + shell.Quote(word)
	}
	cmd := exec.CommandContext(t.Context(), program, "-c", line)
	cmd.Dir = t.TempDir()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", program, err)
	}
	if files, _ := os.ReadDir(cmd.Dir); len(files) > 0 {
		t.Errorf("%s has created the file %q", program, files[0].Name())
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func TestSystemShellsReadTheWords(t *testing.T) {
	var unprintable []string
	for _, word := range words() {
		unprintable = append(unprintable, "\x1b7"+word+"\u009b\u202e\xff\n")
	}
	for program, want := range map[string][]string{"sh": words(), "bash": append(words(), unprintable...)} {
		if diff := cmp.Diff(want, read(t, program, want)); diff != "" {
			t.Errorf("%s reads other words (-want +got):\n%s", program, diff)
		}
	}
	if got := read(t, "sh", unprintable); len(got) != len(unprintable) { // it may not know $'…'
		t.Errorf("sh reads %d words; want %d", len(got), len(unprintable))
	}
}
