//go:build linux

package spring

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// manualCode returns the first code block in a language from a section of one of the pages docs/programs/java*.md.
func manualCode(heading, language string) (string, error) {
	paths, err := filepath.Glob("../../docs/programs/java*.md")
	if err != nil {
		return "", err
	}
	for _, path := range paths {
		page, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if _, block, found := strings.Cut(section, "```"+language+"\n"); found {
			code, _, _ := strings.Cut(block, "```")
			return code, nil
		}
	}
	return "", fmt.Errorf("docs/programs/java*.md has no section %q with %s code", heading, language)
}

// newProject creates a Maven project outside the checkout from a directory in testdata. Its files are templates,
// whose function code reads the manual. The replacements are pairs of an old and a new text.
func newProject(t *testing.T, name string, replacements ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	functions := template.FuncMap{
		"code":    manualCode,
		"replace": func(from, to, text string) string { return strings.ReplaceAll(text, from, to) },
	}
	templates := os.DirFS(filepath.Join("testdata", name))
	must(t, fs.WalkDir(templates, ".", func(path string, entry fs.DirEntry, err error) error {
		must(t, err)
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(dir, path), 0o755)
		}
		file, err := template.New(entry.Name()).Funcs(functions).ParseFS(templates, path)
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

// testManual builds testdata/boot with the manual's code, once for all its subtests.
func testManual(t *testing.T, w *workspace) {
	t.Parallel()
	dir := newProject(t, "boot", "0 0 3 * * *", "-", "0 */5 3 * * *", "* * * * * *") // only the program calls the short job
	w.maven(t, dir, "mvn package")
	jar := filepath.Join(dir, "target", "manual.jar")
	t.Run("ZooKeeper's client has its security fixes", func(t *testing.T) { testZooKeeperRelease(t, jar) })
	t.Run("locks and jobs", func(t *testing.T) { testManualCode(t, jar) })
	t.Run("only a lock outside the transaction loses no update", func(t *testing.T) { testTransactions(t, jar) })
	t.Run("TLS and a secret", func(t *testing.T) { testTLS(t, jar) })
	t.Run("SIGTERM", func(t *testing.T) { testSIGTERM(t, jar) })
	t.Run("a long job survives a rolling restart", func(t *testing.T) { testRestartInLongJob(t, jar) })
}

// testTransactions checks the results of testdata/boot's Transactions.java.
func testTransactions(t *testing.T, jar string) {
	t.Parallel()
	dir := strings.TrimPrefix(strings.Fields(exampletest.Postgres(t))[0], "host=")
	database := relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) { // JDBC cannot use a Unix socket
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, ".s.PGSQL.5432"))
	})
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	program := startJar(t, "the manual's transactions", "java", jar,
		cluster.Members[0].ZooKeeper, "jdbc:postgresql://"+database.Address+"/postgres?user=postgres&sslmode=disable")

	if got := program.WaitFor(t, `lock outside: (\d+)\n`); got != "8" {
		t.Errorf("with the manual's code, two sales leave %s of 10 items; want 8", got)
	}
	if got := program.WaitFor(t, `lock inside: (\d+)\n`); got != "9" {
		t.Errorf("with the lock inside the transaction, two sales leave %s of 10 items; want 9, after a lost update", got)
	}
	if got := program.WaitFor(t, `in a transaction: (\w+)\n`); got != "rejected" {
		t.Errorf("in its caller's transaction, the manual's code reports %q; want a rejection", got)
	}
}

// testManualCode follows the steps of testdata/boot's Manual.java, as a REST client and an operator.
func testManualCode(t *testing.T, jar string) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	client := cluster.Client(clustertest.ClientOptions{})
	defer client.Close()
	program := startJar(t, "the manual's code", "java", jar, cluster.Members[0].ZooKeeper)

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
