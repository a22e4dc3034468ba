//go:build linux

package manual

import (
	"slices"
	"testing"
	"time"
)

// A stepRecipe is an example that confirms its hold before each step. Its edits make it repeat the step without end.
type stepRecipe struct {
	example
	limit   time.Duration // for a step
	sidecar func(*run)    // starts the page's sidecar; nil: it has none
	elects  bool          // its hold is a leadership
	permits bool          // its hold is a part of a semaphore
	faults  []fault
}

// The times that the manual promises.
const (
	stepLimit     = 5 * time.Second  // for a step, with the default settings
	longStepLimit = 30 * time.Second // for a step of the REST recipe, and with a sidecar's longer grace
	crashPrice    = 21 * time.Second // for which a crash blocks a lock
)

// The faults for each kind of program. Each list begins with an outage.
var (
	withHandler    = []fault{holderIsCutOff, deployment, cancellation, clientIsClosed}
	withoutHandler = []fault{holderIsCutOff, unhandledSIGTERM, cancellation, clientIsClosed}
	withCurator    = []fault{holderIsCutOff, memberIsCutOff, keepalivesAreLost, deployment, clientIsClosed}
	withCommand    = []fault{holderIsCutOff, deployment, cancellation}
)

var manyItems = edit{`"lamp"\]`, "$0 * 10000"}

// stepRecipes begins with the recipes whose locks take longest to expire, because the programs start in this order.
func stepRecipes(t *testing.T) []stepRecipe {
	recipes := []stepRecipe{longSidecarSteps()}
	for _, recipe := range firstRecipeSteps(lastRelease) {
		recipe.faults = recipe.faults[:1] // TestGuidesStopAtSIGTERM has its stop
		recipes = append(recipes, recipe)
	}
	return slices.Concat(recipes, firstRecipeSteps(current), crashSteps(), leaderSteps(t), jobSteps(), commandSteps())
}

func newStepRecipe(page, marker, lock string, faults []fault, edits ...edit) stepRecipe {
	return stepRecipe{example: example{page, marker, lock, waits, edits}, limit: stepLimit, faults: faults}
}

// crashSteps returns a program of each library that handles SIGTERM, with the faults that it cannot handle.
func crashSteps() []stepRecipe {
	return []stepRecipe{
		newStepRecipe("README.md", ".Do(", "orders/42", slices.Concat(withHandler, []fault{secondSIGTERM, crash}),
			edit{`(?s)(if err := ctx.*)fmt.Println.*?return nil`, "for { $1 ship(ctx) }"}, closeGo),
		newStepRecipe("docs/programs/python.md", "def ship", "orders/42", []fault{deployment, secondSIGTERM, crash},
			withoutPythonStep, withoutDefault, manyItems, closePython,
			edit{`import lockkeeper`, "$0\nsignal.signal(signal.SIGTERM, lambda *_: sys.exit(143))"}),
		newStepRecipe("docs/programs/typescript.md", "function ship", "orders/42", []fault{crash}, endlessNodeRecipe...),
	}
}

var endlessNodeRecipe = []edit{
	withoutNodeStep, withoutDefault,
	{`\["book.*\]`, `Array(10000).fill("book")`},
	{`hold\.signal`, "AbortSignal.any([$0, stop.signal])"},
	withSignal, closeNode,
}

// firstRecipeSteps returns the recipes with which the guides of an edition begin.
func firstRecipeSteps(e edition) []stepRecipe {
	row := func(path, marker string, faults []fault, edits ...edit) stepRecipe {
		return newStepRecipe(e.page(path), marker, "orders/42", faults, edits...)
	}
	rest := row("docs/programs/http-api.md", "def post", []fault{keepaliveIsLate, deployment, cancellation}, manyItems, cancelPython)
	rest.limit = longStepLimit

	sidecar := row(sidecarGuide, "def post",
		[]fault{keepaliveIsLate, sidecarIsCutOff, deployment, cancellation, appIsKilled, sidecarStops}, manyItems, cancelPython)
	sidecar.sidecar = guideSidecar(e.page(sidecarGuide), "--app-pid-file", "")
	leader := row(leaderGuide, "def leader_token",
		[]fault{holderIsCutOff, priorityTakesOver, deployment, cancellation, appIsKilled, sidecarStops},
		edit{`time.sleep\(1\)`, "time.sleep(0.01)"}, cancelPython)
	leader.sidecar, leader.elects = guideSidecar(e.page(leaderGuide), "--elect", ""), true

	return []stepRecipe{
		row("docs/programs/sdk.md", "package main", withHandler, edit{`fmt.Println\("shipping.*`, `exec.CommandContext(ctx, "work").Run()`},
			edit{`"os"`, `"os"; "os/exec"`}, edit{`range 3`, "range 10000"}, closeGo),
		row("docs/programs/python.md", "def ship", withoutHandler, withoutPythonStep, withoutDefault, manyItems, closePython),
		row("docs/programs/typescript.md", "function ship", withoutHandler, endlessNodeRecipe...),
		row("docs/programs/java.md", "class Orders", withCurator, javaStep, closeJava,
			edit{`List.of\(.*"\)`, `java.util.Collections.nCopies(10000, "book")`}),
		rest,
		sidecar,
		leader,
	}
}

// longSidecarSteps follows the guide's advice for longer steps.
func longSidecarSteps() stepRecipe {
	recipe := newStepRecipe(sidecarGuide, "max_hold=", "orders/42", []fault{holderIsCutOff, appIsKilled}, manyItems)
	recipe.limit = longStepLimit
	recipe.sidecar = guideSidecar(sidecarGuide, "--app-pid-file", "--grace "+longStepLimit.String())
	return recipe
}

// These edits give a fragment its client.
var (
	pythonClient = prepend("import itertools, lockkeeper\nclient = lockkeeper.Client()\nitems = itertools.count()\n")
	nodeClient   = prepend(`import { Lockkeeper } from "lockkeeper-client"; const locks = new Lockkeeper();`)
)

func leaderSteps(t *testing.T) []stepRecipe {
	row := func(page, marker string, faults []fault, edits ...edit) stepRecipe {
		recipe := newStepRecipe(page, marker, "scheduler", faults, edits...)
		recipe.elects = true
		return recipe
	}
	nodeHandler, _ := nodeSignalHandler(t, current)
	return []stepRecipe{
		row("docs/programs/elections.md", "election.Run", withHandler,
			edit{`err := (election.Run\(ctx), address`, `err = $1, "a"`}, edit{`scheduleNext`, "ship"}, dialGo, closeGo),
		row("docs/programs/python.md", "\ndef schedule", withHandler, pythonClient, closePython),
		row("docs/programs/python.md", "async def schedule", []fault{holderIsCutOff, deployment, cancellation},
			edit{`await ship\(.*`, "await request_async()"}, prepend("client = lockkeeper.AsyncClient()\n"), pythonClient, cancelPython),
		row("docs/programs/typescript.md", "locks.lead(", withHandler, edit{`schedule\(`, "ship("}, edit{`address`, `"a"`},
			prepend(nodeHandler), nodeClient, closeNode),
	}
}

// jobSteps starts each job without its scheduler. TestJobsSurviveARollingRestart has their SIGTERM.
func jobSteps() []stepRecipe {
	return []stepRecipe{
		newStepRecipe("docs/programs/sdk.md", "c.Once(", "nightly-report", []fault{holderIsCutOff, clientIsClosed},
			edit{`ran, err :=`, "_, err ="},
			prepend(`report := func(ctx context.Context, _ sdk.Token) error { for ctx.Err() == nil { ship(ctx) }; return ctx.Err() }
			`), dialGo, closeGo),
		newStepRecipe("docs/programs/python.md", "client.once", "report", []fault{holderIsCutOff, cancellation, clientIsClosed},
			edit{`@scheduler.*`, ""}, edit{`chapters\(\)`, "items"}, edit{`write\(`, "ship("}, edit{`\z`, "nightly_report()\n"},
			pythonClient, closePython),
		newStepRecipe("docs/programs/typescript.md", "locks.once", "nightly", []fault{holderIsCutOff, clientIsClosed}, startNodeJob,
			prepend(`async function report(hold) { for (;;) { hold.check(); await ship(hold.signal); } }`), nodeClient, closeNode),
	}
}

// startNodeJob declares a scheduler that calls its job once, right away.
var startNodeJob = prepend(`const cron = { schedule: (_, job) => (job(), { stop() {} }) };`)

// commandStep gives a command a script that has no handler for signals.
func commandStep(page, marker, lock string) stepRecipe {
	return newStepRecipe(page, marker, lock, withCommand, edit{`(?s).*?(lockkeeper .*?) -- .*`, `exec $1 -- sh -c 'while work; do :; done'`})
}

func commandSteps() []stepRecipe {
	lock := commandStep("docs/programs/run-under-a-lock.md", "lock nightly-report", "nightly-report")
	lock.faults = append(slices.Clone(withCommand), crash)
	elect := commandStep("docs/programs/elections.md", "lockkeeper elect", "scheduler")
	elect.elects = true
	return []stepRecipe{lock, elect, commandStep("docs/programs/jobs.md", "once report", "report")}
}
