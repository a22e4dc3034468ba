//go:build linux

package manual

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/frametest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
	"github.com/lockkeeper/lockkeeper/internal/testkit/relaytest"
)

// The programs have three steps. Each step requests the work at its beginning and at its end, so a step that is cut short
// shows in the count, and serveWork notices a release within a step.
const (
	requestsPerStep    = 2
	requestsOfAllSteps = 3 * requestsPerStep
)

// A sigtermGuide is a guide's block that stops at SIGTERM. Its edits complete the program, and make the handler append a
// byte to the file "handled". After the block, the program creates the file "idle" and sleeps, as between two rounds.
type sigtermGuide struct {
	example
	selfSignals map[string]edit // each makes the program send SIGTERM to itself between the grant and the first step
}

func sigtermGuides() []sigtermGuide {
	const python = `import lockkeeper, time, urllib.request
client = lockkeeper.Client()
items = ["book", "pen", "lamp"]

def ship(item, token):
    for _ in range(2):
        urllib.request.urlopen(os.environ["WORK"]).read()

handled = open("handled", "ab", buffering=0)
`
	const node = `import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { Lockkeeper } from "lockkeeper-client";
const locks = new Lockkeeper();
const items = ["book", "pen", "lamp"];
`
	const raise = "        signal.raise_signal(signal.SIGTERM)\n"
	return []sigtermGuide{{
		example{"docs/python.md", "signal.SIGTERM", "orders/42", waits, []edit{
			{`\A`, python},
			{`global stopping\n`, "$0    handled.write(b'!')\n"},
			{`\z`, "open('idle', 'w').close()\ntime.sleep(3600)\n"},
		}},
		map[string]edit{
			"at the start of the block": {`as hold:\n`, "$0" + raise},
			"before the loop":           {`        for item in`, raise + "$0"},
		},
	}, {
		example{"docs/typescript.md", `"SIGTERM"`, "orders/42", waits, []edit{
			{`\A`, node},
			{`stop\.abort\(\)`, `($0, appendFileSync("handled", "!"))`},
			{`await ship\(item, hold.token, (.*)\);`, `for (let i = 0; i < 2; i++) await (await fetch(url, { signal: $1 })).text();`},
			{`\z`, `appendFileSync("idle", ""); setInterval(() => {}, 1000);`},
		}},
		map[string]edit{
			"before the loop": {`for \(const item`, `process.kill(process.pid, "SIGTERM"); await once(process, "SIGTERM"); $0`},
		},
	}}
}

func TestGuidesStopAtSIGTERM(t *testing.T) {
	t.Parallel()
	// No session expires within the test's timeouts, so only a release frees a lock, and no expiry ends a program.
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}})
	for _, guide := range sigtermGuides() {
		t.Run(filepath.Base(guide.page), func(t *testing.T) {
			t.Parallel()
			play := func(name string, p program, situation func(*run)) {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					situation(newRun(t, cluster, p))
				})
			}
			p := guide.programs(t)[0]
			play("all steps run, and a later signal ends the program", p, sigtermAfterTheWork)
			play("a holder finishes its step, and releases", p, sigtermWithinStep(1))
			play("a second signal does not cut the step short", p, sigtermWithinStep(2))
			play("a signal does not interrupt the release", p, sigtermDuringRelease)
			play("a waiter leaves the queue", p, sigtermDuringWait)
			play("a waiter that is cut off exits", p, sigtermDuringOutage)
			play("a program that reaches no member exits", p, sigtermWithoutMember)
			for name, selfSignal := range guide.selfSignals {
				changed := guide.example
				changed.edits = append(slices.Clone(changed.edits), selfSignal)
				play("no step follows a signal "+name, changed.programs(t)[0], signalsItself)
			}
		})
	}
}

// A child that inherits the handler would ignore terminate, and work on after the release. Here, the signal arrives before
// the guide's hook runs in the child, which waits in an earlier hook.
func TestPythonsHandlerLetsAForkedChildTerminate(t *testing.T) {
	t.Parallel()
	const holdChild = `import multiprocessing
resume_child, signalled = os.pipe()
os.register_at_fork(after_in_child=lambda: os.read(resume_child, 1))
`
	guide := sigtermGuides()[0].example
	hooks := example{page: guide.page, marker: "register_at_fork"}.block(t).text
	guide.edits = append(guide.edits, edit{`\A`, holdChild + hooks}, edit{`def ship.*\n`, `${0}
    child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[3600])
    child.start()
    child.terminate()
    os.write(signalled, b"!")
    child.join()
`})
	sigtermAfterTheWork(newRun(t, clustertest.Start(t, 1, clustertest.Options{}), guide.programs(t)[0]))
}

func signalsItself(r *run) {
	r.start()
	wantCleanStop(r, 0)
}

func sigtermAfterTheWork(r *run) {
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the program is idle", func() bool {
		_, err := os.Stat(filepath.Join(r.dir, "idle"))
		return r.ended() || err == nil
	})
	sendSIGTERM(r)
	wantCleanStop(r, requestsOfAllSteps)
}

// wantStop checks that the program ends after that many requests, with a status that a shell reports as SIGTERM.
func wantStop(r *run, requests int32) {
	r.t.Helper()
	r.want(outcome{worked: requests})
	status, _ := r.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.ExitStatus() != 128+int(syscall.SIGTERM) && status.Signal() != syscall.SIGTERM {
		r.t.Errorf("the program has ended with %v; want the status of SIGTERM", r.cmd.ProcessState)
	}
}

// wantCleanStop also checks that the program leaves nothing in the queue.
func wantCleanStop(r *run, requests int32) {
	r.t.Helper()
	wantStop(r, requests)
	r.wantNothingLeft()
}

// sendSIGTERM returns when the program's handler has run for this signal, or the program has ended.
func sendSIGTERM(r *run) {
	handled := func() int {
		marks, _ := os.ReadFile(filepath.Join(r.dir, "handled")) // Node.js creates it at the first signal
		return len(marks)
	}
	before := handled()
	r.signal(syscall.SIGTERM)
	clustertest.Eventually(r.t, poll.Timeout, "the program has handled the signal", func() bool { return r.ended() || handled() > before })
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

// signalAndResume starts the program, and sends the signals during the pause. The program must keep its lock meanwhile.
func (p *pause) signalAndResume(r *run, signals int) {
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the program has reached the pause", func() bool { return r.ended() || p.reached.Load() })
	for range signals {
		sendSIGTERM(r)
	}
	if holder := r.queue().Holder; holder == nil || r.ended() {
		r.t.Fatalf("during the pause, the holder is %+v, and the program has ended: %t", holder, r.ended())
	}
	close(p.resumed)
}

func sigtermWithinStep(signals int) func(*run) {
	return func(r *run) {
		step := newPause()
		r.work = func() bool {
			step.wait(r)
			return true
		}
		step.signalAndResume(r, signals)
		wantCleanStop(r, requestsPerStep)
	}
}

func sigtermDuringRelease(r *run) {
	release := newPause()
	proxy := frametest.Start(r.t, frametest.Config{
		Members: []string{"http://" + r.endpoint},
		Serve: func(stream *frametest.Stream, _ int) {
			stream.Run(func(d frametest.Direction, frames []wire.Frame) {
				if slices.ContainsFunc(frames, func(f wire.Frame) bool { return f.Kind == wire.Release }) {
					release.wait(r)
				}
				stream.Send(d, frames)
			}, func() bool { return false })
		},
	})
	r.t.Cleanup(proxy.Close)
	r.endpoint = proxy.Endpoints[0]
	release.signalAndResume(r, 1)
	wantCleanStop(r, requestsOfAllSteps)
}

func sigtermDuringWait(r *run) {
	r.startWaiting()
	sendSIGTERM(r)
	wantCleanStop(r, 0)
}

func sigtermDuringOutage(r *run) {
	relay := relaytest.Start(r.t, r.endpoint)
	r.endpoint = relay.Address
	r.startWaiting()
	relay.SilenceAll()
	sendSIGTERM(r)
	wantStop(r, 0)
}

func sigtermWithoutMember(r *run) {
	var connects atomic.Bool // the program installs its handler before that
	r.endpoint = relaytest.StartFunc(r.t, func(context.Context) (net.Conn, error) {
		connects.Store(true)
		return nil, syscall.ECONNREFUSED
	}).Address
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the program tries to connect", func() bool { return r.ended() || connects.Load() })
	sendSIGTERM(r)
	wantStop(r, 0)
}
