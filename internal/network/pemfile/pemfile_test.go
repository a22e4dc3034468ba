package pemfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestJoinedFileKeepsItsPartsInEachEncoding(t *testing.T) {
	const block = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	wide := strings.Join(strings.Split(block, ""), "\x00") + "\x00"
	for name, data := range map[string]string{
		"UTF-16 follows UTF-8": block + wide,
		"UTF-8 follows UTF-16": "\xff\xfe" + wide + block,
		"each part has a mark": "\ufeff" + block + "\xff\xfe" + wide,
	} {
		file := File{Name: filepath.Join(t.TempDir(), "ca.crt")}
		if err := os.WriteFile(file.Name, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		err := file.Read()
		if got := Plain(file.Text); err != nil || got != block+block {
			t.Errorf("%s: the text is %q, %v; want both blocks", name, got, err)
		}
	}
}
