//go:build linux

package manual

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A jobGuide is a guide's job in a program that calls it several times a second, until SIGTERM. It has recipeSteps steps.
type jobGuide struct {
	sigtermGuide
	long bool // it fails at the stop, and is repeated
}

func TestJobsSurviveARollingRestart(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: withoutExpiry})
	for _, guide := range slices.Concat(goJobs(t), pythonJobs(t), nodeJobs(), commandJobs()) {
		t.Run(guide.name, func(t *testing.T) {
			t.Parallel()
			d := &jobDeployment{t: t, cluster: cluster, guide: guide, program: guide.programs(t)[0], job: rand.Text()}
			d.restartAll()
			d.check()
		})
	}
}

// A jobDeployment replaces three replicas in turn. Until it is over, the job gets no response before its replica's signal.
type jobDeployment struct {
	t        *testing.T
	cluster  *clustertest.Cluster
	guide    jobGuide
	program  program
	job      string
	replicas []*replica // also those that have ended
}

type replica struct {
	stopRun
	request *pause
	stopped atomic.Bool
}

func (d *jobDeployment) start() {
	r := &replica{stopRun: d.guide.prepare(newRun(d.t, d.cluster, d.program)), request: newPause()}
	r.lock = d.job
	r.work = func() bool {
		r.request.wait(r.run)
		return true
	}
	r.start()
	d.replicas = append(d.replicas, r)
}

func (d *jobDeployment) awaitRun() {
	clustertest.Eventually(d.t, poll.Timeout, "a replica runs the job", func() bool {
		return slices.ContainsFunc(d.replicas, func(r *replica) bool { return r.request.reached.Load() && !r.stopped.Load() })
	})
}

// restartAll begins with the replica that runs the job. A long job is taken over before each further stop.
func (d *jobDeployment) restartAll() {
	const count = 3
	d.start()
	d.awaitRun()
	for range count - 1 {
		d.start()
	}
	for _, r := range d.replicas[:count] {
		r.stopped.Store(true)
		r.send(syscall.SIGTERM)
		clustertest.Sleep(d.t, requestTime)
		close(r.request.resumed)
		clustertest.Eventually(d.t, poll.Timeout, "the replica has ended", r.ended)
		d.start()
		if d.guide.long {
			d.awaitRun()
		}
	}
	for _, r := range d.replicas[count:] {
		close(r.request.resumed)
	}
}

func (d *jobDeployment) check() {
	clustertest.Eventually(d.t, poll.Timeout, "the job has succeeded", func() bool {
		return strings.Contains(d.cluster.Run(d.t, "jobs", d.job).Out, "succeeded")
	})
	clustertest.Sleep(d.t, 2*requestTime) // the replicas continue to call the job
	var requests []int32                  // of each replica that has worked
	for _, r := range d.replicas {
		if worked := r.worked.Load(); worked > 0 {
			requests = append(requests, worked)
		}
	}
	slices.Sort(requests)
	complete := slices.Index(requests, requestsOfAllSteps)
	if complete != len(requests)-1 || (complete > 0) != d.guide.long {
		d.t.Errorf("the replicas have sent %v requests; want one run with %d, after interrupted ones only for a long job", requests, requestsOfAllSteps)
	}
}

func newJobGuide(name string, long bool, page, marker, lock string, edits ...edit) jobGuide {
	return jobGuide{sigtermGuide{name: name, example: example{page, marker, lock, skips, edits}}, long}
}

// goJobs puts each call into the guide's first recipe, whose work becomes the job.
func goJobs(t *testing.T) []jobGuide {
	recipe := goAtSIGTERM(t, current)[0].example
	guide := func(name string, long bool, job string) jobGuide {
		call := apply(example{page: recipe.page, marker: job}.block(t).text, edit{job, `"orders/42"`}, edit{`\bbill\b`, "report"})
		schedule := edit{
			`(?s)return c.Do\(ctx, "orders/42", (func.*})\)`,
			"report := $1\nfor !stopped(ctx) {\n" + call + "log.Print(ran, err)\n}\nreturn nil",
		}
		stopped := edit{`\z`, "func stopped(ctx context.Context) bool { time.Sleep(200 * time.Millisecond); return context.Cause(ctx) != nil }"}
		return newJobGuide(name, long, recipe.page, recipe.marker, recipe.lock,
			append([]edit{schedule, stopped, {`"syscall"`, `$0; "time"`}}, recipe.edits...)...)
	}
	return []jobGuide{guide("Go, short", false, `"nightly-report"`), guide("Go, long", true, `"billing"`)}
}

func pythonJobs(t *testing.T) []jobGuide {
	const page = "docs/programs/python.md"
	complete := []edit{
		{`"cron", hour=3[^)]*`, `"interval", seconds=0.2`},
		{`(chapters|unbilled_customers)\(\)`, "items"},
		{`(write|charge)\(`, "ship("},
		{`    scheduler.shutdown`, "    open('handled', 'w').close()\n$0"},
		prepend("import signal, sys, threading\nfrom apscheduler.schedulers.blocking import BlockingScheduler\nscheduler = BlockingScheduler()\n"),
		prepend(pythonThreads),
	}
	end := edit{`\z`, example{page: page, marker: "scheduler.start()"}.block(t).text}
	return []jobGuide{
		newJobGuide("Python, short", false, page, "client.once", "report", append([]edit{end}, complete...)...),
		newJobGuide("Python, long", true, page, "retry_failed", "billing", complete...),
	}
}

func nodeJobs() []jobGuide {
	const page = "docs/programs/typescript.md"
	complete := []edit{{`task.stop\(\)`, `($0, writeFileSync("handled", ""))`}, prepend(nodeProgramStart + `
		const cron = { schedule: (_, job) => ({ timer: setInterval(job, 200), stop() { clearInterval(this.timer); } }) };
		const unbilledCustomers = () => items, charge = () => step();
		async function report(hold) { for (const _ of items) { hold.check(); await step(hold.signal); } }
	`)}
	return []jobGuide{
		newJobGuide("TypeScript, short", false, page, "locks.once", "nightly", complete...),
		newJobGuide("TypeScript, long", true, page, "retryFailed", "billing", complete...),
	}
}

// commandJobs has a scheduler that sends its SIGTERM only to lockkeeper, and waits for that.
func commandJobs() []jobGuide {
	complete := []edit{
		{`[./\w]+\.sh`, "sh job.sh"},
		{`(?s).*?(lockkeeper once .*?)\n`, `echo 'for i in 1 2 3 4 5 6; do work; done' > job.sh
			trap 'kill $$!; touch handled; wait; exit' TERM
			while :; do $1 & wait; sleep 0.2; done`},
	}
	return []jobGuide{
		newJobGuide("command, short", false, "docs/programs/jobs.md", "once invoices", "invoices", complete...),
		newJobGuide("command, long", true, "docs/programs/jobs.md", "once billing", "billing", complete...),
	}
}
