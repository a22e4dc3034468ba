package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// A guideHandler is the block under "In a request handler" of a library's guide. A template in testdata/handlers makes
// it a program, which gets the member's HTTP and ZooKeeper addresses as arguments. The program serves the handler on
// 127.0.0.1, and prints its port.
type guideHandler struct {
	name     string
	guide    string // in docs
	source   string // the program's file; its template has the suffix .tmpl
	old, new string // an edit of the block, if old is not empty

	// build compiles or installs what the program needs, and returns its command line. root is the checkout.
	build func(ctx context.Context, root, source string) ([]string, error)
}

var guideHandlers = []guideHandler{
	{name: "Go", guide: "sdk.md", source: "main.go", build: buildGoHandler},
	{name: "Python", guide: "python.md", source: "handler.py", build: buildPythonHandler},
	{
		name: "TypeScript", guide: "typescript.md", source: "handler.mjs", build: buildNodeHandler,
		old: ".listen(8080)", new: `.listen(0, "127.0.0.1", printPort)`,
	},
	{name: "Java", guide: "java.md", source: "Handler.java", build: buildJavaHandler},
	{
		name: "control: Go with the request's context", guide: "sdk.md", source: "main.go", build: buildGoHandler,
		old: "context.WithoutCancel(r.Context())", new: "r.Context()",
	},
}

var handlerBlock = regexp.MustCompile("(?s)\n## In a request handler\n.*?```\\w+\n(.*?)\n```")

// install writes the program to dir, builds it, and returns its command line.
func (h *guideHandler) install(ctx context.Context, root, dir string) ([]string, error) {
	guide, err := os.ReadFile(filepath.Join(root, "docs", "programs", h.guide))
	if err != nil {
		return nil, err
	}
	found := handlerBlock.FindStringSubmatch(string(guide))
	if found == nil {
		return nil, fmt.Errorf(`docs/%s has no block under "In a request handler"`, h.guide)
	}
	if !strings.Contains(found[1], h.old) {
		return nil, fmt.Errorf("the handler in docs/%s does not contain %q; change its entry in guideHandlers", h.guide, h.old)
	}
	template, err := os.ReadFile(filepath.Join(root, "test", "bench", "testdata", "handlers", h.source+".tmpl"))
	if err != nil {
		return nil, err
	}
	text := strings.NewReplacer(
		"{{block}}", strings.Replace(found[1], h.old, h.new, 1),
		"{{stepMs}}", strconv.FormatInt(handlerStep.Milliseconds(), 10),
	).Replace(string(template))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	source := filepath.Join(dir, h.source)
	if err := os.WriteFile(source, []byte(text), 0o600); err != nil {
		return nil, err
	}
	return h.build(ctx, root, source)
}

func buildGoHandler(ctx context.Context, root, source string) ([]string, error) {
	binary := filepath.Join(filepath.Dir(source), "handler")
	_, err := commandOutput(ctx, "go", "build", "-C", root, "-o", binary, source)
	return []string{binary}, err
}

func buildPythonHandler(ctx context.Context, root, source string) ([]string, error) {
	python, err := commandOutput(ctx, filepath.Join(root, "scripts", "python-env.sh"))
	return []string{python, source}, err
}

func buildNodeHandler(ctx context.Context, root, source string) ([]string, error) {
	packages := filepath.Join(root, "test", "bench", "testdata", "node")
	if _, err := commandOutput(ctx, filepath.Join(root, "clients", "typescript", "setup.sh"), packages); err != nil {
		return nil, err
	}
	err := os.Symlink(filepath.Join(packages, "node_modules"), filepath.Join(filepath.Dir(source), "node_modules"))
	return []string{"node", source}, err
}

func buildJavaHandler(ctx context.Context, root, source string) ([]string, error) {
	jars, err := classPath()
	if err != nil {
		return nil, err
	}
	dir, library := filepath.Dir(source), filepath.Join(root, "clients", "java", "src", "main", "java")
	_, err = commandOutput(ctx, "javac", "-proc:none", "-nowarn", "-cp", jars, "-sourcepath", library, "-d", dir, source)
	return []string{"java", "-Dzookeeper.sasl.client=false", "-cp", dir + ":" + jars, "Handler"}, err
}
