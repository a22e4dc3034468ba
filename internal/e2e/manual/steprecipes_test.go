//go:build linux

package manual

// A stepRecipe is an example that confirms its hold before each step. Its edits make it repeat the step without end.
type stepRecipe struct {
	example
	allows  string     // a regular expression for the page's limit of a step; its group has the seconds
	sidecar func(*run) // starts the page's sidecar; nil: it has none
	elects  bool       // its hold is a leadership
	outages []outage
}

func stepRecipes() []stepRecipe {
	const (
		readme    = `\*lock-delay\* of (\d+) s`
		lockDelay = `lock-delay,\*\*[^.]* here (\d+) s`
		withHTTP  = `Finish the step within (\d+) s`
	)
	row := func(page, marker, allows string, outages []outage, edits ...edit) stepRecipe {
		return stepRecipe{example: example{page, marker, "orders/42", waits, edits}, allows: allows, outages: outages}
	}
	library, java := []outage{holderIsCutOff}, []outage{holderIsCutOff, memberIsCutOff, keepalivesAreLost}
	manyItems := edit{`"lamp"\]`, "$0 * 10000"}

	sidecar := row("docs/sidecar.md", "def post", withHTTP, []outage{keepaliveIsLate}, manyItems)
	sidecar.sidecar = func(r *run) { startGuideSidecar(r, "--app-pid-file", "") }
	leader := row("docs/sidecar.md", "def leader_token", lockDelay, []outage{holderIsCutOff, priorityTakesOver},
		edit{`time.sleep\(1\)`, "time.sleep(0.01)"})
	leader.sidecar, leader.elects = func(r *run) { startGuideSidecar(r, "--elect", "") }, true

	return []stepRecipe{
		row("README.md", "lock.Do", readme, library, edit{`(?s)(if err := ctx.*)fmt.Println.*?return nil`, "for { $1 ship() }"}),
		row("README.md", "client.lock", readme, library, edit{`(hold.check\(\)).*\s+print.*`, "while True: $1; ship()"}),
		row("README.md", ".request(", readme, library, edit{`(hold.check\(\);).*\s+console.log.*`, "for (;;) { $1 await ship(); }"}),
		row("README.md", "lockkeeper.lock", `for a step of (\d+) s`, java,
			edit{`(hold.confirm.*;).*\s+System.out.*`, "while (true) { $1 ship(); }"}),

		row("docs/sdk.md", "package main", lockDelay, library,
			edit{`fmt.Println\("shipping.*`, `exec.Command("work").Run()`}, edit{`"os"`, `"os"; "os/exec"`}, edit{`range 3`, "range 10000"}),
		row("docs/python.md", "def ship", lockDelay, library, withoutPythonStep, withoutDefault, manyItems),
		row("docs/typescript.md", "function ship", lockDelay, library, withoutNodeStep, withoutDefault,
			edit{`\["book.*\]`, `Array(10000).fill("book")`}),
		row("docs/java.md", "class Orders", `must take less than (\d+) s`, java, javaStep,
			edit{`List.of\(.*"\)`, `java.util.Collections.nCopies(10000, "book")`}),
		row("docs/http-api.md", "def post", withHTTP, []outage{keepaliveIsLate}, manyItems),
		sidecar,
		leader,
	}
}
