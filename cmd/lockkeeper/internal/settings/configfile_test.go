package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Editors save the same file in different ways.
func TestReadFileAcceptsCommonEncodings(t *testing.T) {
	const text = "name: müller\nlog-level: warn\n"
	utf16 := func(order string, text string) string {
		var out strings.Builder
		for _, r := range text {
			high, low := byte(r>>8), byte(r)
			if order == "little" {
				high, low = low, high
			}
			out.WriteByte(high)
			out.WriteByte(low)
		}
		return out.String()
	}
	for _, tc := range []struct{ name, text, problem string }{
		{"UTF-8", text, ""},
		{"UTF-8 with a byte-order mark", "\xEF\xBB\xBF" + text, ""},
		{"Windows line ends", strings.ReplaceAll(text, "\n", "\r\n"), ""},
		{"UTF-16, little endian", utf16("little", "\uFEFF"+text), ""},
		{"UTF-16, big endian", utf16("big", "\uFEFF"+text), ""},
		{"UTF-16 without a byte-order mark", utf16("little", text), "line 1 has a character that is not UTF-8 text; save the file as UTF-8"},
		{"Latin-1", "log-level: warn\nname: m\xFCller\n", "line 2 has a character that is not UTF-8"},
		{"Latin-1 in a comment after a byte-order mark", "\uFEFF" + text + "# m\xFCller\n", "line 3 has a character that is not UTF-8"},
		{"a key that is repeated many times", strings.Repeat("name: a\n", 1000), `line 2: key "name" is given twice`},
		{"the key null", text + "null: a\n", "line 3: a key must be a word"},
		{"a merge without keys", "<<: a\n", "line 1: << needs keys with values"},
		{"a no-break space", "name:\u00a0a\nlog-level: warn\n", "no-break space"},
		{"a list that is indented with a tab", "join:\n\t- a:2379\n", "line 2 is indented with a tab"},
		{"a key that is indented with a tab", "name: a\r\n\tlog-level: warn\r\n", "line 2 is indented with a tab"},
		{"a tab after the dash of a list", "name: a\njoin:\n-\ta:2379\n", "line 3 is indented with a tab"},
		{"a wrong tab after an allowed one", "# a\n\t# b\nname: a\njoin:\n\t- a:2379\n", "line 5 is indented with a tab"},
		{"tabs that YAML allows", "name:\tmüller\t# a comment\nlog-level: warn\n", ""},
		{"copied from Markdown", "```yaml\n" + text + "```\n", "Markdown block"},
		{"upper-case keys", "Name: müller\nLOG-LEVEL: warn\n", ""},
		{"keys with underscores", "name: müller\nlog_level: warn\n", ""},
		{"one key in two spellings", text + "Log_Level: info\n", `key "log-level" is given twice`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "member.yaml")
			if err := os.WriteFile(file, []byte(tc.text), 0o600); err != nil {
				t.Fatal(err)
			}
			keys, err := ReadFile(file)
			if tc.problem != "" {
				if err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), tc.problem) {
					t.Errorf("readFile = %v, %v; want the file and %q", keys, err, tc.problem)
				}
				return
			}
			if err != nil || len(keys) != 2 || keys["name"] != "müller" || keys["log-level"] != "warn" {
				t.Errorf("readFile = %v, %v; want the name müller and the log level warn", keys, err)
			}
		})
	}
}
