//go:build linux

package compat

import (
	"bufio"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// A library is the client for Python, TypeScript or Java of one source tree.
type library struct {
	names   []string            // one line for each public name, and for each property of it that callers rely on
	drivers map[string][]string // the command lines of its drivers of the conformance suite, by name
}

// TestReleasedLibraries checks that this version's clients for Python, TypeScript and Java have all public names of
// the released ones, and that the released ones work with a member of this version.
func TestReleasedLibraries(t *testing.T) {
	t.Parallel()
	r := buildtest.Release(t)
	drivers := map[string][]string{}
	for language, build := range map[string]func(*testing.T, string) library{
		"Python": buildPython, "TypeScript": buildTypeScript, "Java": buildJava,
	} {
		old, now := build(t, r.Tree), build(t, sourceTree)
		if len(old.names) < 25 {
			t.Errorf("the released client for %s has the names %q; want more", language, old.names)
		}
		for _, name := range old.names {
			if !slices.Contains(now.names, name) {
				t.Errorf("the client for %s no longer has this: %s", language, name)
			}
		}
		maps.Copy(drivers, old.drivers)
	}
	checkDrivers(t, drivers)
}

func buildPython(t *testing.T, tree string) library {
	t.Helper()
	dir := filepath.Join(tree, "clients", "python")
	python := []string{"env", "PYTHONPATH=" + filepath.Join(dir, "src"), childtest.Python(t), "-B"}
	driver := slices.Concat(python, []string{filepath.Join(dir, "tests", "driver.py")})
	return library{
		names: outputLines(t, slices.Concat(python, []string{"testdata/names.py"})...),
		drivers: map[string][]string{
			"python": slices.Concat(driver, []string{"sync"}), "asyncio": slices.Concat(driver, []string{"asyncio"}),
		},
	}
}

// buildTypeScript compiles a copy of the client with the packages of this version.
func buildTypeScript(t *testing.T, tree string) library {
	t.Helper()
	drivertest.TypeScript(t, "")
	dir, source := t.TempDir(), filepath.Join(tree, "clients", "typescript")
	packages, err := filepath.Abs(filepath.Join(sourceTree, "clients", "typescript", "node_modules"))
	if err = errors.Join(err, os.Symlink(packages, filepath.Join(dir, "node_modules"))); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"src", "package.json", "tsconfig.json", "test/driver.js"} {
		outputLines(t, "cp", "-R", filepath.Join(source, name), dir)
	}
	return library{
		names:   outputLines(t, "node", "testdata/names.cjs", dir),
		drivers: map[string][]string{"typescript": {"node", filepath.Join(dir, "driver.js")}},
	}
}

func buildJava(t *testing.T, tree string) library {
	t.Helper()
	skiptest.RequirePrograms(t, "java", "javac", "javap", "mvn")
	const quickStart = "-XX:TieredStopAtLevel=1"
	pom, err := os.ReadFile(filepath.Join(tree, "clients", "java", "pom.xml"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	classPath := zktest.MavenClassPath(t, "lockkeeper-client", pom) + ":" + dir
	sources, _ := filepath.Glob(filepath.Join(tree, "clients/java/src/main/java/io/github/lockkeeper/*.java"))
	outputLines(t, append([]string{"javac", "-J" + quickStart, "-nowarn", "-cp", classPath, "-d", dir, "testdata/Driver.java"}, sources...)...)
	classes, _ := filepath.Glob(filepath.Join(dir, "io/github/lockkeeper/*.class"))
	var names []string
	class := ""
	for _, line := range outputLines(t, append([]string{"javap", "-J" + quickStart, "-protected"}, classes...)...) {
		if strings.HasSuffix(line, "{") {
			var interfaces string
			class, interfaces, _ = strings.Cut(strings.TrimSuffix(line, " {"), " implements ")
			line = ""
			if strings.HasPrefix(class, "public ") && interfaces != "" {
				for name := range strings.SplitSeq(interfaces, ",") { // a class may gain interfaces
					names = append(names, class+" implements "+strings.TrimSpace(name))
				}
			}
		}
		if strings.HasPrefix(class, "public ") && (line == "" || strings.HasSuffix(line, ";")) {
			names = append(names, class+line)
		}
	}
	return library{names, map[string][]string{"java": {"java", quickStart, "-Dzookeeper.sasl.client=false", "-cp", classPath, "Driver"}}}
}

// outputLines runs a command, and returns the lines of its standard output.
func outputLines(t *testing.T, command ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command[0], err, out)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// checkDrivers lets each client hold one lock and wait for another, across a restart of the member and for longer than
// its TTL. The client must then get the second lock, and notice a forced release of the first.
func checkDrivers(t *testing.T, commands map[string][]string) {
	t.Helper()
	const ttl = 30 * time.Second
	const holding, waiting = 2, 3 // the ids of commands
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	forceRelease := func(name string) {
		t.Helper()
		if err := client.Do(t.Context(), http.MethodPost, "/v1/locks/"+name+"/release", fields{"force": true}, 0, new(any)); err != nil {
			t.Fatal(err)
		}
	}
	var drivers []*driver
	for name, command := range commands {
		if _, err := client.Acquire(t.Context(), name+"/taken", clustertest.Acquire{TTL: sessionTTL}); err != nil {
			t.Fatal(err)
		}
		d := startDriver(t, name, command, "LOCKKEEPER_ENDPOINTS="+m.URL(), "ZOOKEEPER="+m.ZooKeeper)
		d.call(t, drivertest.Command{ID: 1, Do: "connect", TTLMS: ttl.Milliseconds()}, "done")
		d.call(t, drivertest.Command{ID: holding, Do: "lock", Name: name + "/held"}, "held")
		d.send(t, drivertest.Command{ID: waiting, Do: "lock", Name: name + "/taken"})
		clustertest.Eventually(t, clustertest.WaitTimeout, name+" waits", func() bool {
			return strings.Contains(m.Get(t, "/v1/locks/"+name+"/taken"), `"contenders":2`)
		})
		drivers = append(drivers, d)
	}

	m.Kill(t)
	m.Restart(t)
	c.WaitReady(t, m)
	clustertest.Sleep(t, ttl+2*time.Second) // only keepalives keep the sessions for so long

	for _, d := range drivers {
		forceRelease(d.name + "/taken")
		d.expect(t, waiting, "held")
		forceRelease(d.name + "/held")
		d.expect(t, holding, "lost")
		d.call(t, drivertest.Command{ID: 4, Do: "release", Target: waiting}, "done")
		if _, err := client.Acquire(t.Context(), d.name+"/taken", clustertest.Acquire{}); err != nil {
			t.Errorf("acquire the lock that %s has released: %v", d.name, err)
		}
		if d.name == "java" { // it has only locks
			continue
		}
		d.call(t, drivertest.Command{ID: 5, Do: "lock_all", Names: []string{d.name + "/a", d.name + "/b"}}, "held")
		d.call(t, drivertest.Command{ID: 6, Do: "semaphore", Name: d.name + "/pool", Limit: 2, Permits: 1}, "held")
		d.call(t, drivertest.Command{ID: 7, Do: "lead", Name: d.name + "/election", Value: "a1"}, "held")
		d.call(t, drivertest.Command{ID: 8, Do: "leader", Name: d.name + "/election"}, "done")
		d.call(t, drivertest.Command{ID: 9, Do: "once", Name: d.name + "/job", GapMS: time.Hour.Milliseconds()}, "held")
	}
}

// A driver is a running driver of the conformance suite, whose README describes the commands and events.
type driver struct {
	name   string
	input  *os.File
	output *os.File
	events *bufio.Reader
}

func startDriver(t *testing.T, name string, command []string, env ...string) *driver {
	t.Helper()
	stdin, input, inErr := os.Pipe()
	output, stdout, outErr := os.Pipe()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := errors.Join(inErr, outErr, cmd.Start(), stdin.Close(), stdout.Close()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(cmd.Wait(), input.Close(), output.Close()) }) // the test's context has killed it
	return &driver{name: name, input: input, output: output, events: bufio.NewReader(output)}
}

func (d *driver) send(t *testing.T, c drivertest.Command) {
	t.Helper()
	if _, err := d.input.WriteString(c.String() + "\n"); err != nil {
		t.Fatal(err)
	}
}

// expect fails the test unless the next event is of this kind, and belongs to the command with this id.
func (d *driver) expect(t *testing.T, id int, kind string) {
	t.Helper()
	if err := d.output.SetReadDeadline(time.Now().Add(clustertest.WaitTimeout)); err != nil {
		t.Fatal(err)
	}
	var event drivertest.Event
	line, err := d.events.ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &event) != nil || event.ID != id || event.Event != kind {
		t.Fatalf("the client %s reports %q, %v; want %s for command %d", d.name, line, err, kind, id)
	}
}

func (d *driver) call(t *testing.T, c drivertest.Command, kind string) {
	t.Helper()
	d.send(t, c)
	d.expect(t, c.ID, kind)
}
