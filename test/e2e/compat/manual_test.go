//go:build linux

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// TestReleasedManualWorks runs blocks of the last release's manual with the libraries and test helpers of this version, at
// members of both versions. The sidecar has the version of its member.
func TestReleasedManualWorks(t *testing.T) {
	t.Parallel()
	r := buildtest.Release(t)
	p := newProject(t, filepath.Join(r.Tree, "docs"))
	for version, binary := range map[string]string{"released members": r.Binary, "current members": clustertest.Binary(t)} {
		t.Run("tests with "+version, func(t *testing.T) { p.runTests(t, binary) })
		t.Run("recipes with "+version, func(t *testing.T) { p.runRecipes(t, binary) })
	}
}

// A project is the directory of a user who has followed a manual, and has then installed this version's libraries.
type project struct {
	docs   string // the manual's directory
	dir    string
	python string
}

func newProject(t *testing.T, docs string) project {
	t.Helper()
	p := project{docs: docs, dir: t.TempDir(), python: childtest.Python(t)}
	drivertest.TypeScript(t, "") // builds the client
	client, err := filepath.Abs(filepath.Join(sourceTree, "clients", "typescript"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(p.dir, os.DirFS(filepath.Join(client, "test", "project"))); err != nil { // it pins Jest and Vitest
		t.Fatal(err)
	}
	tarball := strings.TrimSpace(p.run(t, nil, "npm", "pack", "--silent", "--ignore-scripts", client))
	p.run(t, nil, "npm", "install", "--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund", "./"+tarball)
	return p
}

// runTests runs the tests of testing.md, whose helpers start the binary.
func (p project) runTests(t *testing.T, binary string) {
	t.Helper()
	files := map[string]string{}
	namedBlock := regexp.MustCompile("(?s)```(?:python\n#|js\n//) (\\S+)\n(.*?)```")
	for _, block := range namedBlock.FindAllStringSubmatch(p.page(t, "testing.md"), -1) {
		files[block[1]] = block[2]
	}
	// For Vitest, the page shows only the lines that replace the imports.
	files["orders.test.mjs"] += regexp.MustCompile(`(?m)^const .* = require.*\n`).ReplaceAllString(files["orders.test.js"], "")
	for name, text := range files {
		p.write(t, name, text)
	}
	for _, test := range []struct {
		command []string
		prints  string
	}{
		{[]string{p.python, "-m", "pytest", "-p", "pytest_lockkeeper", "test_orders.py"}, "2 passed"},
		{[]string{p.python, "check_orders.py"}, "orders/42 is ours"},
		{[]string{"node_modules/.bin/jest", "--json", "--testTimeout=60000", "orders.test.js"}, `"numPassedTests":2`},
		{
			[]string{"node_modules/.bin/vitest", "run", "--reporter=json", "--testTimeout=60000", "--hookTimeout=60000", "orders.test.mjs"},
			`"numPassedTests":2`,
		},
		{[]string{"node", "--test", "--test-reporter=tap", "node.test.mjs"}, "# pass 1"},
	} {
		if out := p.run(t, []string{"LOCKKEEPER_BINARY=" + binary}, test.command...); !strings.Contains(out, test.prints) {
			t.Errorf("%v does not print %s:\n%s", test.command, test.prints, out)
		}
	}
}

// runRecipes runs the first recipe of each guide at a member of the binary. Each must do its steps, and free its lock.
func (p project) runRecipes(t *testing.T, binary string) {
	t.Helper()
	c := clustertest.Start(t, 1, clustertest.Options{Binary: binary})
	m := c.Members[0]
	sidecar := startSidecar(t, binary, "--app-pid-file", filepath.Join(p.dir, "app.pid"), "--ttl", "1m", "--endpoints", m.URL())
	addresses := strings.NewReplacer("127.0.0.1:7070", m.HTTP, "127.0.0.1:7071", sidecar, "127.0.0.1:2181", m.ZooKeeper)
	save := func(page, language, name string) string {
		_, rest, _ := strings.Cut(p.page(t, page), "```"+language+"\n")
		recipe, _, _ := strings.Cut(rest, "```")
		return p.write(t, name, addresses.Replace(recipe))
	}
	goProgram := filepath.Join(p.dir, "orders")
	if err := buildtest.Run(sourceTree, "go", "build", noDebugInfo, "-o", goProgram, save("sdk.md", "go", "main.go")); err != nil {
		t.Fatal(err)
	}
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for guide, command := range map[string][]string{
		"Go":         {goProgram},
		"Python":     {p.python, save("python.md", "python", "orders.py")},
		"TypeScript": {"node", save("typescript.md", "ts", "orders.mjs")},
		"Java":       drivertest.Java(t, save("java.md", "java", "Orders.java"), drivertest.QuietJava...),
		"sidecar":    {"setsid", "--wait", p.python, save("sidecar.md", "python", "app.py")},
	} {
		if out := p.run(t, []string{"LOCKKEEPER_ENDPOINTS=" + m.URL()}, command...); strings.Count(out, "shipping") != 3 {
			t.Errorf("the recipe for %s prints this; want three steps:\n%s", guide, out)
		}
		if queue, err := client.Queue(t.Context(), "orders/42"); err != nil || queue.State != "free" {
			t.Fatalf("after the recipe for %s, the lock is %q, %v; want it free", guide, queue.State, err)
		}
	}
}

func (p project) page(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(p.docs, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// write saves a file in the project, and returns its path.
func (p project) write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(p.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// run runs a command in the project, with additional environment variables, and returns its standard output.
func (p project) run(t *testing.T, env []string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = p.dir, append(os.Environ(), env...), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, out)
	}
	return string(out)
}
