//go:build linux

package failover

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/drivertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
	"github.com/lockkeeper/lockkeeper/zkapi/zktest"
)

// A driver is a running driver of a library.
type driver struct {
	*program

	mu       sync.Mutex
	handlers []func(drivertest.Event) // by id - 1
}

// A command is a command of the drivers' protocol. Only the Java driver gets endpoints: it has a client for each lock.
type command struct {
	drivertest.Command
	Endpoints string `json:"endpoints,omitempty"`
}

// startDriver starts a driver, and waits until it accepts commands.
func (r *row) startDriver(label string, commandLine, env []string) *driver {
	d := &driver{}
	p, err := r.startProgram(label, clientGroup, commandLine, env, func(line string) {
		var e drivertest.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			r.t.Errorf("%s: the line %q is no event", label, line)
			return
		}
		d.mu.Lock()
		handle := d.handlers[e.ID-1]
		d.mu.Unlock()
		handle(e)
	})
	r.require(err)
	d.program = p
	if !d.succeeds(drivertest.Command{Do: "connect", TTLMS: ttl.Milliseconds()}) {
		r.t.Fatalf("%s does not start:\n%s", label, r.log.tail(label))
	}
	return d
}

func (d *driver) send(c command, handle func(drivertest.Event)) (id int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.handlers = append(d.handlers, handle)
	c.ID = len(d.handlers)
	_ = json.NewEncoder(d.input).Encode(c) // if the driver has exited, its events are missing
	return c.ID
}

// succeeds sends a command that has one event, and reports whether that is "done".
func (d *driver) succeeds(c drivertest.Command) bool {
	answer := make(chan drivertest.Event, 1)
	d.send(command{Command: c}, func(e drivertest.Event) { answer <- e })
	select {
	case e := <-answer:
		return e.Event == "done"
	case <-d.exited:
	case <-time.After(clustertest.WaitTimeout):
	}
	return false
}

// serve makes the driver act for a contender.
func (d *driver) serve(c *contender, endpoints string) {
	first := command{drivertest.Command{Do: "lock", Name: c.name}, endpoints}
	if c.role == observer {
		first.Do, first.Name = "observe", electionName
	}
	var id int
	c.begin = func() {
		id = d.send(first, func(e drivertest.Event) {
			switch {
			case e.Event == "held", e.Leader.Value == secondLeader:
				c.grant(e.Token)
			case e.Leader.Value == firstLeader:
				c.update(func(s *state) { s.observes = true })
			case e.Event != "leadership":
				c.end(e)
			}
		})
	}
	c.believes = func() bool { return d.succeeds(drivertest.Command{Do: "check", Target: id}) }
}

// ownDriver gives each contender a process. Clients in one process would share their resolver, and so help or hinder each other.
func ownDriver(commandLine []string) func(*contender) {
	return func(c *contender) { c.row.startDriver(c.name, commandLine, c.environment()).serve(c, "") }
}

// sharedJVM runs all contenders of a row in one process, because a JVM takes long to start.
func sharedJVM(commandLine []string) func(*contender) {
	return func(c *contender) {
		if c.row.jvm == nil {
			c.row.jvm = c.row.startDriver("Java", commandLine, nil)
		}
		c.row.jvm.serve(c, c.endpoints)
	}
}

// compileJava compiles the Java library and its driver, and returns the driver's command line.
func compileJava(t *testing.T) []string {
	skiptest.RequirePrograms(t, "java", "javac", "mvn")
	const library = drivertest.Repository + "/clients/java"
	pom, err := os.ReadFile(library + "/pom.xml")
	if err != nil {
		t.Fatal(err)
	}
	const profile = "<id>check</id>" // it has a logger
	withLogger := strings.Replace(string(pom), profile, profile+"<activation><activeByDefault>true</activeByDefault></activation>", 1)
	dir := t.TempDir()
	classPath := dir + ":" + zktest.MavenClassPath(t, "java-library", []byte(withLogger))
	sources, _ := filepath.Glob(library + "/src/main/java/io/github/lockkeeper/*.java") // the pattern is valid
	flags := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-nowarn", "-cp", classPath, "-d", dir}
	sources = append(sources, "testdata/Driver.java")
	if out, err := exec.CommandContext(t.Context(), "javac", append(flags, sources...)...).CombinedOutput(); err != nil {
		t.Fatalf("compile the Java driver: %v\n%s", err, out)
	}
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath, "Driver"}
}
