package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSuperDigestMayNameAnyUser(t *testing.T) {
	for _, test := range []struct {
		name, file string
		ok         bool
	}{
		{"super", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=\n", true},
		{"another user", "admin:D/InIHSb7yEEbrWz8b9l71RjZJU=\n", true},
		{"a byte-order mark", "\ufeffsuper:D/InIHSb7yEEbrWz8b9l71RjZJU=\r\n", true},
		{"no user", ":D/InIHSb7yEEbrWz8b9l71RjZJU=", false},
		{"no digest", "super:", false},
		{"a digest alone", "D/InIHSb7yEEbrWz8b9l71RjZJU=", false},
		{"an empty file", "", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			z := ZooKeeper{SuperDigestFile: filepath.Join(t.TempDir(), "super")}
			if err := os.WriteFile(z.SuperDigestFile, []byte(test.file), 0o600); err != nil {
				t.Fatal(err)
			}
			digest, err := z.superDigest()
			switch {
			case test.ok && (err != nil || digest != strings.Trim(test.file, "\ufeff\r\n")):
				t.Errorf("superDigest = %q, %v; want the content of the file", digest, err)
			case !test.ok && (err == nil || !strings.HasPrefix(err.Error(), "--zookeeper-super-digest-file: ")):
				t.Errorf("superDigest = %q, %v; want an error that begins with the flag", digest, err)
			}
		})
	}
}
