package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
)

// docs returns the texts of README.md and the pages for users, by their paths from docs.
func docs(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	files := []string{"../../docs/../README.md"}
	for _, dir := range []string{".", "concepts", "programs", "cluster", "reference"} {
		pages, err := filepath.Glob(filepath.Join("..", "..", "docs", dir, "*.md"))
		if err != nil || len(pages) == 0 {
			t.Fatalf("docs/%s: %q, %v", dir, pages, err)
		}
		files = append(files, pages...)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		texts[strings.TrimPrefix(filepath.ToSlash(file), "../../docs/")] = string(text)
	}
	return texts
}

// Commands and flags in the documents must exist.
func TestCommandLinesInDocsAreValid(t *testing.T) {
	span := regexp.MustCompile("`(lockkeeper [^`\n]+)`|(?m)^(lockkeeper .+)$")
	root := newRoot(&app{})
	root.InitDefaultCompletionCmd("bash")
	root.InitDefaultVersionFlag()
	found := 0
	for name, text := range docs(t) {
		for _, m := range span.FindAllStringSubmatch(text, -1) {
			if strings.HasPrefix(m[1]+m[2], "lockkeeper ready") {
				continue // output of serve
			}
			found++
			if problem := commandProblem(root, m[1]+m[2]); problem != "" {
				t.Errorf("%s has %q: %s", name, m[1]+m[2], problem)
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d command lines were found", found)
	}
}

// commandProblem returns what is wrong with the commands and flags of a command line, or "".
func commandProblem(root *cobra.Command, line string) string {
	line, _, _ = strings.Cut(line, " -- ")
	line, _, _ = strings.Cut(line, " && ")
	line, _, _ = strings.Cut(line, "|")
	line, _, _ = strings.Cut(line, "#")
	line = regexp.MustCompile(`'[^']*'|"[^"]*"`).ReplaceAllString(line, "TEXT")
	cmd := root
	words := strings.Fields(strings.NewReplacer("[", " ", "]", " ").Replace(line))[1:]
	for _, word := range words {
		switch {
		case strings.HasPrefix(word, "--"):
			flag, _, _ := strings.Cut(strings.Trim(word, "-;.,"), "=")
			if flag != "" && flag != "help" && cmd.Flag(flag) == nil {
				return "no flag --" + flag
			}
		case cmd.HasSubCommands():
			var next *cobra.Command
			for _, sub := range cmd.Commands() {
				if sub.Name() == strings.TrimRight(word, ";.,") {
					next = sub
				}
			}
			if next == nil && word != "…" && word != "COMMAND" {
				return "no command " + word
			}
			if next != nil {
				cmd = next
			}
		}
	}
	return ""
}

// allFlags returns the flags of all commands.
func allFlags() map[string]bool {
	flags := map[string]bool{"help": true}
	root := newRoot(&app{})
	eachCommand(root, func(_ string, cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) { flags[f.Name] = true })
	})
	return flags
}

// flagName matches flags. A match that ends with a dash stands for several flags: "--tls-…".
var flagName = regexp.MustCompile(`(?:^|[^\w-])--([a-z][a-z0-9-]*)`)

// flagsIn returns the flags in a text, except those after " -- ", which belong to other programs.
func flagsIn(text string) (names []string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, " -- ")
		if !strings.Contains(line, "--") {
			continue // much faster than flagName
		}
		for _, m := range flagName.FindAllStringSubmatch(line, -1) {
			if !strings.HasSuffix(m[1], "-") {
				names = append(names, m[1])
			}
		}
	}
	return names
}

func TestFlagsInRunbookExist(t *testing.T) {
	flags := allFlags()
	// Commands of other programs: in a sentence, or in a block, where a backslash continues the line.
	const programs = "(systemctl|journalctl|buildah|docker|git|helm|kubectl|openssl|curl|zkCli) "
	otherPrograms := regexp.MustCompile("`" + programs + "[^`]*`|(?m)^" + programs + `(.*\\\n)*.*`)
	m := readManual(t)
	for _, name := range []string{
		"runbook", "install", "operations", "members", "members-reference", "one-to-three", "backup", "restore", "total-loss",
		"capacity", "capacity-reference", "stored-data", "monitoring", "monitoring-reference", "audit-log",
		"security", "security-reference", "credentials", "certificates-reference", "jwt", "jwt-reference",
	} {
		text := otherPrograms.ReplaceAllString(m.Page(name).Text, "")
		for _, flag := range flagsIn(text) {
			if !flags[flag] {
				t.Errorf("the page %s has the flag --%s, which does not exist", name, flag)
			}
		}
	}
}

// Messages must only recommend flags that exist.
func TestFlagsInMessagesExist(t *testing.T) {
	flags := allFlags()
	flags["client-cert-auth"] = true // in a message of etcd that a member does not log
	found := 0
	for _, pkg := range []string{"cmd/lockkeeper", "election", "httpapi", "lease", "lock", "internal/model/notice", "internal/quorum", "server", "sidecar", "internal/store", "zkapi"} {
		err := filepath.WalkDir(filepath.Join("..", "..", pkg), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				lit, ok := n.(*ast.BasicLit)
				if !ok || lit.Kind != token.STRING {
					return true
				}
				text, err := strconv.Unquote(lit.Value)
				if err != nil {
					t.Errorf("%s: %v", path, err)
				}
				for _, flag := range flagsIn(text) {
					found++
					if !flags[flag] {
						t.Errorf("%s has the flag --%s, which does not exist: %q", path, flag, text)
					}
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 50 {
		t.Errorf("only %d flags were found in messages", found)
	}
}

// The table of errors must have the right exit code for each error code of a member.
func TestExitCodesInTableOfErrors(t *testing.T) {
	rows := 0
	row := regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\| (\\d{3}) \\| ([^|]*) \\|")
	for _, m := range row.FindAllStringSubmatch(docs(t)["reference/http-api-reference.md"], -1) {
		rows++
		status, _ := strconv.Atoi(m[2])
		p := &restclient.ProblemError{Status: status, Code: m[1]}
		if want := strconv.Itoa(p.ExitStatus()); m[3] != want {
			t.Errorf("docs/reference/http-api-reference.md: %s (status %d) has the exit code %s; want %s", m[1], status, m[3], want)
		}
	}
	if rows < 50 {
		t.Errorf("only %d codes were found", rows)
	}
}
