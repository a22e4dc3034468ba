package httpapi

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs/reference/http-api-reference.md must list each error code of the REST API with its status. docs/runbook.md must explain the
// codes that only streams or the sidecar use. Neither may list a code that does not exist.
func TestErrorCodesInDocsMatchTheCode(t *testing.T) {
	read := func(path ...string) string {
		text, err := os.ReadFile(filepath.Join(append([]string{".."}, path...)...))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	// known has the codes of the REST API with their statuses, and rest has them without. Both start with the
	// one code that is not in problems: connlimit.go writes it directly to the connection.
	known := []string{"too_many_connections 503"}
	rest := []string{"too_many_connections"}
	for _, p := range problems {
		known = append(known, fmt.Sprintf("%s %d", p.code, p.status))
		rest = append(rest, p.code)
	}
	codes := sidecarCodes(t) // and those of streams
	for _, m := range regexp.MustCompile(`Code\w+ += "([a-z_]+)"`).FindAllStringSubmatch(read("httpapi", "wire", "codes.go"), -1) {
		codes = append(codes, m[1])
	}
	// rows returns the error codes in a table. If pattern also matches the statuses, each follows its code.
	rows := func(text, pattern string) (list []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			list = append(list, strings.Join(m[1:], " "))
		}
		return list
	}
	compare := func(where string, got, want []string) {
		t.Helper()
		slices.Sort(want)
		want = slices.Compact(want)
		for _, w := range want {
			if n := len(slices.DeleteFunc(slices.Clone(got), func(g string) bool { return g != w })); n != 1 {
				t.Errorf("%s lists the error %q %d times in its table of error codes; want once", where, w, n)
			}
		}
		for _, g := range got {
			if !slices.Contains(want, g) {
				t.Errorf("%s lists the error %q, which does not exist", where, g)
			}
		}
	}
	_, api, _ := strings.Cut(read("docs", "reference", "http-api-reference.md"), "\n## Errors\n")
	compare("docs/reference/http-api-reference.md", rows(api, "(?m)^\\| `([a-z_]+)` \\| (\\d{3}) \\|"), known)
	_, runbook, _ := strings.Cut(read("docs", "runbook.md"), "\n## Error codes\n")
	codes = slices.DeleteFunc(codes, func(code string) bool { return slices.Contains(rest, code) })
	compare("docs/runbook.md", rows(runbook, "(?m)^\\| `([a-z_]+)` \\|"), codes)
}

// sidecarCodes returns the error codes that the sidecar's source has.
func sidecarCodes(t *testing.T) (codes []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("..", "sidecar", "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("find the source files of the sidecar: got %q, error %v", files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`refuse\(w, http\.\w+, "([a-z_]+)"`).FindAllStringSubmatch(string(text), -1) {
			codes = append(codes, m[1])
		}
	}
	return codes
}
