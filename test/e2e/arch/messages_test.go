package arch

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// matchedTexts are the parts of etcd's and Go's messages that the product recognizes, because their errors have no type.
var matchedTexts = []struct {
	file, from string   // our file, and the prefix of the packages that have the messages
	texts      []string // nil: all strings of the file that have a space
}{
	{"internal/quorum/etcdlog/noise.go", "go.etcd.io/", nil},
	{"internal/quorum/zaplog.go", "go.etcd.io/", []string{"tocommit("}},
	{"internal/quorum/etcdlog/core.go", "go.etcd.io/", []string{
		"failed to save incoming database snapshot", "data-dir used by this member must be removed",
		"since there are still pending configuration changes to apply",
	}},
	{"internal/quorum/damage.go", "go.etcd.io/", []string{"wal:", "walpb:", "unexpected block type", "database file"}},
	{"internal/quorum/member.go", "go.etcd.io/", []string{"error validating peerURLs"}},
	{"cmd/lockkeeper/serve.go", "go.etcd.io/", []string{"already been bootstrapped"}},
	{"cmd/lockkeeper/internal/restclient/client.go", "net/http", []string{"malformed HTTP", "readLoopPeekFail"}},
	{"sdk/unreachable.go", "net/http", []string{"malformed HTTP response", "readLoopPeekFail"}},
	{"internal/network/memberhttp/explain.go", "crypto/tls", []string{"remote error"}},
}

func TestQuickEtcdAndGoHaveTheMessagesThatWeMatch(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const format = "{{$p := .}}{{range .GoFiles}}{{$p.ImportPath}} {{$p.Dir}}/{{.}}\n{{end}}"
	linked, err := exec.CommandContext(t.Context(), "go", "list", "-C", root, "-deps", "-f", format, "./cmd/lockkeeper").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range matchedTexts {
		var theirs strings.Builder
		for line := range strings.Lines(string(linked)) {
			if name, path, _ := strings.Cut(strings.TrimSpace(line), " "); strings.HasPrefix(name, m.from) {
				theirs.WriteString(read(path))
			}
		}
		ours := read(filepath.Join(root, m.file))
		if m.texts == nil {
			for _, literal := range regexp.MustCompile(`"([^"\n]* [^"\n]*)"`).FindAllStringSubmatch(ours, -1) {
				m.texts = append(m.texts, literal[1])
			}
		}
		for _, text := range m.texts {
			if !strings.Contains(ours, `"`+text+`"`) {
				t.Errorf("%s no longer matches %q; update matchedTexts", m.file, text)
			}
			if !strings.Contains(theirs.String(), text) {
				t.Errorf("%s matches %q, but %s no longer has that message; find its new wording", m.file, text, m.from)
			}
		}
	}
}
