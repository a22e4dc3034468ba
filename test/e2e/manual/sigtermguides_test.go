//go:build linux

package manual

import (
	"slices"
	"strings"
	"testing"
)

const (
	// exitAtSIGTERM is the exit code that a shell reports for SIGTERM.
	exitAtSIGTERM = 143

	// diesOfSignal stands for the exit code of a program without a handler.
	diesOfSignal = -1
)

// A sigtermGuide is a guide's program that stops at SIGTERM. Its edits complete the program, and leave the guide's
// handling of the signal as it is:
//
//   - A step sends requestsPerStep requests for the work, with the context or signal that the guide passes to it.
//   - Before each confirmation of its hold, the program requests the path /between.
//   - A program that continues after the signal creates the file "handled" when it has noticed the signal.
type sigtermGuide struct {
	name string
	example
	leads      bool       // it has no last step
	interrupts bool       // it gives up its request at the signal, and relies on the grace
	sidecar    func(*run) // starts the page's sidecar; nil: it has none
	exitCode   int        // after a stop that leaves work undone
}

func sigtermGuides(t *testing.T, e edition) []sigtermGuide {
	java := []sigtermGuide{javaAtSIGTERM(t, e)}
	return slices.Concat(goAtSIGTERM(t, e), pythonAtSIGTERM(t, e), nodeAtSIGTERM(t, e), java, httpAtSIGTERM(t, e))
}

// prepend returns the edit that puts text before a block.
func prepend(text string) edit { return edit{`\A`, text} }

func goAtSIGTERM(t *testing.T, e edition) []sigtermGuide {
	page := e.page("docs/programs/sdk.md")
	// guide edits the recipe, and then completes it.
	guide := func(name string, leads, interrupts bool, edits ...edit) sigtermGuide {
		edits = append(edits, goStep,
			edit{`"log"`, `"log"; "net/http"`},
			edit{`defer stop\(\)`, `$0; context.AfterFunc(ctx, func() { os.WriteFile("handled", nil, 0o600) })`},
			edit{`ctx.Err\(\)`, `func() error { http.Get(os.Getenv("WORK") + "/between"); return $0 }()`},
		)
		recipe := example{page, "package main", "orders/42", waits, edits}
		return sigtermGuide{name: name, example: recipe, leads: leads, interrupts: interrupts, exitCode: exitAtSIGTERM}
	}
	holds := example{page: page, marker: "exportUnderLock"}.block(t).text
	election := example{page: e.page("docs/programs/elections.md"), marker: "election.Run"}.block(t).text
	return []sigtermGuide{
		guide("Go", false, true),
		guide("Go with Lock", false, false, afterDial("return exportUnderLock(ctx, c)\n}\n"+holds),
			edit{`"log"`, `"errors"; "log"`}, edit{`"export"`, `"orders/42"`}, edit{`"stock"`, `$0, "prices"`},
			edit{` export\((.*), table`, " ship($1, len(table)"}),
		guide("Go leader", true, true, afterDial(election+"return err\n}\n"),
			edit{`err := election.Run\(ctx, address`, `err = election.Run(ctx, "a"`}, edit{`"scheduler"`, `"orders/42"`},
			edit{`scheduleNext\((\w+)`, "ship($1, 0"}),
	}
}

var goStep = edit{`fmt.Println\("shipping.*`, `for range 2 {
		request, _ := http.NewRequestWithContext(ctx, "GET", os.Getenv("WORK"), nil)
		if _, err := http.DefaultClient.Do(request); err != nil { return err }
	}
	fmt.Println("shipped")`}

// afterDial returns the edit that replaces the lock and the work of the Go recipe.
func afterDial(text string) edit { return edit{`(?s)(defer c.Close\(ctx\)\n).*`, "${1}" + text} }

// The starts of Python's programs declare the names that the guide's blocks use.
const (
	pythonThreads = `import itertools, lockkeeper
client = lockkeeper.Client()
items = ["book", "pen", "lamp"]

def ship(item, token):
    request()
    request()
`
	pythonTasks = pythonThreads + `
client = lockkeeper.AsyncClient(request_timeout=patience)

async def ship(item, token):
    await request_async()
    await request_async()
`
)

func pythonAtSIGTERM(t *testing.T, e edition) []sigtermGuide {
	page := e.page("docs/programs/python.md")
	guide := func(name, marker string, leads bool, edits ...edit) sigtermGuide {
		g := sigtermGuide{name: name, example: example{page, marker, "orders/42", waits, edits}, leads: leads, exitCode: exitAtSIGTERM}
		text := g.block(t).text
		start, between := pythonThreads, "request"
		if strings.Contains(text, "async def") {
			start, between = pythonTasks, "await request_async"
		}
		g.edits = append(g.edits, edit{`( +)for item in .*`, "$0\n$1    " + between + "('/between')"}, prepend(start))
		g.interrupts = !strings.Contains(text, "stop=stop")
		if !g.interrupts {
			g.edits = append(g.edits, edit{`    stop.set\(\)`, "$0; open('handled', 'w').close()"})
		}
		if leads {
			g.lock, g.edits = "scheduler", append(g.edits, edit{`items = .*`, "items = itertools.count()"})
		}
		return g
	}
	handler := example{page: page, marker: "signal.SIGTERM"}.block(t).text
	return []sigtermGuide{
		guide("Python with stop", "on_sigterm", false),
		guide("Python leader", "\ndef schedule", true),
		guide("asyncio leader", "async def schedule", true),
		guide("Python", "def ship", false, withoutPythonStep, withoutDefault, prepend(handler)),
	}
}

// nodeProgramStart declares the names that the blocks of the TypeScript guide use.
const nodeProgramStart = `import { writeFileSync } from "node:fs";
import { Lockkeeper } from "lockkeeper-client";
const locks = new Lockkeeper(), items = ["book", "pen", "lamp"], address = "a";
async function step(signal) {
  for (let i = 0; i < 2; i++) await (await fetch(url, { signal })).text();
}
const between = async () => (await fetch(url + "/between")).text();
`

// nodeSignalHandler returns the TypeScript guide's handler, and the example that begins with it.
func nodeSignalHandler(t *testing.T, e edition) (string, example) {
	holder := example{e.page("docs/programs/typescript.md"), `"SIGTERM"`, "orders/42", waits, nil}
	handler, _, _ := strings.Cut(holder.block(t).text, "try {")
	return handler, holder
}

func nodeAtSIGTERM(t *testing.T, e edition) []sigtermGuide {
	handler, holder := nodeSignalHandler(t, e)
	complete := []edit{{`stop\.abort\(\)`, `($0, writeFileSync("handled", ""))`}, prepend(nodeProgramStart)}
	holder.edits = append(complete, edit{`for \(const item of items\) {`, "$0 await between();"}, edit{`ship\(item, hold.token, `, "step("})
	leader := example{holder.page, "locks.lead(", "scheduler", waits, slices.Concat([]edit{prepend(handler)}, complete, []edit{
		{`for \(;;\) {`, "$0 await between();"}, {`schedule\(term.token, `, "step("},
	})}
	return []sigtermGuide{
		{name: "TypeScript", example: holder, exitCode: exitAtSIGTERM},
		{name: "TypeScript leader", example: leader, leads: true, interrupts: true},
	}
}

// javaAtSIGTERM confirms each step for longer than a test waits, so the next holder starts only after a release.
func javaAtSIGTERM(t *testing.T, e edition) sigtermGuide {
	// The hook does not return before the step has ended, so another one finds out when the stop has begun.
	const reportStop = `Runtime.getRuntime().addShutdownHook(new Thread(() -> {
		while (true) try {
			lockkeeper.tryLock(System.getenv("LOCK") + "-other").ifPresent(Hold::close);
		} catch (java.util.concurrent.CancellationException stopped) {
			run("touch", "handled");
			return;
		} catch (LockkeeperException | InterruptedException ignored) {}
	}));`
	const run = `static void run(String... command) {
		try {
			new ProcessBuilder(command).start().waitFor();
		} catch (java.io.IOException | InterruptedException e) { throw new IllegalStateException(e); }
	}`
	recipe := example{e.page("docs/programs/java.md"), "class Orders", "orders/42", waits, nil}
	recipe.edits = []edit{
		{`var lockkeeper = .*\n`, "${0}" + reportStop},
		{`class Orders {`, "$0 " + run},
		{`System.out.println\("shipping.*`, `run("work"); run("work");`},
		{`hold.confirm\(.*`, `run("curl", "-s", System.getenv("WORK") + "/between"); hold.confirm(Duration.ofMinutes(3));`},
	}
	return sigtermGuide{name: "Java", example: recipe, exitCode: exitAtSIGTERM}
}

// httpAtSIGTERM returns the recipe for REST, and then those of the sidecar.
func httpAtSIGTERM(t *testing.T, e edition) []sigtermGuide {
	const between = `urllib.request.urlopen(os.environ["WORK"] + "/between").read()`
	guide := func(name, path, marker string, exitCode int, pause edit) sigtermGuide {
		g := sigtermGuide{name: name, exitCode: exitCode, example: example{e.page(path), marker, "orders/42", waits, []edit{
			pause, {`print\(f"shipping.*`, "$0\n    $0"}, {`timeout=10?\b`, "timeout=600"},
		}}}
		if strings.Contains(g.block(t).text, "signal.SIGTERM") {
			g.edits = append(g.edits, edit{`stops.append\(True\)`, "($0, open('handled', 'w').close())"})
		} else {
			g.interrupts, g.exitCode = true, diesOfSignal
		}
		return g
	}
	beforeItem := edit{`for item in .*\n`, "$0        " + between + "\n"}
	holder := guide("sidecar", sidecarGuide, "def post", exitAtSIGTERM, beforeItem)
	holder.sidecar = guideSidecar(e.page(sidecarGuide), "--app-pid-file", "--ttl 1h")
	leader := guide("sidecar leader", leaderGuide, "def leader_token", 0, edit{`time.sleep\(1\)`, "time.sleep(0.01); " + between})
	leader.sidecar, leader.leads = guideSidecar(e.page(leaderGuide), "--elect", "--ttl 1h"), true
	return []sigtermGuide{guide("REST", "docs/programs/http-api.md", "def post", exitAtSIGTERM, beforeItem), holder, leader}
}
