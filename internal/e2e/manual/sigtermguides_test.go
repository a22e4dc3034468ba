//go:build linux

package manual

import (
	"slices"
	"strings"
	"testing"
)

// exitAtSIGTERM is the exit code that a shell reports for SIGTERM.
const exitAtSIGTERM = 143

// A sigtermGuide is a guide's program that stops at SIGTERM. Its edits complete the program, and leave the guide's
// handling of the signal as it is:
//
//   - A step sends requestsPerStep requests for the work, with the context or signal that the guide passes to it.
//   - Before each confirmation of its hold, the program requests the path /between.
//   - The program creates the file "handled" when it has noticed the signal.
type sigtermGuide struct {
	name string
	example
	leads    bool       // it has no last step
	sidecar  func(*run) // starts the page's sidecar; nil: it has none
	exitCode int        // after a stop that leaves work undone
}

func sigtermGuides(t *testing.T) []sigtermGuide {
	return slices.Concat(goAtSIGTERM(t), pythonAtSIGTERM(), nodeAtSIGTERM(t), javaAtSIGTERM(t), httpAtSIGTERM())
}

// prepend returns the edit that puts text before a block.
func prepend(text string) edit { return edit{`\A`, text} }

func goAtSIGTERM(t *testing.T) []sigtermGuide {
	// guide edits the recipe, and then completes it.
	guide := func(name string, leads bool, edits ...edit) sigtermGuide {
		edits = append(edits,
			edit{`"log"`, `"log"; "net/http"`},
			edit{`fmt.Println\("shipping.*`, `for range 2 {
				request, _ := http.NewRequestWithContext(ctx, "GET", os.Getenv("WORK"), nil)
				if _, err := http.DefaultClient.Do(request); err != nil { return err }
			}
			fmt.Println("shipped")`},
			edit{`defer stop\(\)`, `$0; context.AfterFunc(ctx, func() { os.WriteFile("handled", nil, 0o600) })`},
			edit{`ctx.Err\(\)`, `func() error { http.Get(os.Getenv("WORK") + "/between"); return $0 }()`},
			edit{`(Timeout\(.*, |LockDelay\()\d\*time.Second`, `${1}time.Minute`}, // a slow machine reaches no timeout
		)
		recipe := example{"docs/sdk.md", "package main", "orders/42", waits, edits}
		return sigtermGuide{name: name, example: recipe, leads: leads, exitCode: exitAtSIGTERM}
	}
	const recipesLock = `(?s)lock := c.Mutex.*`
	holds := example{page: "docs/sdk.md", marker: "exportUnderLock"}.block(t).text
	election := example{page: "docs/elections.md", marker: "election.Run"}.block(t).text
	return []sigtermGuide{
		guide("Go", false),
		guide("Go with Lock", false, edit{recipesLock, "return exportUnderLock(ctx, c)\n}\n" + holds},
			edit{`"log"`, `"errors"; "log"`}, edit{`"export"`, `"orders/42"`}, edit{`"stock"`, `$0, "prices"`},
			edit{` export\((.*), table`, " ship($1, len(table)"}),
		guide("Go leader", true, edit{recipesLock, election + "return err\n}\n"},
			edit{`err := election.Run\(ctx, address`, `err = election.Run(ctx, "a"`}, edit{`"scheduler"`, `"orders/42"`},
			edit{`scheduleNext\((\w+)`, "ship($1, 0"}),
	}
}

func pythonAtSIGTERM() []sigtermGuide {
	const threads = `import itertools, lockkeeper, urllib.request
client = lockkeeper.Client()
items = ["book", "pen", "lamp"]

def request(path=""):
    urllib.request.urlopen(os.environ["WORK"] + path).read()

def ship(item, token):
    request()
    request()
`
	const tasks = threads + `
client = lockkeeper.AsyncClient(request_timeout=patience)

async def ship(item, token):
    await asyncio.to_thread(request)
    await asyncio.to_thread(request)
`
	withThreads := []edit{
		{`( +)for item in items:.*`, "$0\n$1    request('/between')"},
		{`    stop.set\(\)`, "$0; open('handled', 'w').close()"},
		prepend(threads),
	}
	withTasks := []edit{
		{`( +)for item in items:.*`, "$0\n$1    await asyncio.to_thread(request, '/between')"},
		{`stop.set\)`, "lambda: (stop.set(), open('handled', 'w').close()))"},
		prepend(tasks),
	}
	guide := func(name, marker string, leads bool, edits []edit) sigtermGuide {
		e := example{"docs/python.md", marker, "orders/42", waits, slices.Clone(edits)}
		if leads {
			e.lock, e.edits = "scheduler", append(e.edits, edit{`items = .*`, "items = itertools.count()"})
		}
		return sigtermGuide{name: name, example: e, leads: leads, exitCode: exitAtSIGTERM}
	}
	return []sigtermGuide{
		guide("Python", "on_sigterm", false, withThreads),
		guide("Python leader", "\ndef schedule", true, withThreads),
		guide("asyncio", "add_signal_handler", false, withTasks),
		guide("asyncio leader", "async def schedule", true, withTasks),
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

func nodeAtSIGTERM(t *testing.T) []sigtermGuide {
	const page = "docs/typescript.md"
	holder := example{page, `"SIGTERM"`, "orders/42", waits, nil}
	handler, _, _ := strings.Cut(holder.block(t).text, "try {")
	complete := []edit{{`stop\.abort\(\)`, `($0, writeFileSync("handled", ""))`}, prepend(nodeProgramStart)}
	holder.edits = append(complete, edit{`for \(const item of items\) {`, "$0 await between();"}, edit{`ship\(item, hold.token, `, "step("})
	leader := example{page, "locks.lead", "scheduler", waits, slices.Concat([]edit{prepend(handler)}, complete, []edit{
		{`for \(;;\) {`, "$0 await between();"}, {`schedule\(term.token, `, "step("}, {`\(4000\)`, "(600_000)"},
	})}
	return []sigtermGuide{
		{name: "TypeScript", example: holder, exitCode: exitAtSIGTERM},
		{name: "TypeScript leader", example: leader, leads: true},
	}
}

func javaAtSIGTERM(t *testing.T) []sigtermGuide {
	const page = "docs/java.md"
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
	hook := example{page: page, marker: "addShutdownHook"}.block(t).text
	return []sigtermGuide{{name: "Java", exitCode: exitAtSIGTERM, example: example{page, "class Orders", "orders/42", waits, []edit{
		{`var lockkeeper = .*\n`, "${0}" + hook + reportStop},
		{`class Orders {`, "$0 " + run},
		{`System.out.println\("shipping.*`, `run("work"); run("work");`},
		{`hold.confirm\(.*`, `run("curl", "-s", System.getenv("WORK") + "/between"); hold.confirm(Duration.ofMinutes(3));`},
	}}}}
}

func httpAtSIGTERM() []sigtermGuide {
	complete := []edit{
		{`stops.append\(True\)`, "($0, open('handled', 'w').close())"},
		{`print\(f"shipping.*`, "$0\n    $0"},
		{`timeout=10?\b`, "timeout=600"},
	}
	const between = `urllib.request.urlopen(os.environ["WORK"] + "/between").read()`
	holder := append(slices.Clone(complete), edit{`for item in .*\n`, "$0        " + between + "\n"})
	leader := append(slices.Clone(complete), edit{`time.sleep\(1\)`, "time.sleep(0.01); " + between})
	return []sigtermGuide{
		{name: "REST", example: example{"docs/http-api.md", "def post", "orders/42", waits, holder}, exitCode: exitAtSIGTERM},
		{
			name: "sidecar", example: example{"docs/sidecar.md", "def post", "orders/42", waits, holder}, exitCode: exitAtSIGTERM,
			sidecar: func(r *run) { startGuideSidecar(r, "--app-pid-file", "--ttl 1h") },
		},
		{
			name: "sidecar leader", example: example{"docs/sidecar.md", "def leader_token", "orders/42", waits, leader}, leads: true,
			sidecar: func(r *run) { startGuideSidecar(r, "--elect", "--ttl 1h") },
		},
	}
}
