//go:build linux

package conformance

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/childtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/drivertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
)

// alarmDelay is the time in which a member reports a deadlock or raises a notice. Both take two checks, a second apart.
const alarmDelay = 2500 * time.Millisecond

// TestTimedHealthyProgramsRaiseNothing runs the manual's ordinary patterns side by side. They must cause no deadlock, no
// notice and no warning. A member also reports its own delays, so the test runs alone.
func TestTimedHealthyProgramsRaiseNothing(t *testing.T) {
	clients, python := installClients(t), childtest.Python(t)
	java := drivertest.Java(t, "testdata/ShedLockJob.java", drivertest.QuietJava...)
	s := newScene(t, clustertest.Start(t, 1, clustertest.Options{}), clients)
	member := s.cluster.Members[0]
	startup := len(member.Log(t))
	var wg sync.WaitGroup
	for _, pattern := range []scenario{
		{"replicas", eachClient(healthyReplicas)},
		{"threads behind sidecars", healthySidecars},
		{"a pipeline", healthyPipeline},
		{"jobs", eachClient(healthyJob)},
		{"a cron job", healthyProgram(clustertest.Binary(t), "once", "jobs/cron", "--gap", "1h", "--expect", "2h", "--", "true")},
		{"a job under ShedLock", healthyProgram(append(java, member.ZooKeeper, "jobs/shedlock")...)},
		{"a Python job that exits with 0", healthyProgram(python, "-c",
			"import sys, lockkeeper; lockkeeper.Client().once('jobs/exit', lambda hold: sys.exit(0), gap=3600, expect=7200)")},
	} {
		wg.Go(func() { s.run(pattern.name, pattern.run) })
	}
	wg.Wait()

	var alarms struct {
		Notices  []clustertest.Notice // also those that have ended
		Troubled int
	}
	s.request(http.MethodGet, "/v1/notices", nil, &alarms)
	s.request(http.MethodGet, "/v1/jobs", nil, &alarms)
	for _, n := range alarms.Notices {
		t.Errorf("the notice %s: %s", n.Kind, n.Text)
	}
	if alarms.Troubled > 0 {
		t.Errorf("troubled jobs:\n%s", s.cluster.Run(t, "jobs").Out)
	}
	for _, line := range regexp.MustCompile(`.*level=(WARN|ERROR).*`).FindAllString(member.Log(t)[startup:], -1) {
		t.Errorf("the member logs %s", line)
	}
}

// launchHealthy starts a program, which must write nothing to standard error.
func (s *scene) launchHealthy(c client) *driver {
	s.t.Helper()
	trace := newTrace(s.t, c.name)
	d := s.launch(c, trace, "LOCKKEEPER_ENDPOINTS="+s.cluster.Endpoints()[0])
	s.t.Cleanup(func() {
		if trace.logged("\n") {
			s.t.Errorf("%s has logged a warning", c.name)
		}
	})
	return d
}

func (s *scene) startHealthy(c client) *driver {
	s.t.Helper()
	d := s.launchHealthy(c)
	d.connect(longTTL).done()
	return d
}

// noDeadlockAt gives the member time to report the present waits. No listed deadlock may include the command's name.
func (s *scene) noDeadlockAt(c command) {
	s.t.Helper()
	clustertest.Sleep(s.t, alarmDelay)
	if list := s.cluster.Members[0].Get(s.t, "/v1/deadlocks?limit=100"); strings.Contains(list, c.Name) {
		s.t.Errorf("a deadlock at %s is listed", c.Name)
	}
}

// healthyReplicas lets two replicas each lead one election and stand by in the other, while one waits for the other's lock.
func healthyReplicas(s *scene, c client) {
	a, b := s.startHealthy(c), s.startHealthy(c)
	first, second, shared := election(), election(), lock()
	a.hold(first)
	b.hold(second)
	a.send(second)
	b.send(first)
	holder := b.hold(shared)
	waiter := a.send(shared)
	for _, name := range []command{first, second, shared} {
		s.await(name, 1, 1)
	}
	s.noDeadlockAt(first)
	holder.release()
	waiter.held()
	waiter.release()
}

// startSidecar starts a sidecar with these flags, and returns a scene whose requests go to it.
func (s *scene) startSidecar(flags ...string) *scene {
	s.t.Helper()
	address := fmt.Sprint("127.0.0.1:", freeport.Ports(s.t, 1)[0])
	commandLine := []string{"sh", "-c", `exec "$@" >/dev/null`, "sh", clustertest.Binary(s.t), "sidecar", "--listen", address}
	commandLine = append(commandLine, "--app-pid", fmt.Sprint(os.Getpid()), "--log-level", "warn", "--ttl", longTTL.String())
	s.launchHealthy(client{name: "sidecar", command: append(commandLine, flags...)})
	rest := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{"http://" + address}})
	s.t.Cleanup(rest.Close)
	return &scene{t: s.t, rest: rest}
}

// healthySidecars has a standby of each kind: with --elect, with --lock, and with a campaign of the application. The threads
// of both applications take turns with one lock.
func healthySidecars(s *scene) {
	elected, locked, campaigned, shared := election(), lock(), election(), lock()
	var replicas []*scene
	for standbys := range 2 {
		replica := s.startSidecar("--elect", elected.Name, "--lock", locked.Name)
		s.await(elected, 1, standbys)
		s.await(locked, 1, standbys)
		replica.request(http.MethodPost, "/v1/elections/"+campaigned.Name+"/enqueue", nil, new(struct{}))
		replicas = append(replicas, replica)
	}
	leader, standby := replicas[0], replicas[1]
	var first contender
	standby.request(http.MethodPost, shared.path()+"/acquire", nil, &first)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer standby.request(http.MethodPost, shared.path()+"/release", map[string]any{"token": first.Token}, new(struct{}))
	for _, replica := range []*scene{leader, leader, standby} {
		wg.Go(func() {
			hold, err := replica.rest.Request(s.t.Context(), http.MethodPost, shared.path()+"/acquire?wait=2m", nil, patience())
			if err == nil {
				_, err = replica.rest.Release(s.t.Context(), shared.Name, hold.Session, hold.Token)
			}
			if err != nil {
				s.t.Error(err)
			}
		})
	}
	s.await(shared, 1, 3)
	s.noDeadlockAt(shared)
}

// healthyPipeline renews its ticket before each step. A client that sends keepalives would be late in the second step.
func healthyPipeline(s *scene) {
	const ttl = 15 * time.Second
	ticket := strings.TrimSpace(s.cluster.MustRun(s.t, "acquire", "staging", "--ttl", ttl.String()))
	for _, step := range []time.Duration{ttl/3 + settle, ttl*2/3 + alarmDelay} {
		s.cluster.MustRun(s.t, "renew", "--ticket", ticket)
		clustertest.Sleep(s.t, step)
	}
	s.cluster.MustRun(s.t, "release", "--ticket", ticket)
}

// healthyJob runs a job, and skips it during the run and in its gap.
func healthyJob(s *scene, c client) {
	d, j := s.startHealthy(c), job(time.Hour)
	j.ExpectMS = 2 * j.GapMS
	run := d.hold(j)
	d.skips(j)
	clustertest.Sleep(s.t, alarmDelay)
	finish(run)
	d.skips(j)
	d.exit()
}

// healthyProgram returns a pattern that runs a program until it exits with 0.
func healthyProgram(commandLine ...string) func(*scene) {
	return func(s *scene) { s.launchHealthy(client{name: commandLine[0], command: commandLine}).exit() }
}
