//go:build linux

package spring

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// manualCode returns the first code block in a language from a section of docs/java.md.
func manualCode(heading, language string) (string, error) {
	page, err := os.ReadFile("../../docs/java.md")
	if err != nil {
		return "", err
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, code, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		return "", fmt.Errorf("the section %q of docs/java.md has no %s code", heading, language)
	}
	code, _, _ = strings.Cut(code, "```")
	return code, nil
}

// newProject creates a Maven project outside the checkout from a directory in testdata. Its files are templates,
// whose function code is manualCode. The replacements are pairs of an old and a new text.
func newProject(t *testing.T, name string, replacements ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	templates := os.DirFS(filepath.Join("testdata", name))
	must(t, fs.WalkDir(templates, ".", func(path string, entry fs.DirEntry, err error) error {
		must(t, err)
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(dir, path), 0o755)
		}
		file, err := template.New(entry.Name()).Funcs(template.FuncMap{"code": manualCode}).ParseFS(templates, path)
		must(t, err)
		var text strings.Builder
		must(t, file.Execute(&text, nil))
		return os.WriteFile(filepath.Join(dir, path), []byte(strings.NewReplacer(replacements...).Replace(text.String())), 0o644)
	}))
	return dir
}

// testManualJUnit runs the manual's test in a project that has neither Spring nor ShedLock.
func testManualJUnit(t *testing.T, w *workspace) {
	t.Parallel()
	output := w.maven(t, newProject(t, "junit"), "mvn test")
	if !strings.Contains(output, "Tests run: 1, Failures: 0, Errors: 0, Skipped: 0") {
		t.Errorf("Maven has not run the test:\n%s", output)
	}
}

// testManualCode follows the steps of testdata/boot's Manual.java, as a REST client and an operator.
func testManualCode(t *testing.T, w *workspace) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	client := cluster.Client(clustertest.ClientOptions{})
	defer client.Close()
	connecting, err := manualCode("Connecting", "java")
	must(t, err)
	members := regexp.MustCompile(`connectString\(".*"\)`).FindString(connecting)
	if members == "" {
		t.Fatal("the manual has no connectString to replace")
	}
	dir := newProject(t, "boot", members, fmt.Sprintf("connectString(%q)", cluster.Members[0].ZooKeeper),
		"15_000", "40_000", // the session must outlast a stall of the machine
		"0 0 3 * * *", "-") // only the program calls the job
	w.maven(t, dir, "mvn package")
	program := startJar(t, "the manual's code", "java", filepath.Join(dir, "target", "manual.jar"))

	holder := func(name string) (entry clustertest.QueueEntry) {
		t.Helper()
		clustertest.Eventually(t, clustertest.WaitTimeout, name+" has a holder", func() bool {
			queue, err := client.Queue(t.Context(), name)
			must(t, err)
			if queue.Holder != nil {
				entry = *queue.Holder
			}
			return queue.Holder != nil
		})
		return entry
	}
	wantToken := func(name, activity string) {
		t.Helper()
		if got, want := program.WaitFor(t, activity+` with token (\d+)\n`), fmt.Sprint(holder(name).Token); got != want {
			t.Errorf("the program has the token %s for %s; the member reports %s", got, name, want)
		}
	}
	// join queues a REST client, and checks how many others are ahead of it.
	join := func(name string, ahead int) clustertest.Hold {
		t.Helper()
		hold, err := client.Enqueue(t.Context(), name, clustertest.Acquire{TTL: time.Hour})
		must(t, err)
		if hold.Position != ahead {
			t.Fatalf("a REST client has %d others ahead of it for %s; want %d", hold.Position, name, ahead)
		}
		return hold
	}

	t.Log("Holds")
	wantToken("orders/42", "shipping")
	program.PressEnter()
	wantToken("export", "exporting")
	cluster.MustRun(t, "release", "export", "--force")
	program.WaitFor(t, "the export was interrupted")
	program.PressEnter()
	wantToken("stock/42", "reserving")
	program.PressEnter()

	t.Log("ShedLock")
	wantToken("report", "reporting")
	program.PressEnter()
	if next := program.WaitFor(t, "reporting|called the job twice"); next == "reporting" {
		t.Fatal("the job has run again within its lockAtLeastFor")
	}
	output := cluster.Run(t, "once", "report", "--gap", "5m", "--", "echo", "cron has run")
	if strings.Contains(output.Out, "cron has run") || output.Code != 0 {
		t.Errorf("lockkeeper once: %+v; want it to skip the job", output)
	}
	program.PressEnter()

	t.Log("Spring Integration's default roots")
	program.WaitFor(t, "locked with the default root")
	holder("SpringIntegration-LockRegistry/orders/42")
	holder("spring-integration/leader/scheduler")
	must(t, client.CloseSession(t.Context(), join("orders/42", 0).Session))
	program.PressEnter()

	t.Log("Spring Integration with the root /")
	program.WaitFor(t, "locked with the root /, and a hold is refused")
	join("orders/42", 1)
	events := func(name string) func() bool {
		return func() bool { return strings.Contains(program.Output(), "event "+name) }
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the program leads", events("OnGrantedEvent"))
	session := holder("scheduler").Session
	if election := cluster.Members[0].Get(t, "/v1/elections/scheduler"); !strings.Contains(election, `"value":"app1.example.com:8080"`) {
		t.Errorf("the election is %s; want the candidate's value", election)
	}
	next := join("scheduler", 1)

	t.Log("Spring Integration notices no forced release, but a leader notices a closed session")
	cluster.MustRun(t, "release", "orders/42", "--force")
	cluster.MustRun(t, "release", "scheduler", "--force")
	program.PressEnter()
	if got := program.WaitFor(t, `(locked: .*)\n`); got != "locked: true, leader: true" {
		t.Errorf("after the forced releases, the program reports %q; the manual says that it notices neither", got)
	}
	cluster.MustRun(t, "sessions", "close", session, "--force")
	clustertest.Eventually(t, clustertest.WaitTimeout, "the program stops leading", events("OnRevokedEvent"))
	must(t, client.CloseSession(t.Context(), next.Session))
	if again := holder("scheduler"); again.Owner != "app1.example.com:8080" || again.Token <= next.Token {
		t.Errorf("the leader is %+v; want the program, with a token above %d", again, next.Token)
	}
}
