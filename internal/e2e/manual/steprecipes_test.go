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
	const within = `step within (\d+) s`
	library := func(page, marker string, edits ...edit) stepRecipe {
		return stepRecipe{example: example{page, marker, "orders/42", waits, edits}, allows: within, outages: []outage{holderIsCutOff}}
	}
	java := func(page, marker string, edits ...edit) stepRecipe {
		recipe := library(page, marker, edits...)
		recipe.outages = append(recipe.outages, memberIsCutOff, keepalivesAreLost)
		return recipe
	}
	goRecipe := library("docs/sdk.md", "package main", edit{`fmt.Println\("shipping.*`, `exec.Command("work").Run()`},
		edit{`"os"`, `"os"; "os/exec"`}, edit{`range 3`, "range 10000"})
	goRecipe.allows = `lock-delay\*, here (\d+) s`
	return []stepRecipe{
		library("README.md", "client.Do", edit{`fmt.Println.*\s+return nil`, "for ctx.Err() == nil { ship() }; return ctx.Err()"}),
		library("README.md", "client.lock", edit{`print\(.*\s+(hold.check\(\))`, "while True: $1; ship()"}),
		library("README.md", ".request(", edit{`console.log.*`, "while (!hold.signal.aborted) await ship();"}),
		java("README.md", "lockkeeper.lock", edit{`System.out.println.*\s+(hold.check\(\);)`, "while (true) { $1 ship(); }"}),
		goRecipe,
		library("docs/python.md", "client.lock", edit{`# the members.*`, ""}, edit{`(hold.check\(\)).*\s+print.*`, "while True: $1; ship()"}),
		library("docs/typescript.md", ".request(", edit{`// the members.*`, ""},
			edit{`(hold.check\(\);).*\s+console.log.*`, "for (;;) { $1 await ship(); }"}),
		java("docs/java.md", "class Orders", edit{`System.out.println.*\s+(hold.check\(\);)`,
			`while (true) { $1 new ProcessBuilder("work").start().waitFor(); }`}, edit{`throws InterruptedException`, "throws Exception"}),
		{
			example: example{"docs/http-api.md", "request_id=", "orders/42", waits, []edit{
				{`\./pack.sh \./ship.sh`, "$$(yes work | head -n 10000)"},
			}},
			allows: "`ttl` of `(\\d+)s`", outages: []outage{keepaliveIsLate},
		},
		{
			example: example{"docs/sidecar.md", "def post", "orders/42", waits, []edit{{`"lamp"\]`, "$0 * 10000"}}},
			allows:  `STEP_SECONDS = (\d+)`, outages: []outage{keepaliveIsLate},
			sidecar: func(r *run) { startGuideSidecar(r, "--app-pid-file", "") },
		},
		{
			example: example{page: "internal/e2e/manual/testdata/leader.md", marker: "/leader/token", lock: "orders/leader"},
			allows:  within, elects: true, outages: []outage{holderIsCutOff, priorityTakesOver},
			sidecar: func(r *run) { startGuideSidecar(r, "--app-pid-file", "--elect "+r.lock) },
		},
	}
}
