//go:build linux

package failover

import (
	"encoding/json"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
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
	c.pid = d.pid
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
	return func(c *contender) { c.row.startDriver(c.name, c.role.nice(commandLine), c.environment()).serve(c, "") }
}

// sharedJVM runs all contenders of a row in one process, because a JVM takes long to start.
func sharedJVM(commandLine []string) func(*contender) {
	return func(c *contender) {
		if c.row.jvm == nil {
			c.row.jvm = c.row.startDriver("Java", holder.nice(commandLine), nil)
		}
		c.row.jvm.serve(c, c.endpoints)
	}
}
