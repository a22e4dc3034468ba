package smallfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadText(t *testing.T) {
	for _, tc := range []struct{ name, data, want string }{
		{"an empty file is empty", "", ""},
		{"a file that is shorter than a mark stays", "\xff", "\xff"},
		{"UTF-8 loses its mark", "\ufeffmüller", "müller"},
		{"a later mark stays", "a\ufeffb", "a\ufeffb"},
		{"Latin-1 keeps its bytes", "m\xfcller", "m\xfcller"},
		{"invalid UTF-8 keeps its bytes after a mark", "\ufeffm\xfcller", "m\xfcller"},
		{"UTF-16 in little endian is converted", "\xff\xfem\x00\xfc\x00", "mü"},
		{"UTF-16 in big endian is converted", "\xfe\xff\x00m\x00\xfc", "mü"},
		{"a long text is converted whole", "\xff\xfem\x00" + strings.Repeat("\x3d\xd8\x12\xdd", 1000), "m" + strings.Repeat("🔒", 1000)},
		{"a line break of one byte after UTF-16 is dropped", "\xff\xfem\x00\n", "m"},
		{"UTF-8 keeps U+FFFD before its last line break", "m\ufffd\n", "m\ufffd\n"},
		{"another odd last byte of UTF-16 is not dropped", "\xff\xfem\x00x", "m\ufffd"},
		{"half a surrogate pair is not dropped", "\xff\xfem\x00\x3d\xd8", "m\ufffd"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "text")
			if err := os.WriteFile(file, []byte(tc.data), 0o600); err != nil {
				t.Fatal(err)
			}
			if got, err := ReadText(file); got != tc.want || err != nil {
				t.Errorf("ReadText = %q, %v; want %q", got, err, tc.want)
			}
		})
	}
}
