package main

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/doctor"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/manual"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
)

func readManual(t *testing.T) *manual.Manual {
	t.Helper()
	m, err := manual.Read(lockkeeper.Manual())
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// namedTopics returns the pages and sections that the files of a source tree name, each with one such file. It omits
// tests, tools, and the manual itself.
func namedTopics(t *testing.T, tree string) map[string]string {
	t.Helper()
	var (
		omitted = regexp.MustCompile(`^(docs|scripts|cmd/lockkeeper/internal/manual)/|^[^/]*\.md$|(^|/)(tests?|testdata)/|_test\.`)
		file    = regexp.MustCompile(`(?:(?:/usr/share/doc/lockkeeper|\bdocs)/[\w/-]+|CHANGELOG)\.md(?:#[\w-]+)?`)
		heading = regexp.MustCompile(`"([^"\n]+)" in (docs/[\w/-]+\.md)`)
		name    = regexp.MustCompile(`(?:lockkeeper manual|- alert:) (\w[\w/#.-]*)`)
		kind    = regexp.MustCompile(`\bKind += "(\w+)"`)
	)
	topics, foundKinds := map[string]string{}, false
	for _, source := range sourceFiles(t, tree) {
		if omitted.MatchString(source) || tree != sourceTree && path.Ext(source) == ".md" {
			continue // the links of a release's README lead to that release's pages
		}
		text := readSource(t, tree, source)
		if path.Base(path.Dir(source)) == "notice" { // the log, doctor and top refer to the runbook by a notice's kind
			for _, m := range kind.FindAllStringSubmatch(text, -1) {
				topics["runbook#"+m[1]], foundKinds = source, true
			}
		}
		if path.Dir(source) == openAPIDir {
			for _, topic := range openAPITopics(text) {
				topics[topic] = source
			}
		}
		for line := range strings.Lines(text) {
			if !strings.Contains(line, ".md") && !strings.Contains(line, " manual ") && !strings.Contains(line, "alert:") {
				continue // much faster than the expressions
			}
			for _, topic := range file.FindAllString(line, -1) {
				topics[topic] = source
			}
			for _, m := range heading.FindAllStringSubmatch(line, -1) {
				topics[m[2]+"#"+m[1]] = source
			}
			for _, m := range name.FindAllStringSubmatch(line, -1) {
				if m[1] != strings.ToUpper(m[1]) { // no placeholder, such as KIND
					topics[m[1]] = source
				}
			}
		}
	}
	if !foundKinds {
		t.Errorf("%s has no package notice with the kinds of notices", tree)
	}
	if len(topics) < 20 {
		t.Errorf("%s names only the topics %q", tree, topics)
	}
	return topics
}

const openAPIDir = "httpapi/openapi"

// openAPITopics returns the pages and sections that a part of the OpenAPI description links to. Its links are relative to
// the page that is generated from it.
func openAPITopics(text string) (topics []string) {
	for _, m := range regexp.MustCompile(`\]\(([\w./-]+\.md)?(#[\w-]+)?\)`).FindAllStringSubmatch(text, -1) {
		topics = append(topics, cmp.Or(m[1], "http-api-reference.md")+m[2])
	}
	return topics
}

// openTopics checks that each topic opens, and has more than headings.
func openTopics(t *testing.T, m *manual.Manual, topics map[string]string) {
	t.Helper()
	body := regexp.MustCompile(`(?m)^[^#<\n]`)
	for topic, source := range topics {
		if page, section, err := m.Find(topic); err != nil {
			t.Errorf("%s names %s: %v", source, topic, err)
		} else if !body.MatchString(page.Text) || section != nil && !body.MatchString(section.Text) {
			t.Errorf("%s names %s, which has no text", source, topic)
		}
	}
}

func TestManualHasTheTopicsThatTheProductNames(t *testing.T) {
	topics := namedTopics(t, sourceTree)
	for _, dir := range []string{openAPIDir, "deploy/monitoring"} { // the test of the releases relies on the same patterns
		if !slices.ContainsFunc(slices.Collect(maps.Values(topics)), func(source string) bool { return path.Dir(source) == dir }) {
			t.Errorf("no topic was found in %s", dir)
		}
	}
	m := readManual(t)
	for _, kind := range notice.Kinds() {
		topics["runbook#"+string(kind)] = "a notice"
		if page := m.Page(string(kind)); page != nil {
			t.Errorf("the page %s hides the notice of that name", page.Name)
		}
	}
	root := newRoot(&app{})
	for _, g := range guides {
		topics[g.page] = "the help"
		if cmd, _, err := root.Find(g.commands[:1]); err != nil || !strings.HasSuffix(cmd.Long, readMore+g.page) {
			t.Errorf("the help of %s does not name the page %s: %v", g.commands[0], g.page, err)
		}
	}
	openTopics(t, m, topics)
}

// Each page is in the binary and in the image's build context, and opens by its name and by the links of other pages.
func TestManualHasEachPage(t *testing.T) {
	m := readManual(t)
	ignore := strings.Split(readSource(t, sourceTree, ".dockerignore"), "\n")
	for _, file := range sourceFiles(t, sourceTree) {
		if path.Ext(file) != ".md" || path.Dir(file) != "." && !strings.HasPrefix(file, "docs/") {
			continue
		}
		page := m.Page(file)
		if page == nil || page.Text != readSource(t, sourceTree, file) || m.Page(page.Name) != page || page.Title == "" {
			t.Errorf("%s needs a pattern in manual.go, a title, and a name that no other page has", file)
			continue
		}
		if !slices.Contains(ignore, "!"+file) && !slices.Contains(ignore, "!"+path.Dir(file)+"/*.md") {
			t.Errorf(".dockerignore does not admit %s", file)
		}
		for _, link := range relativeLinks(page.Text) {
			link, _, _ = strings.Cut(link, "#")
			target := path.Join(path.Dir(file), link)
			if _, err := fs.ReadFile(lockkeeper.Manual(), target); err == nil && m.Page(link) != m.Page(target) {
				t.Errorf("%s has the link %s, which does not open %s; name the directory too", file, link, target)
			}
		}
	}
}

func TestPipedManualIsNeitherWrappedNorPaged(t *testing.T) {
	cmd := exec.Command("lockkeeper", "manual", "runbook")
	cmd.Env = append(os.Environ(), "PAGER=echo", "COLUMNS=40")
	if got, err := cmd.CombinedOutput(); err != nil || string(got) != readManual(t).Page("runbook").Text {
		t.Errorf("the output differs from the page, or the command has failed: %v", err)
	}
}

// checkWrapped checks that wrapped has the words of text, and that only single words and the lines that mayExceed are too wide.
func checkWrapped(t *testing.T, name, text, wrapped string, columns int, mayExceed func(manual.Line) bool) {
	t.Helper()
	if !slices.Equal(strings.Fields(text), strings.Fields(wrapped)) {
		t.Errorf("%s has other words after wrapping", name)
	}
	for line := range manual.Lines(wrapped) {
		words := strings.Fields(strings.TrimLeft(line.Text, " -*>|.0123456789"))
		if terminal.TextWidth(strings.TrimSuffix(line.Text, "\n")) > columns && len(words) > 1 && !mayExceed(line) {
			t.Errorf("%s has a line of more than %d columns: %s", name, columns, line.Text)
		}
	}
}

func TestEachPageFitsATerminal(t *testing.T) {
	for _, page := range readManual(t).Pages {
		wrapped := wrapMarkdown(page.Text, 80)
		checkWrapped(t, page.Name, page.Text, wrapped, 80, func(line manual.Line) bool { return line.Code })
		for line := range manual.Lines(page.Text) {
			if line.Code && !strings.Contains(wrapped, line.Text) {
				t.Errorf("%s loses a line of code: %s", page.Name, line.Text)
			}
		}
	}
	reference, err := manualText([]string{"cli-reference"}, false, 80)
	if err != nil {
		t.Fatal(err)
	}
	checkWrapped(t, "the command reference", readManual(t).Page("cli-reference").Text, reference, 80, isExample)
}

// isExample reports whether a line of a help text is an indented command.
func isExample(line manual.Line) bool {
	return regexp.MustCompile(`^(\t|  (\S+ )*\S*lockkeeper )`).MatchString(line.Text)
}

func TestEachHelpFitsATerminal(t *testing.T) {
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		var help strings.Builder
		cmd.SetOut(&help)
		if err := cmd.Help(); err != nil {
			t.Fatal(err)
		}
		for _, columns := range []int{60, 80} {
			wrapped := terminal.WrapHelp(help.String(), columns)
			checkWrapped(t, cmd.CommandPath(), help.String(), wrapped, columns, isExample)
			if !strings.Contains(wrapped, cmd.Example) {
				t.Errorf("wrapping changes the examples of %s:\n%s", cmd.CommandPath(), wrapped)
			}
		}
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(newRoot(&app{}))
}

func TestManualEndsQuietlyAtAClosedPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	defer w.Close()
	for _, args := range [][]string{{"manual"}, {"manual", "runbook"}} {
		var stderr strings.Builder
		cmd := exec.Command("lockkeeper", args...) // TestMain provides it
		cmd.Stdout, cmd.Stderr = w, &stderr
		if err := cmd.Run(); err != nil || stderr.Len() > 0 {
			t.Errorf("%q: %v, %q; want exit code 0 and no message", args, err, &stderr)
		}
	}
}

func TestDoctorRefersToTheManual(t *testing.T) {
	healthy := doctor.Finding{Check: "certificate", Level: doctor.LevelOK}
	failed := doctor.Finding{Check: "job_failed", Level: doctor.LevelNote}
	problem := doctor.Finding{Check: "quorum", Level: doctor.LevelProblem}
	for want, found := range map[string][]doctor.Finding{
		"":                                       {healthy, {Check: "listeners", Level: doctor.LevelNote}},
		"Read more: lockkeeper manual runbook\n": {problem, problem},
		"Read more: lockkeeper manual runbook#job_failed\n": {failed, healthy, failed},
	} {
		var out strings.Builder
		err := printFindings(&out, found)
		if _, got, _ := strings.Cut(out.String(), "\n\n"); err != nil || got != want {
			t.Errorf("doctor printed %q, %v; want %q after the table", &out, err, want)
		}
	}
}
