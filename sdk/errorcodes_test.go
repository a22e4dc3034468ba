package sdk

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// serverCodes returns every error code of the service: those in the table of the REST API, and those of the
// stream protocol.
func serverCodes(t *testing.T) []string {
	t.Helper()
	codes := map[string]bool{}
	// collect adds the strings of the variables and constants whose names start with prefix.
	collect := func(dir, prefix string) {
		files, err := filepath.Glob(filepath.Join("..", "httpapi", dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range parsed.Decls {
				g, ok := d.(*ast.GenDecl)
				if !ok {
					continue
				}
				for _, spec := range g.Specs {
					v, ok := spec.(*ast.ValueSpec)
					if !ok || !strings.HasPrefix(v.Names[0].Name, prefix) {
						continue
					}
					ast.Inspect(v, func(n ast.Node) bool {
						if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
							if s, err := strconv.Unquote(lit.Value); err == nil && !strings.Contains(s, " ") && s == strings.ToLower(s) {
								codes[s] = true
							}
						}
						return true
					})
				}
			}
		}
	}
	collect(".", "problems")
	collect("wire", "Code")
	var list []string
	for c := range codes {
		list = append(list, c)
	}
	if len(list) < 30 {
		t.Fatalf("found only %d codes", len(list))
	}
	return list
}

// restCodes are the codes that only REST requests get. The SDK never receives them.
var restCodes = []string{
	"body_timeout", "unsupported_media_type", "cross_origin", "unknown_route", "upgrade_required", "method_not_allowed", "in_use",
	"loses_quorum", "no_account", "learner_exists", "cannot_lead", "no_member", "member_exists",
	"learner_behind", "not_a_learner", "defrag_running", "snapshot_running",
}

func TestEveryErrorCodeHasASentinel(t *testing.T) {
	for _, code := range serverCodes(t) {
		want := errorsByCode[code]
		if slices.Contains(restCodes, code) {
			if want != nil {
				t.Errorf("only REST requests get %s, but the SDK maps it to %v", code, want)
			}
			continue
		}
		if want == nil {
			t.Errorf("the code %q has no sentinel", code)
			continue
		}
		f := wire.Frame{Kind: wire.Error, ID: 1, Code: code, Message: "words"}
		var got wire.Frame // encoded and decoded again
		d := wire.NewDecoder(wire.AppendFrame(nil, &f))
		if err := d.Next(&got); err != nil {
			t.Fatal(err)
		}
		err := fmt.Errorf("lock %q: %w", "x", errorFromFrame(&got))
		if !errors.Is(err, want) {
			t.Errorf("%s: %v does not match %v", code, err, want)
		}
		for other, sentinel := range errorsByCode {
			both := sentinel == want || want == ErrSessionLost && sentinel == ErrLost
			if errors.Is(err, sentinel) && !both {
				t.Errorf("the error for %s also matches that of %s", code, other)
			}
		}
	}
}

func TestErrorMessagesNameTheHolderAndTheReason(t *testing.T) {
	cases := []struct {
		frame wire.Frame
		want  string
	}{
		{
			wire.Frame{Code: wire.CodeLockHeld, Name: "x", Contenders: []wire.Contender{{Token: 7, Owner: "host-7", Reason: "backup", SinceMS: 1}}},
			`lock "x" is held by host-7 since ` + timeFromMillis(1).Format("2006-01-02T15:04:05Z07:00") + " (backup)",
		},
		{wire.Frame{Code: wire.CodeLockHeld, Name: "x"}, `lock "x" is held`},
		{wire.Frame{Code: wire.CodeHoldLost, Name: "x", Cause: "forced", Reason: "maintenance"}, `lock "x" is lost: forced (maintenance)`},
		{wire.Frame{Code: wire.CodeSessionLost, Session: 255, Cause: "expired"}, `session 00000000000000ff is lost: expired`},
		{wire.Frame{Code: wire.CodeStaleToken, Name: "x", Token: 1, Highest: 2}, `token 1 is stale: fence "x" has seen 2`},
		{wire.Frame{Code: wire.CodeBadRequest, Field: "name", Message: "name is empty", Fix: "give one"}, `name is empty: give one`},
		{wire.Frame{Code: wire.CodeUnavailable, Message: "no quorum"}, `no quorum (unavailable)`},
		{wire.Frame{Code: "news"}, `news`},
	}
	for _, tc := range cases {
		if got := errorFromFrame(&tc.frame).Error(); got != tc.want {
			t.Errorf("%s: %q; want %q", tc.frame.Code, got, tc.want)
		}
	}
}
