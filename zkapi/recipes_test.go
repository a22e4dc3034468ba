package zkapi_test

import (
	"fmt"
	"strings"
	"testing"
)

// The documentation has the table of recipes between these marks.
const (
	recipesBegin = "<!-- recipes -->\n"
	recipesEnd   = "<!-- end of recipes -->\n"
)

// clientTestDirs are the directories of the tests that use ZooKeeper's clients.
var clientTestDirs = []string{"../test/e2e/zkclients", "../test/e2e/faults"}

// TestRecipes checks that the table in the documentation matches the recipes, that each cell has either
// tests or a reason for having none, and that the tests exist.
func TestRecipes(t *testing.T) {
	known := map[string]bool{}
	for _, dir := range clientTestDirs {
		for _, test := range testsIn(t, dir) {
			known[testName(dir, test.Name.Name)] = true
		}
	}
	var b strings.Builder
	b.WriteString("| Lockkeeper | Curator | kazoo | go-zookeeper |\n| --- | --- | --- | --- |\n")
	for _, r := range recipes {
		fmt.Fprintf(&b, "| %s |", r.name)
		for i, c := range []interop{r.curator, r.kazoo, r.goZK} {
			client := []string{"Curator", "kazoo", "go-zookeeper"}[i]
			if c.result == "" || (len(c.tests) == 0) == (c.reason == "") {
				t.Errorf("%s and %s: %+v; want a result, and either tests or a reason", r.name, client, c)
			}
			for _, test := range c.tests {
				if !known[test] {
					t.Errorf("%s and %s: test %q does not exist", r.name, client, test)
				}
			}
			b.WriteString(" " + c.cell() + " |")
		}
		b.WriteString("\n")
	}
	checkTable(t, "../docs/reference/zookeeper-recipes.md", "TestRecipes", recipesBegin, recipesEnd, b.String())
}

// cell returns the text of the cell. It leaves out the usual result, which the page states above the table.
func (c *interop) cell() string {
	switch c.result {
	case noEquivalent:
		return c.reason
	case notCompatible:
		return c.result + ": " + c.reason
	case exclusive:
		return c.clientRecipe
	}
	return c.clientRecipe + ": " + c.result
}
