//go:build linux

package manual

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

const (
	// Each step requests the work twice, so a step that is cut short shows in the count.
	requestsPerStep    = 2
	requestsOfAllSteps = recipeSteps * requestsPerStep

	// requestTime is how long the service still works on a request after the program has noticed its signal.
	requestTime = 500 * time.Millisecond
)

// withoutExpiry are flags with which no session expires within a test's timeouts. Only a release then frees a lock.
var withoutExpiry = []string{"--min-ttl", "10m", "--zookeeper-min-session-timeout", "10m", "--zookeeper-max-session-timeout", "10m"}

// A stopRun is a run of a guide's program that gets a signal.
type stopRun struct {
	*run
	guide sigtermGuide
}

func TestGuidesStopAtSIGTERM(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: withoutExpiry})
	for _, e := range []edition{current, lastRelease} {
		for _, guide := range sigtermGuides(t, e) {
			t.Run(string(e)+guide.name, func(t *testing.T) {
				t.Parallel()
				p := guide.programs(t)[0]
				var runs sync.WaitGroup // they mostly wait for the grace, so -parallel need not limit them
				for _, s := range guide.situations(p, e) {
					if s.applies {
						runs.Go(func() { t.Run(s.name, func(t *testing.T) { s.play(guide.prepare(newRun(t, cluster, p))) }) })
					}
				}
				runs.Wait()
			})
		}
	}
}

type stopSituation struct {
	name    string
	applies bool
	play    func(stopRun)
}

// situations returns only the most common situations for the last release, whose own tests have covered the others.
func (g sigtermGuide) situations(p program, e edition) []stopSituation {
	common := []stopSituation{
		{"without a signal, all steps run", !g.leads, stopRun.workWithoutSignal},
		{"a waiter leaves the queue", true, stopRun.signalDuringWait},
		{"a holder finishes its step, and releases", !g.interrupts, func(r stopRun) { r.signalWithinStep(syscall.SIGTERM) }},
		{"a holder gives up its step, and releases after the grace", g.interrupts, stopRun.interruptStep},
	}
	if e == lastRelease {
		return common
	}
	// Python's exit interrupts any call, and closes the client instead.
	finishesRelease := p.name == "go" || p.name == "ts" || p.name == "python" && !g.interrupts
	return append(common, []stopSituation{
		{"a second signal does not cut the step short", !g.interrupts, func(r stopRun) { r.signalWithinStep(syscall.SIGTERM, syscall.SIGTERM) }},
		{"no step follows a signal before the first step", g.sidecar == nil || !g.leads, func(r stopRun) { r.signalAfterSteps(0) }},
		{"no step follows a signal between steps", true, func(r stopRun) { r.signalAfterSteps(1) }},
		{"a signal does not interrupt the release", finishesRelease && !g.leads, stopRun.signalDuringRelease},
		{"a waiter that is cut off exits", g.sidecar == nil, stopRun.signalDuringOutage},
		{"a program that reaches no member exits", g.sidecar == nil, stopRun.signalWithoutMember},
	}...)
}

// These programs have a grace or a confirmed step that lasts longer than the test waits for the next holder.
func TestStopHandsOverAtOnce(t *testing.T) {
	t.Parallel()
	longGrace := edit{`Client\(`, "${0}ttl=600, grace=600, "}
	python, java := pythonAtSIGTERM(t, current)[0], javaAtSIGTERM(t, current)
	with := func(name string, guide sigtermGuide, edits ...edit) sigtermGuide {
		guide.name, guide.edits = name, slices.Concat(guide.edits, edits)
		return guide
	}
	leader := with("Python's lead", python, longGrace, edit{`raise lockkeeper.Stopped`, "return"}, edit{
		`(?s)try:\n    with .*?:\n(.*)except.*`,
		"def schedule(hold):\n${1}client.lead(\"orders/42\", schedule, stop=stop)\nsys.exit(143)\n",
	})
	leader.leads = true
	for _, guide := range []sigtermGuide{
		with("Go's Lock", goAtSIGTERM(t, current)[1], edit{`sdk.FromEnv\(\)`, "$0, sdk.WithTTL(600e9), sdk.WithGrace(600e9)"}),
		with("Python's lock", python, longGrace),
		leader,
		with("Java's stop", java, edit{`(?s)(Runtime[^\n]*)curator::close(.*?)(var lockkeeper = [^\n]*)`, "$3 ${1}lockkeeper::stop$2"}),
	} {
		t.Run(guide.name, func(t *testing.T) {
			t.Parallel()
			newStopRun(t, guide).signalWithinStep(syscall.SIGTERM)
		})
	}
}

// The guide names SIGINT for PM2.
func TestTypeScriptStopsAtSIGINT(t *testing.T) {
	t.Parallel()
	newStopRun(t, nodeAtSIGTERM(t, current)[0]).signalWithinStep(syscall.SIGINT)
}

// One lock's stop must not end the process while another lock is in a step.
func TestTypeScriptStopsSeveralLocks(t *testing.T) {
	t.Parallel()
	guide := nodeAtSIGTERM(t, current)[0]
	guide.edits = append(guide.edits, edit{`(?s)try {.*`, `async function work(name, step, between) { $0 }
		const untilStop = () => new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
		await Promise.all([work(process.env.LOCK, step, between), work("other", untilStop, () => {})]);`}, edit{`"orders/42"`, "name"})
	newStopRun(t, guide).signalWithinStep(syscall.SIGTERM)
}

// The handler stays between the rounds of a worker. Process 1 of a container would ignore the signal without it.
func TestTypeScriptWorkerStopsBetweenRounds(t *testing.T) {
	t.Parallel()
	guide := nodeAtSIGTERM(t, current)[0]
	pause := regexp.MustCompile("`(await setTimeout\\(.*?)`").FindStringSubmatch(readPage(t, guide.page))
	if pause == nil {
		t.Fatal("the page shows no pause")
	}
	guide.exitCode = 0 // no work is left undone
	guide.edits = append(guide.edits, edit{`(?s)try {.*`, "while (!stop.signal.aborted) { $0 await between(); " + pause[1] + "; }"},
		edit{`\(1000,`, "(3600_000,"}, prepend(`import { setTimeout } from "node:timers/promises";`))
	newStopRun(t, guide).signalAfterSteps(recipeSteps)
}

// A signal in the last step of a round ends the loop that the page describes.
func TestRESTWorkerStopsAfterItsLastStep(t *testing.T) {
	t.Parallel()
	guide := httpAtSIGTERM(t, current)[0]
	guide.exitCode = 0 // no work is left undone
	guide.edits = append(guide.edits, edit{`, "pen", "lamp"`, ""}, edit{`(?s)with lock.*`, "while not stops: exec('''$0''')"})
	newStopRun(t, guide).signalWithinStep(syscall.SIGTERM)
}

// The recipe's block sends no release after a step that a signal may have cut short.
func TestRESTRecipeKeepsItsLockAfterACutStep(t *testing.T) {
	t.Parallel()
	for name, edits := range map[string][]edit{
		"another handler exits":      {{`with lock`, "signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))\n$0"}},
		"the step fails at a signal": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clustertest.Start(t, 1, clustertest.Options{Flags: withoutExpiry})
			r := newRun(t, cluster, httpRecipe(t, "docs/programs/http-api.md", edits...))
			r.work = func() bool {
				r.signal(syscall.SIGTERM)
				return false
			}
			r.start()
			r.want(outcome{worked: 1})
			if r.queue().Holder == nil {
				t.Error("the program has released its lock")
			}
		})
	}
}

// The script's step is a program that SIGTERM would end. After it, the script waits for the signal.
func TestCommandFinishesItsStepAtSIGTERM(t *testing.T) {
	t.Parallel()
	script := example{"docs/programs/run-under-a-lock.md", "--signal-main-only", "orders/42", waits, []edit{
		{`lockkeeper lock`, "touch handled; exec $0"}, // a shell shows no signal before its step has ended
		{`\./ship.sh book.*pen`, `sh -c "work && work"; while sleep 0.1; do :; done`},
	}}
	newStopRun(t, sigtermGuide{example: script, exitCode: exitAtSIGTERM}).signalWithinStep(syscall.SIGTERM)
}

func newStopRun(t *testing.T, guide sigtermGuide) stopRun {
	return guide.prepare(newRun(t, clustertest.Start(t, 1, clustertest.Options{Flags: withoutExpiry}), guide.programs(t)[0]))
}

// prepare starts the guide's sidecar for the run, if it has one.
func (g sigtermGuide) prepare(r *run) stopRun {
	if g.sidecar != nil {
		g.sidecar(r)
	}
	return stopRun{r, g}
}

// send signals only the program's main process, as a supervisor does. It returns when the program has noticed a signal,
// or has ended.
func (r stopRun) send(signal syscall.Signal) {
	r.cmd.Process.Signal(signal)
	clustertest.Eventually(r.t, poll.Timeout, "the program has noticed the signal", func() bool {
		_, err := os.Stat(filepath.Join(r.dir, "handled"))
		return r.ended() || err == nil
	})
}

// wantStop checks that the program ends after that many requests, with the guide's exit code.
func (r stopRun) wantStop(requests int32) {
	r.t.Helper()
	r.want(outcome{worked: requests, succeeded: r.guide.exitCode == 0})
	if code := r.cmd.ProcessState.ExitCode(); code != r.guide.exitCode {
		r.t.Errorf("the program has ended with %v; want the exit code %d", r.cmd.ProcessState, r.guide.exitCode)
	}
}

// A pause keeps a program at one point while the test sends signals.
type pause struct {
	reached atomic.Bool
	resumed chan struct{}
}

func newPause() *pause { return &pause{resumed: make(chan struct{})} }

func (p *pause) wait(r *run) {
	p.reached.Store(true)
	select {
	case <-p.resumed:
	case <-r.t.Context().Done():
	}
}

// startUntil starts the program, and returns when it has reached the pause.
func (r stopRun) startUntil(p *pause) {
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the program has reached the pause", func() bool { return r.ended() || p.reached.Load() })
	if r.ended() {
		r.t.Fatal("the program has ended before the signal")
	}
}

func (r stopRun) workWithoutSignal() {
	r.start()
	r.want(outcome{worked: requestsOfAllSteps, succeeded: true})
	r.wantNothingLeft()
}

// signalWithinStep sends the signals while the service works on the first request. Like most services, it finishes the
// request even if the program has given it up.
func (r stopRun) signalWithinStep(signals ...syscall.Signal) {
	request := newPause()
	r.work = func() bool {
		request.wait(r.run)
		return true
	}
	r.startUntil(request)
	granted := r.contend(r.guide.leads, 0)
	for _, signal := range signals {
		r.send(signal)
	}
	clustertest.Sleep(r.t, requestTime)
	finished := time.Now()
	close(request.resumed)
	// The service itself checks the holder at the beginning of each further request.
	if next, ok := <-granted; ok && next.Before(finished) {
		r.t.Errorf("the service has worked for two holders for %v", finished.Sub(next))
	}
	r.wantStop(requestsPerStep)
}

// interruptStep sends SIGTERM while the service works on the first request, and never responds to that request.
func (r stopRun) interruptStep() {
	request := newPause()
	defer close(request.resumed)
	r.work = func() bool {
		request.wait(r.run)
		return true
	}
	r.startUntil(request)
	granted := r.contend(r.guide.leads, 0)
	finished := time.Now().Add(stepLimit)
	r.send(syscall.SIGTERM)
	if next, ok := <-granted; ok && next.Before(finished) {
		r.t.Errorf("the next holder starts %v before the end of the grace", finished.Sub(next))
	}
	r.wantStop(1)
}

func (r stopRun) signalAfterSteps(steps int32) {
	between := newPause()
	r.between = func() {
		if r.worked.Load() == steps*requestsPerStep {
			between.wait(r.run)
		}
	}
	r.startUntil(between)
	r.send(syscall.SIGTERM)
	close(between.resumed)
	r.wantStop(steps * requestsPerStep)
	r.wantNothingLeft()
}

func (r stopRun) signalDuringRelease() {
	release := newPause()
	proxy := frametest.Start(r.t, frametest.Config{
		Members: []string{"http://" + r.endpoint},
		Serve: func(stream *frametest.Stream, _ int) {
			stream.Run(func(d frametest.Direction, frames []wire.Frame) {
				if slices.ContainsFunc(frames, func(f wire.Frame) bool { return f.Kind == wire.Release }) {
					release.wait(r.run)
				}
				stream.Send(d, frames)
			}, func() bool { return false })
		},
	})
	r.t.Cleanup(proxy.Close)
	r.endpoint = proxy.Endpoints[0]
	r.startUntil(release)
	r.send(syscall.SIGTERM)
	if r.ended() {
		r.t.Error("the program has ended before its release")
	}
	close(release.resumed)
	r.want(outcome{worked: requestsOfAllSteps, succeeded: true})
	r.wantNothingLeft()
}

func (r stopRun) signalDuringWait() {
	r.startWaiting()
	r.send(syscall.SIGTERM)
	r.wantStop(0)
	r.wantNothingLeft()
}

// signalDuringOutage has a member of its own, with a short TTL, because a client can try to leave the queue for that long.
func (r stopRun) signalDuringOutage() {
	r.run = newRun(r.t, clustertest.Start(r.t, 1, clustertest.Options{Flags: javaSessionTimeout}), r.program)
	relay := relaytest.Start(r.t, *r.memberAddress())
	*r.memberAddress() = relay.Address
	r.startWaiting()
	relay.SilenceAll()
	r.send(syscall.SIGTERM)
	r.wantStop(0)
}

func (r stopRun) signalWithoutMember() {
	var connects atomic.Bool // the program installs its handler before that
	*r.memberAddress() = relaytest.StartFunc(r.t, func(context.Context) (net.Conn, error) {
		connects.Store(true)
		return nil, syscall.ECONNREFUSED
	}).Address
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the program tries to connect", func() bool { return r.ended() || connects.Load() })
	r.send(syscall.SIGTERM)
	r.wantStop(0)
}
