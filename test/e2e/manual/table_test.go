//go:build linux

package manual

// An example is a block that works under a lock.
type example struct {
	page, marker string   // the block is the page's first that contains the marker
	lock         string   // each run replaces this name with one of its own
	ifTaken      reaction // to another holder
	edits        []edit   // make the block call the test's work, and remove parts that need another set-up
}

type reaction int

const (
	waits   reaction = iota // without a limit
	givesUp                 // fails, at once or after a time
	skips                   // succeeds without its work
)

// An edit replaces all matches of a regular expression.
type edit struct{ pattern, replacement string }

// These edits put the test's work in the place of a recipe's step.
var (
	withoutPythonStep = edit{`def ship.*\n.*`, ""}
	withoutNodeStep   = edit{`async function ship.*\n.*\n}`, ""}
	javaStep          = edit{`System.out.println\("shipping.*`, `try {
		if (new ProcessBuilder("work").start().waitFor() != 0) throw new IllegalStateException("the work has failed");
	} catch (java.io.IOException | InterruptedException e) { throw new IllegalStateException(e); }`}
	withoutDefault = edit{`(#|//) the members in.*`, ""} // a comment with the default address
)

// dialGo gives a fragment its client c.
var dialGo = edit{`\A`, `c, err := sdk.Dial(ctx, []string{os.Getenv("LOCKKEEPER_ENDPOINTS")})
	if err != nil { return err }
	defer c.Close(ctx)
`}

func examples() []example {
	const commands = "docs/programs/run-under-a-lock.md"
	command := edit{` -- [^&\n]*`, " -- work "}
	patient, oneItem := edit{`--max-time \d+`, "--max-time 600"}, edit{`, "pen", "lamp"`, ""}
	return []example{
		{"README.md", "first job", "report", waits, []edit{command, {`&\n`, "& wait $$!\n"}}},
		{"README.md", "second job", "report", waits, []edit{command}},
		{"README.md", ".Do(", "orders/42", waits, []edit{{`fmt.Println.*\s+return nil`, "return ship()"}}},
		{"deploy/package/README.md", "lockkeeper lock", "nightly-report", givesUp, []edit{command}},

		{"docs/programs/sdk.md", ".Do(", "orders/42", waits, []edit{
			{`(?s).*func run.*?\n(.*)}`, "$1"}, {`fmt.Println.*`, ""}, {`range 3`, "range 1"},
		}},
		{"docs/programs/sdk.md", "exportUnderLock", "export", waits, []edit{
			{`(?s)func exportUnderLock(.*})`, "err = func$1(ctx, c)"}, {` export\(`, " ship("}, {`, "stock"`, ""}, dialGo,
		}},
		{"docs/programs/python.md", "client.lock", "orders/42", waits, []edit{withoutPythonStep, withoutDefault, oneItem}},
		{"docs/programs/python.md", "on_lost", "export", waits, []edit{{`\A`, "import lockkeeper\nclient = lockkeeper.Client()\n"}}},
		{"docs/programs/python-frameworks.md", "uvicorn", "billing", waits, []edit{command}},
		{"docs/programs/typescript.md", ".request(", "orders/42", waits, []edit{withoutNodeStep, withoutDefault, oneItem}},
		{"docs/programs/typescript.md", "fetch(", "orders/42", waits, []edit{
			{`\A`, `import { Lockkeeper } from "lockkeeper-client"; const locks = new Lockkeeper();`},
		}},
		{"docs/programs/java.md", "class Orders", "orders/42", waits, []edit{
			{`(?s).*(var lockkeeper.*?)\n {8}}.*`, "$1"}, oneItem,
		}},

		{"docs/programs/jobs.md", "once report", "report", skips, []edit{{`(?s)\$ (.*?\n).*`, "$1"}, command}},
		{"docs/programs/jobs.md", "once nightly", "nightly", skips, []edit{command, {`(?s).* root `, ""}}},
		{"docs/programs/jobs.md", "once dump", "dump", skips, []edit{{`pg_dump shop \S+`, "work"}, {`gzip -f`, "true"}}},
		{"docs/reference/jobs-reference.md", "once tick", "tick", givesUp, []edit{
			{`(?s).* www-data `, ""}, {`php .*`, "true"}, {`-- true`, "-- work"},
		}},
		{"docs/programs/jobs.md", "once invoices", "invoices", skips, []edit{{`\./invoices.sh`, "work"}}},
		{"docs/programs/jobs.md", "once billing", "billing", skips, []edit{command, {`(?s).* root `, ""}}},
		{"docs/programs/job-alerts.md", "once drill", "drill", skips, []edit{{`(?s)\$ (.*?\n).*`, "$1"}, command}},
		{"docs/reference/jobs-reference.md", "once mail", "mail/order-42", skips, []edit{command}},

		{"docs/programs/elections.md", "lockkeeper elect", "scheduler", waits, []edit{command}},
		{"docs/programs/elections.md", "election.Run", "scheduler", waits, []edit{
			{`(?s)err := election.Run\(ctx, address(.*)scheduleNext(.*?return err\n\t\t})`, `err = election.Run(ctx, "a"${1}ship$2; break`}, dialGo,
		}},
		{"docs/programs/guarded-writes.md", "lock import", "import", waits, []edit{{`http://\S+/v1/data`, "$$WORK"}}},
		{"docs/programs/tickets.md", "/enqueue", "orders/42", waits, []edit{{`\./ship.sh`, "work"}, patient}},
		{commands, "lock nightly-report", "nightly-report", waits, []edit{{`(?s)\$ (.*?\n).*`, "$1"}, command}},
		{commands, "lock deploy/web", "deploy/web", givesUp, []edit{command}},
		{commands, "--signal-main-only", "orders/42", waits, []edit{{`\./ship.sh book.*pen`, "work"}}},
		{commands, "lock backup", "backup", waits, []edit{command}},
		{"docs/reference/run-under-a-lock-reference.md", "lock refresh", "refresh", givesUp, []edit{command, {`--keep \w+`, "--keep 100ms"}}},
		{"docs/programs/pipelines.md", "acquire staging", "staging", givesUp, []edit{{`\./deploy.sh`, "work"}}},
		{"docs/reference/run-under-a-lock-reference.md", "sidecar --lock", "billing/worker", waits, []edit{command}},
		{"docs/reference/run-under-a-lock-reference.md", "-- lockkeeper lock", "nightly", skips, []edit{
			{`database`, "$${LOCK}-inner"}, {`\./backup.sh`, "work"},
		}},
		{"docs/cluster/security.md", "lockkeeper lock", "orders/42", waits, []edit{command, {`export .*\n`, ""}}},
		{"docs/tour.md", "once nightly", "nightly", skips, []edit{command}},
		{"docs/tour.md", "elect scheduler", "scheduler", waits, []edit{command}},
		{"docs/tour.md", "lock report", "report", waits, []edit{command, {`.* inspect .*\n`, ""}}},
	}
}

// withoutWork has, for each page, the last lines of the shell blocks that take a lock only to show the request.
var withoutWork = map[string][]string{
	"README.md":                          {`"released"`, "kill $!"},
	"deploy/package/README.md":           {"lockkeeper inspect"},
	"docs/reference/cli.md":              {"worker-3"},
	"docs/programs/deadlocks.md":         {"would never end"},
	"docs/programs/elections.md":         {"/observe"},
	"docs/programs/environments.md":      {"printenv", "not_permitted"},
	"docs/reference/http-api-details.md": {`"released"`},
	"docs/programs/sidecar-leader.md":    {"--priority 1 -- true"},
	"docs/cluster/kubernetes-setups.md":  {"lockkeeper inspect"},
	"docs/tour.md":                       {"&owner=host-7"},
}
