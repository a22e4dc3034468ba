//go:build linux

package conformance

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// missedGap is the gap of a run that a late call has missed.
const missedGap = time.Second

// lateCalls keeps two calls from the members until the gap of another machine's run is over. Only one job has had such a run.
func lateCalls(s *scene, c client) {
	other := s.start(c, longTTL)
	for _, forget := range []bool{false, true} { // a job to forget decides under the lock
		done, missed, d := job(missedGap), job(missedGap), s.start(c, longTTL)
		done.Forget, missed.Forget = forget, forget
		first := func(k *packet) bool { return k.toMember && strings.HasPrefix(k.Name, done.Name) }
		stop := d.proxy.withhold(func(k *packet) bool { return first(k) || k.toMember && strings.HasPrefix(k.Name, missed.Name) })
		repeats, catchesUp := d.send(done), d.send(missed)
		d.proxy.await(s, "the call has begun", first)
		finish(other.hold(done))
		clustertest.Sleep(s.t, missedGap+settle)
		d.proxy.deliver(stop()...)

		if e := repeats.next("held", "done"); e.Event == "held" || e.Ran {
			s.t.Errorf("%s repeats a run, with forget = %v", c.name, forget)
		}
		catchesUp.held()
		finish(catchesUp)
	}
}

// lateGrant delays the response to the grant for longer than the last gap has been over. The other machines skip because
// of that hold, so the call must run the job.
func lateGrant(s *scene, c client) {
	const over = 2 * time.Second
	j, d := job(time.Millisecond), s.start(c, longTTL)
	finish(d.hold(j))
	clustertest.Sleep(s.t, over)
	grant := func(k *packet) bool { return k.request != nil && k.request.Kind == wire.Acquire }
	stop := d.proxy.withhold(grant)
	due := d.send(j)
	clustertest.Sleep(s.t, over+settle)
	d.proxy.deliver(stop()...)
	due.held()
	finish(due)
}

// lateCommands starts 'lockkeeper once' while no member is reachable, as cron does in an outage.
func lateCommands(s *scene) {
	runs := filepath.Join(s.t.TempDir(), "runs")
	arguments := func(name string) []string {
		return []string{"once", name, "--gap", missedGap.String(), "--timeout", "2m", "--", "sh", "-c", `echo "$0" >> "$1"`, name, runs}
	}
	done, missed := newName("jobs"), newName("jobs")
	var proxies []*proxy
	var commands []*exec.Cmd
	for _, name := range []string{done, missed} {
		p, dials := startProxy(s.t, newTrace(s.t, name), s.cluster.Endpoints()), make(chan struct{}, 1)
		p.admit(func(int) bool {
			select {
			case dials <- struct{}{}:
			default:
			}
			return false
		})
		cmd := exec.CommandContext(s.t.Context(), clustertest.Binary(s.t), arguments(name)...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LOCKKEEPER_ENDPOINTS=" + strings.Join(p.endpoints, ",")}
		cmd.Stderr = s.t.Output()
		s.require(cmd.Start())
		proxies, commands = append(proxies, p), append(commands, cmd)
		receive(s.t, dials, "the command dials")
	}
	s.cluster.MustRun(s.t, arguments(done)...)
	clustertest.Sleep(s.t, missedGap+settle)
	for i, p := range proxies {
		p.admit(nil)
		s.require(commands[i].Wait())
	}
	got, err := os.ReadFile(runs)
	s.require(err)
	if want := done + "\n" + missed + "\n"; string(got) != want {
		s.t.Errorf("the runs are %q; want %q", got, want)
	}
}

// everySecond calls a job from two replicas at each tick. Its gap is half of the interval, as the manual advises.
func everySecond(s *scene, c client) {
	j, replicas := job(time.Second/2), []*driver{s.start(c, longTTL), s.start(c, longTTL)}
	for _, d := range replicas {
		finish(d.hold(job(time.Hour))) // connects
	}
	for tick := range 5 {
		next := time.Now().Add(time.Second)
		var runs []*call
		for _, k := range []*call{replicas[0].send(j), replicas[1].send(j)} {
			if k.next("held", "done").Event == "held" {
				runs = append(runs, k)
			}
		}
		if len(runs) != 1 {
			s.t.Fatalf("%s runs tick %d %d times", c.name, tick, len(runs))
		}
		finish(runs[0])
		clustertest.Sleep(s.t, time.Until(next))
	}
}

// commandEverySecond is everySecond for 'lockkeeper once', which dials for each tick.
func commandEverySecond(s *scene) {
	name := newName("jobs")
	for tick := range 5 {
		next := time.Now().Add(time.Second)
		if r := s.cluster.Run(s.t, "once", name, "--gap", "500ms", "--skip-exit-code", "9", "--", "true"); r.Code != 0 {
			s.t.Fatalf("tick %d ends with %d: %s", tick, r.Code, r.Err)
		}
		clustertest.Sleep(s.t, time.Until(next))
	}
}
