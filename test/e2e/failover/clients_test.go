//go:build linux

package failover

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// A client is a kind of program that takes locks.
type client struct {
	name      string
	roles     []role
	zooKeeper bool
	often     bool             // its holders renew every tenth of the TTL, not every third
	prepare   func(*contender) // sets begin and believes. The client does not connect yet
}

func installClients(t *testing.T) []client {
	all := []role{holder, waiter, newcomer, deposed}
	return []client{
		{name: "Go", roles: append(all, observer), prepare: ownDriver(drivertest.Go(t))},
		{name: "lock", roles: all, often: true, prepare: prepareLock},
		{name: "once", roles: []role{holder, newcomer, deposed}, often: true, prepare: prepareOnce}, // it never waits
		{name: "Python", roles: all, prepare: ownDriver(drivertest.Python(t, "sync"))},
		{name: "TypeScript", roles: all, prepare: ownDriver(drivertest.TypeScript(t, "clients/typescript"))},
		{name: "Java", roles: all, often: true, zooKeeper: true, prepare: sharedJVM(drivertest.Java(t, "testdata/Driver.java"))},
		{name: "sidecar", roles: all, often: true, prepare: prepareSidecar},
	}
}

// A role is the part of a client in a row.
type role string

const (
	holder   role = "holder"   // must keep its lock
	waiter   role = "waiter"   // must keep its place
	newcomer role = "newcomer" // starts during the fault, and must get a free lock
	deposed  role = "deposed"  // holds a lock that is released by force during the fault, and must notice that
	observer role = "observer" // has no session, and must notice an election's new leader
)

// A contender is a client with its own connection, and one role.
type contender struct {
	row       *row
	client    client
	way       way
	role      role
	name      string // of its lock, and its label in the log
	endpoints string
	pid       int // of the process that connects; set by begin at the latest

	begin    func()      // starts to acquire the lock, and does not wait for it
	believes func() bool // asks the program whether it has the lock now

	queued    int64     // its token before the fault
	rivalSeen time.Time // when the test first saw that the next waiter has the lock
	checked   bool      // the check for two holders is over

	mu    sync.Mutex
	state state
}

// A state is the progress of a contender.
type state struct {
	begun    time.Time // of a newcomer
	observes bool      // an observer has seen the first leader
	granted  time.Time // zero: not yet. For an observer: when it saw the second leader
	token    int64
	ended    string // why its call or hold has ended; empty: it has not
}

func (c *contender) now() state {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

func (c *contender) update(change func(*state)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.state)
}

func (c *contender) grant(token int64) {
	c.update(func(s *state) { s.granted, s.token = time.Now(), token })
}

func (c *contender) end(why any) { c.update(func(s *state) { s.ended = fmt.Sprint(why) }) }

func (c *contender) environment() []string {
	return []string{"LOCKKEEPER_ENDPOINTS=" + c.endpoints, "LOCKKEEPER_CA_FILE=" + c.row.caFile}
}

func prepareLock(c *contender) {
	flags := []string{"lock", c.name}
	if lookup := c.row.lookupTime(); lookup > 0 { // the default leaves no time after the lookup
		flags = append(flags, "--timeout", (lookup + 2*newcomerLimit).String())
	}
	prepareCommand(c, flags...)
}

// prepareOnce uses the flags of the cron job in docs/programs/jobs.md.
func prepareOnce(c *contender) { prepareCommand(c, "once", c.name, "--gap", "12h", "--timeout", "30s") }

// prepareCommand runs a job under a lock. The contender believes in its lock for as long as the job's process lives.
func prepareCommand(c *contender, flags ...string) {
	job := []string{"--", "sh", "-c", "echo $LOCKKEEPER_TOKEN $$; exec sleep 1000"}
	command := slices.Concat([]string{clustertest.Binary(c.row.t)}, flags, job)
	var pid int // set before the grant
	c.begin = func() {
		p, err := c.row.startProgram(c.name, clientGroup, c.role.nice(command), c.environment(), func(line string) {
			var token int64
			if _, err := fmt.Sscan(line, &token, &pid); err == nil {
				c.grant(token)
			}
		})
		if err != nil {
			c.end(err)
			return
		}
		c.pid = p.pid
		c.row.background.Go(func() {
			<-p.exited
			c.end("the command has exited")
		})
	}
	c.believes = func() bool {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return err == nil && !bytes.Contains(status, []byte("State:\tZ"))
	}
}

// prepareSidecar makes the test the application of a sidecar, which starts together with it.
func prepareSidecar(c *contender) {
	r := c.row
	listen := fmt.Sprintf("127.0.0.1:%d", 8000+len(r.contenders))
	command := []string{clustertest.Binary(r.t), "sidecar", "--listen", listen, "--app-always"}
	app := r.cluster.Client(clustertest.ClientOptions{Endpoints: []string{"http://" + listen}, NoRetry: true})
	r.t.Cleanup(app.Close)
	type sidecarState struct {
		App   struct{ Present bool }
		Holds []struct{ Name, State string }
	}
	read := func() (s sidecarState, err error) {
		err = app.Do(r.t.Context(), http.MethodGet, "/state", nil, 0, &s)
		return s, err
	}
	c.begin = func() {
		p, err := r.startProgram(c.name, clientGroup, c.role.nice(command), c.environment(), func(string) {})
		if err != nil {
			c.end(err)
			return
		}
		c.pid = p.pid
		r.background.Go(func() {
			clustertest.PollEvery(r.t.Context(), 50*time.Millisecond, func() bool {
				s, _ := read() // it fails until the sidecar listens
				return s.App.Present
			})
			hold, err := app.Request(r.t.Context(), http.MethodPost, "/v1/locks/"+c.name+"/acquire", map[string]any{"wait": "10m"}, 10*time.Minute)
			r.log.add(c.name, "the application's acquire returns: %v, %v", hold, err)
			if err != nil {
				c.end(err)
				return
			}
			c.grant(hold.Token)
		})
	}
	c.believes = func() bool {
		s, err := read()
		r.log.add(c.name, "/state has the holds %v, %v", s.Holds, err)
		return len(s.Holds) > 0 && (s.Holds[0].State == "held" || s.Holds[0].State == "jeopardy")
	}
}
