package zkapi_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the tables of the documentation")

// statementsDoc has the list of statements between these marks.
const (
	statementsDoc   = "STATEMENTS.md"
	statementsBegin = "<!-- statements -->\n"
	statementsEnd   = "<!-- end of statements -->\n"
)

// testDirs are the directories whose tests refer to statements. A subtest refers to the numbers at the
// start of its name, a test to those after the word "shows" in its doc comment.
var testDirs = []string{".", "../test/e2e/zkclients", "../test/e2e/differential", "../test/e2e/faults"}

// TestStatements checks that the list in STATEMENTS.md matches the statements and the tests that refer
// to them, and that each statement has a test or a reason for having none.
func TestStatements(t *testing.T) {
	shown := map[int][]string{}
	for _, dir := range testDirs {
		collectShown(t, dir, shown)
	}
	for i, text := range statements {
		if n := i + 1; len(shown[n]) == 0 && untestedReasons[n] == "" {
			t.Errorf("statement %d has neither a test nor a reason: %s", n, text)
		}
	}
	for n := range shown {
		if n < 1 || n > len(statements) {
			t.Errorf("there is no statement %d, but these tests refer to it: %v", n, shown[n])
		}
	}
	checkTable(t, statementsDoc, "TestStatements", statementsBegin, statementsEnd, listStatements(shown))
}

// listStatements returns the statements by topic. Each topic ends with the tests of its statements.
func listStatements(shown map[int][]string) string {
	var b strings.Builder
	var tests []string
	for i, text := range statements {
		n := i + 1
		if topic := topics[n]; topic != "" {
			fmt.Fprintf(&b, "\n**%s.** A server\n\n", topic)
		}
		if why := untestedReasons[n]; why != "" {
			text += " (" + why + ")"
		}
		fmt.Fprintf(&b, "%d. %s\n", n, text)
		tests = append(tests, shown[n]...)
		if n == len(statements) || topics[n+1] != "" {
			fmt.Fprintf(&b, "\nTests: %s\n", listTests(tests))
			tests = nil
		}
	}
	return b.String() + "\n"
}

// listTests returns the names of tests as Markdown, in order and without duplicates.
func listTests(tests []string) string {
	return "`" + strings.Join(slices.Compact(slices.Sorted(slices.Values(tests))), "`, `") + "`"
}

// checkTable compares the table between two marks in a file with the table want. With -update,
// it writes want.
func checkTable(t *testing.T, file, test, begin, end, want string) {
	t.Helper()
	doc, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, begins := strings.Cut(string(doc), begin)
	table, after, ends := strings.Cut(rest, end)
	switch {
	case !begins || !ends:
		t.Fatalf("%s lacks the marks of the table", file)
	case table == want:
	case *update:
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("the table in %s is out of date; run: go test ./zkapi -run %s -update", file, test)
	}
}

var (
	showsPattern   = regexp.MustCompile(`\b[Ss]hows (?:statements? )?((?:\d+(?:, | and )?)+)`)
	numbers        = regexp.MustCompile(`\d+`)
	subtestPattern = regexp.MustCompile(`^(?:\d+ )+`)
)

// collectShown adds the tests of a directory to shown, which maps the number of a statement to its tests.
func collectShown(t *testing.T, dir string, shown map[int][]string) {
	t.Helper()
	for _, test := range testsIn(t, dir) {
		for _, n := range statementsOf(test) {
			shown[n] = append(shown[n], testName(dir, test.Name.Name))
		}
	}
}

// testsIn returns the tests in a directory.
func testsIn(t *testing.T, dir string) (tests []*ast.FuncDecl) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no tests in %s: %v", dir, err)
	}
	for _, file := range files {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range f.Decls {
			if test, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(test.Name.Name, "Test") {
				tests = append(tests, test)
			}
		}
	}
	return tests
}

// testName returns the name of a test as it is printed in the tables: with its package, unless that is this
// one.
func testName(dir, test string) string {
	if dir == "." {
		return test
	}
	return filepath.Base(dir) + " " + test
}

// statementsOf returns the numbers of the statements to which a test refers.
func statementsOf(test *ast.FuncDecl) (list []int) {
	take := func(text string) {
		for _, digits := range numbers.FindAllString(text, -1) {
			n, _ := strconv.Atoi(digits)
			list = append(list, n)
		}
	}
	for _, m := range showsPattern.FindAllStringSubmatch(strings.ReplaceAll(test.Doc.Text(), "\n", " "), -1) {
		take(m[1])
	}
	ast.Inspect(test, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) != 2 {
			return true
		}
		if f, ok := call.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "Run" {
			if name, ok := call.Args[0].(*ast.BasicLit); ok && name.Kind == token.STRING {
				text, _ := strconv.Unquote(name.Value)
				take(subtestPattern.FindString(text))
			}
		}
		return true
	})
	return list
}
